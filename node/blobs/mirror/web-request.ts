import { lookup } from 'node:dns';
import { type IncomingMessage, request as requestHttp } from 'node:http';
import { Agent, request as requestHttps } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import { isPublicAddress } from '../../platform/http/public-address.ts';

export interface WebRequest {
  readonly method: 'GET' | 'HEAD';
  readonly headers: Readonly<Record<string, string>>;
  /** `public`: the address must be on the internet, and the connection encrypted. */
  readonly reach: 'anywhere' | 'public';
  /** Also ends the answer. */
  readonly signal: AbortSignal;
  /** The request fails when nothing arrives for this long. */
  readonly stallMs: number;
  /** Certificates that the host is checked with, in PEM. Absent: those of the system. */
  readonly ca?: string;
}

const DISCARDED_BYTES = 64 * 1024;

/** The address that was checked is the one that is used: a second look-up could have another result. */
const lookupPublic: LookupFunction = (host, options, callback) => {
  lookup(host, { ...options, all: true }, (error, found) => {
    const [first, ...others] = error === null ? found.filter(({ address }) => isPublicAddress(address)) : [];
    if (error !== null) callback(error, '');
    else if (first === undefined) callback(notPublic(host), '');
    else if (options.all === true) callback(null, [first, ...others]);
    else callback(null, first.address, first.family);
  });
};
/** Its connections are not shared with requests that may go anywhere. */
const publicAgent = new Agent({ keepAlive: true, lookup: lookupPublic });

/**
 * Sends a request and returns the answer, whatever its status. The caller must read or destroy it.
 * @throws Rejection `forbidden`; Fault `peerUnreachable`
 */
export async function sendRequest(url: URL, wanted: WebRequest): Promise<IncomingMessage> {
  const { method, headers, reach, signal, stallMs, ca } = wanted;
  const options = { method, headers, signal, timeout: stallMs, ...(ca !== undefined && { ca }) };
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>();
  if (reach === 'public') expectPublic(url);
  const request =
    url.protocol === 'http:'
      ? requestHttp(url, options, resolve)
      : requestHttps(url, reach === 'public' ? { ...options, agent: publicAgent } : options, resolve);
  request.on('error', reject);
  let answer: IncomingMessage | null = null;
  request.on('timeout', () => (answer ?? request).destroy(new Error(`nothing arrived for ${stallMs} ms`)));
  request.end();
  try {
    answer = await promise;
  } catch (cause) {
    // The host may have closed an idle connection in the moment in which it was used again.
    if (request.reusedSocket && isReset(cause)) return await sendRequest(url, wanted);
    throw cause instanceof Rejection ? cause : unreachableHost(url, cause);
  }
  // An error between reads is thrown to the next reader.
  answer.on('error', () => {});
  return answer;
}

/** The body of an answer. @throws Fault `peerUnreachable` if it is cut short or longer than `maxBytes` */
export async function* bodyOf(answer: IncomingMessage, url: URL, maxBytes: number): AsyncGenerator<Uint8Array, void> {
  let size = 0;
  try {
    for await (const bytes of answer as AsyncIterable<Buffer>) {
      size += bytes.length;
      if (size > maxBytes) throw new Error(`it sent more than ${maxBytes} bytes`);
      yield bytes;
    }
  } catch (cause) {
    throw unreachableHost(url, cause);
  }
}

/** Leaves out the body of an answer. The connection stays open for the next request, unless the body may be long. */
export function discard(answer: IncomingMessage): void {
  if (Number(answer.headers['content-length'] ?? Infinity) <= DISCARDED_BYTES) answer.resume();
  else answer.destroy();
}

function expectPublic(url: URL): void {
  const host = url.hostname.replace(/^\[|\]$/g, '');
  if (url.protocol !== 'https:') throw new Rejection('forbidden', `${url.host} would be used without encryption`);
  if (isIP(host) !== 0 && !isPublicAddress(host)) throw notPublic(host);
}

function notPublic(host: string): Rejection {
  return new Rejection('forbidden', `${host} is in a private network: see --mirror`);
}

function isReset(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ECONNRESET';
}

function unreachableHost({ host }: URL, cause: unknown): Fault {
  const reason = cause instanceof Error && cause.message !== '' ? `: ${cause.message}` : '';
  return new Fault('peerUnreachable', `${host} does not answer${reason}`, { cause });
}
