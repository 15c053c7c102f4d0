import { z } from 'zod';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { failureOf } from '../../../src/client/http/network-failure.ts';
import { readAtMost } from '../streams/byte-reader.ts';

/**
 * The maximum length of a reason. Entra's descriptions have several sentences, and end with the ids that its support
 * asks for.
 */
const REASON_LENGTH = 1000;
/** The errors of RFC 6749 that say nothing about the request. */
const OUTAGES: ReadonlySet<string> = new Set(['server_error', 'temporarily_unavailable']);

const optionalText = z.string().min(1).optional().catch(undefined);
/** Google reports an exceeded quota in `error_code`, and GitHub's errors have only a `message`. */
const errorFields = z
  .object({
    error: optionalText,
    error_code: optionalText,
    error_description: optionalText,
    error_uri: optionalText,
    message: optionalText,
  })
  .catch({});

/** An error response of an identity provider (RFC 6749, 4.1.2.1 and 5.2). */
export class ProviderRefusal extends Rejection {
  /** The provider's code, such as `access_denied`. */
  readonly error: string;

  constructor(error: string, message: string) {
    super('forbidden', message);
    this.error = error;
  }
}

export function isRefusal(thrown: unknown, error: string): boolean {
  return thrown instanceof ProviderRefusal && thrown.error === error;
}

export function loginFailed(provider: string, reason: string, cause?: unknown): Fault {
  return new Fault('providerUnreachable', `the login at ${provider} failed: ${reason.slice(0, REASON_LENGTH)}`, {
    cause,
  });
}

export function loginTimedOut(provider: string): Rejection {
  return new Rejection('forbidden', `the login at ${provider} was not confirmed in time: run quorate login again`);
}

/** Returns the error that the fields of a response or redirect describe, or null if they describe none. */
export function parseProviderError(provider: string, fields: unknown): ProviderRefusal | Fault | null {
  const {
    error_code: quota,
    error = quota,
    error_description: description,
    error_uri: uri,
  } = errorFields.parse(fields);
  if (error === undefined) return null;
  const details = `${description === undefined ? '' : `: ${description}`}${uri === undefined ? '' : ` (see ${uri})`}`;
  const reason = `${error}${details}`.slice(0, REASON_LENGTH);
  if (OUTAGES.has(error)) return loginFailed(provider, reason);
  return new ProviderRefusal(error, `the login at ${provider} was refused: ${reason}`);
}

/**
 * Sends a GET, or with a body a POST, and follows no redirects: they would take codes and secrets to another address.
 */
export type SendToProvider = (
  url: string,
  request: { readonly headers: Readonly<Record<string, string>>; readonly body?: string; readonly signal: AbortSignal },
) => Promise<{ readonly status: number; readonly body: AsyncIterable<Uint8Array> | null }>;

const sendWithFetch: SendToProvider = (url, request) =>
  fetch(url, { ...request, method: request.body === undefined ? 'GET' : 'POST', redirect: 'manual' });

interface ProviderRequest<Body> {
  /** The name of the provider, for messages. */
  readonly provider: string;
  readonly url: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** The form that is sent with POST. Without a form, the method is GET. */
  readonly form?: Readonly<Record<string, string>>;
  readonly expected: z.ZodType<Body>;
  /** The function that sends the request. Default: `fetch`. */
  readonly via?: SendToProvider | undefined;
}

/**
 * Sends a request to a provider, and returns its validated response. The body decides whether the request was refused,
 * because statuses differ: a login that is still pending has 400 in the standard, 401 at Dex and 428 at Google.
 * @throws ProviderRefusal; Fault `providerUnreachable`
 */
export async function requestProvider<Body>(request: ProviderRequest<Body>): Promise<Body> {
  const { provider, url, expected } = request;
  const { origin, pathname } = new URL(url);
  const where = `${origin}${pathname}`;
  const { status, body } = await send(request).catch((cause: unknown) => {
    throw loginFailed(provider, `${where}: ${failureOf(cause).reason}`, cause);
  });
  const error = parseProviderError(provider, body);
  const isOutage = status >= 500 || status === 429;
  if (error !== null && (!isOutage || isRefusal(error, 'slow_down'))) throw error;
  if (status >= 300) {
    const fields = errorFields.parse(body);
    const reasons = [fields.error, fields.error_description, fields.message].filter((part) => part !== undefined);
    throw loginFailed(provider, [`${where} responded with status ${status}`, ...reasons].join(': '));
  }
  const parsed = expected.safeParse(body);
  if (parsed.success) return parsed.data;
  const field = parsed.error.issues[0]?.path.join('.') ?? '';
  throw loginFailed(
    provider,
    `the response of ${where} ${field === '' ? 'is no JSON object' : `has no valid ${field}`}`,
  );
}

async function send(request: ProviderRequest<unknown>): Promise<{ status: number; body: unknown }> {
  const { url, headers, form, via = sendWithFetch } = request;
  const type = form && { 'content-type': 'application/x-www-form-urlencoded' };
  const response = await via(url, {
    ...(form && { body: new URLSearchParams(form).toString() }),
    headers: { accept: 'application/json', 'user-agent': 'quorate', ...type, ...headers },
    signal: AbortSignal.timeout(LIMITS.loginRequestMs),
  });
  const tooLarge = () => new Error(`its response exceeds ${LIMITS.loginResponseBytes} bytes`);
  const bytes = await readAtMost(response.body ?? [], LIMITS.loginResponseBytes, tooLarge);
  try {
    // The content type is ignored: older versions of Dex send JSON as text/plain.
    return { status: response.status, body: JSON.parse(bytes.toString('utf8')) };
  } catch {
    // The caller reports a body that is not JSON, by its status or as a response of the wrong form.
    return { status: response.status, body: null };
  }
}
