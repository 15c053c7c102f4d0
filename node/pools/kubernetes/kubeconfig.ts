import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import { z } from 'zod';
import { EngineError } from '../driver.ts';
import { programEnvironment, runProgram } from '../run-program.ts';
import { type ApiServerAccess, type AccessSource, readCredentialFile } from './access.ts';

const PLUGIN_MS = 20_000;
/** The answer of a plugin is replaced this long before it expires. */
const RENEW_BEFORE_MS = 60_000;
/** The settings that are refused. Ignoring one would connect in another way, or as another user, than kubectl does. */
const UNSUPPORTED = [
  'insecure-skip-tls-verify',
  'tls-server-name',
  'proxy-url',
  'auth-provider',
  'username',
  'as',
  'as-uid',
  'as-groups',
  'as-user-extra',
];

const optional = z.string().optional();
const plugin = z.object({
  apiVersion: z.string(),
  command: z.string(),
  args: z.array(z.string()).nullish(),
  env: z.array(z.object({ name: z.string(), value: z.string() })).nullish(),
  provideClusterInfo: z.boolean().optional(),
});
const cluster = z.looseObject({ server: z.url({ protocol: /^https$/ }) });
const user = z.looseObject({ token: optional, tokenFile: optional, exec: plugin.nullish() });
const context = z.object({ cluster: z.string(), user: z.string(), namespace: optional });
const entries = z.array(z.looseObject({ name: z.string() })).nullish();
const kubeconfig = z.object({ 'current-context': optional, clusters: entries, users: entries, contexts: entries });
const pluginAnswer = z.object({
  status: z
    .object({
      token: optional,
      clientCertificateData: optional,
      clientKeyData: optional,
      expirationTimestamp: optional,
    })
    .refine((status) => Boolean(status.token) || Boolean(status.clientCertificateData && status.clientKeyData)),
});

type Credentials = Pick<ApiServerAccess, 'token' | 'clientCertificate'>;

/**
 * Reads the access from a kubeconfig file. Error messages name fields but no values, because the file and the output of
 * its plugin contain credentials.
 */
export class Kubeconfig implements AccessSource {
  readonly #path: string;
  readonly #context: string | undefined;
  #cached: { readonly key: string; readonly credentials: Credentials; readonly until: number } | null = null;

  constructor(path: string, contextName: string | undefined) {
    this.#path = resolve(path);
    this.#context = contextName;
  }

  async read(signal: AbortSignal): Promise<ApiServerAccess> {
    const file = this.#check(kubeconfig, this.#documentOf(await readCredentialFile(this.#path)), 'the file');
    const chosen = this.#entry(file.contexts, 'context', this.#context ?? file['current-context'] ?? '', context);
    const place = this.#entry(file.clusters, 'cluster', chosen.cluster, cluster);
    const account = this.#entry(file.users, 'user', chosen.user, user);
    const unsupported = UNSUPPORTED.find((key) => Boolean(place[key]) || Boolean(account[key]));
    if (unsupported !== undefined) throw this.#refusal(`${unsupported} is not supported`);
    const access = {
      server: place.server,
      ca: await this.#pem(place, 'certificate-authority'),
      namespace: chosen.namespace,
      clientCertificate: pair(await this.#pem(account, 'client-certificate'), await this.#pem(account, 'client-key')),
      token: account.tokenFile ? (await this.#readBeside(account.tokenFile)).trim() : account.token,
    };
    return account.exec ? { ...access, ...(await this.#askPlugin(account.exec, access, signal)) } : access;
  }

  forget(): void {
    this.#cached = null;
  }

  async #askPlugin(
    exec: z.output<typeof plugin>,
    { server, ca }: ApiServerAccess,
    signal: AbortSignal,
  ): Promise<Credentials> {
    const key = JSON.stringify([exec, server]);
    if (this.#cached?.key === key && Date.now() < this.#cached.until) return this.#cached.credentials;
    const about = { server, ...(ca !== undefined && { 'certificate-authority-data': btoa(ca) }) };
    const spec = { interactive: false, ...(exec.provideClusterInfo === true && { cluster: about }) };
    const env = {
      ...programEnvironment(),
      ...Object.fromEntries((exec.env ?? []).map(({ name, value }) => [name, value])),
      KUBERNETES_EXEC_INFO: JSON.stringify({ apiVersion: exec.apiVersion, kind: 'ExecCredential', spec }),
    };
    const program = exec.command.includes('/') ? resolve(dirname(this.#path), exec.command) : exec.command;
    const result = await runProgram([program, ...(exec.args ?? [])], { signal, env, timeoutMs: PLUGIN_MS });
    if (result.exitCode !== 0) throw this.#refusal(`${program} exited with ${result.exitCode}: ${result.stderr}`);
    const { status } = this.#check(pluginAnswer, this.#documentOf(result.stdout), `the output of ${program}`);
    const clientCertificate = pair(status.clientCertificateData, status.clientKeyData);
    const credentials = { token: status.token, ...(clientCertificate && { clientCertificate }) };
    const expires = status.expirationTimestamp === undefined ? Infinity : Date.parse(status.expirationTimestamp);
    this.#cached = { key, credentials, until: expires - RENEW_BEFORE_MS };
    return credentials;
  }

  #entry<T>(list: z.output<typeof entries>, kind: string, name: string, schema: z.ZodType<T>): T {
    const found = list?.find((entry) => entry.name === name);
    if (found === undefined) throw this.#refusal(`there is no ${kind} "${name}"`);
    return this.#check(schema, found[kind], `the ${kind} "${name}"`);
  }

  async #pem(entry: Readonly<Record<string, unknown>>, key: string): Promise<string | undefined> {
    const { [`${key}-data`]: data, [key]: path } = entry;
    if (typeof data === 'string' && data !== '') return Buffer.from(data, 'base64').toString();
    return typeof path === 'string' && path !== '' ? await this.#readBeside(path) : undefined;
  }

  #readBeside(path: string): Promise<string> {
    return readCredentialFile(resolve(dirname(this.#path), path));
  }

  #documentOf(text: string): unknown {
    try {
      return parse(text, { logLevel: 'error' });
    } catch {
      // The parser's message would quote credentials, so null is returned, which the schema then refuses.
      return null;
    }
  }

  #check<T>(schema: z.ZodType<T>, value: unknown, what: string): T {
    const result = schema.safeParse(value);
    if (result.success) return result.data;
    const field = result.error.issues[0]?.path.join('.') ?? '';
    throw this.#refusal(field === '' ? `${what} is malformed` : `${what} has no valid ${field}`);
  }

  #refusal(problem: string): EngineError {
    return new EngineError('refused', `kubeconfig ${this.#path}: ${problem}`);
  }
}

function pair(cert: string | undefined, key: string | undefined): ApiServerAccess['clientCertificate'] {
  return cert && key ? { cert, key } : undefined;
}
