import { errorMessage } from '../../../src/base/errors.ts';
import type { Ec2Options } from '../../../src/pools/driver-settings.ts';
import { type DriverContext, EngineError } from '../driver.ts';
import type { Ec2Engine } from '../engines.ts';

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/**
 * Returns the current AWS credentials.
 * @throws EngineError `refused` if there are none
 */
export type FindCredentials = (signal: AbortSignal) => Promise<Credentials>;

type Context = Pick<DriverContext<Ec2Options, Ec2Engine>, 'options' | 'engine' | 'secret'>;

/**
 * Returns the source of a pool's credentials: the secrets that the pool names, or else what AWS's own tools would find
 * on this member.
 */
export function chooseCredentials(context: Context): FindCredentials {
  const find = fromSecrets(context) ?? fromMember(context);
  return async (signal) => {
    // The AWS library accepts no signal, so its promise is raced against the abort.
    const aborted = Promise.withResolvers<never>();
    const onAbort = (): void => aborted.reject(new Error('their source did not answer in time'));
    signal.addEventListener('abort', onAbort);
    try {
      return await Promise.race([find(), aborted.promise]);
    } catch (cause) {
      const reason = errorMessage(cause);
      throw new EngineError('refused', `found no credentials for AWS: ${reason}`, { cause });
    } finally {
      signal.removeEventListener('abort', onAbort);
    }
  };
}

function fromSecrets(context: Context): (() => Promise<Credentials>) | null {
  const { accessKeyIdSecret, secretAccessKeySecret, sessionTokenSecret } = context.options;
  if (accessKeyIdSecret === undefined || secretAccessKeySecret === undefined) return null;
  const read = async (name: string): Promise<string> => {
    const value = (await context.secret(name)).trim();
    // The value is validated here, because the error for an invalid HTTP header would reveal it.
    if (!/^[!-~]+$/.test(value)) throw new Error(`the secret ${name} must be one word of ASCII`);
    return value;
  };
  return async () => ({
    accessKeyId: await read(accessKeyIdSecret),
    secretAccessKey: await read(secretAccessKeySecret),
    ...(sessionTokenSecret !== undefined && { sessionToken: await read(sessionTokenSecret) }),
  });
}

/** Returns a source that uses AWS's default provider, which caches credentials and renews them before they expire. */
function fromMember({ options: { region }, engine: { profile } }: Context): () => Promise<Credentials> {
  let provider: (() => Promise<Credentials>) | undefined;
  return async () => {
    const { defaultProvider } = await import('@aws-sdk/credential-provider-node');
    provider ??= defaultProvider({ clientConfig: { region }, ...(profile !== undefined && { profile }) });
    return provider();
  };
}
