import type { IncomingMessage } from 'node:http';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { reject } from '../config/report.ts';

const REDIRECTS = 5;

interface DownloadOptions {
  /** Called before each request. @throws Rejection for an address that is not allowed */
  readonly check: (url: URL) => void;
  /** For the proxy variables. */
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

/** The file of a remote include. @throws Rejection */
export async function download(location: string, options: DownloadOptions): Promise<Uint8Array> {
  const timeout = AbortSignal.timeout(LIMITS.pipelineFetchMs);
  try {
    return await follow(new URL(location), { ...options, signal: AbortSignal.any([options.signal, timeout]) }, 0);
  } catch (error) {
    if (error instanceof Rejection) throw error;
    const { message, code } = error as NodeJS.ErrnoException;
    const reason = timeout.aborted
      ? `it took more than ${LIMITS.pipelineFetchMs} ms (pipelineFetchMs)`
      : message || code;
    reject(`remote file \`${location}\` could not be fetched: ${reason}`);
  }
}

async function follow(url: URL, options: DownloadOptions, redirects: number): Promise<Uint8Array> {
  if (!/^https?:$/.test(url.protocol)) throw new Error('its URL must begin with https:// or http://');
  options.check(url);
  const response = await get(url, options);
  const { statusCode = 0, headers } = response;
  if (statusCode === 200) return readBody(response);
  response.destroy();
  if (statusCode < 300 || statusCode >= 400 || headers.location === undefined)
    throw new Error(`HTTP status ${statusCode}`);
  if (redirects === REDIRECTS) throw new Error(`more than ${REDIRECTS} redirects`);
  const next = new URL(headers.location, url);
  if (url.protocol === 'https:' && next.protocol === 'http:') throw new Error('it redirects from HTTPS to HTTP');
  return follow(next, options, redirects + 1);
}

async function get(url: URL, { env, signal }: DownloadOptions): Promise<IncomingMessage> {
  const client = url.protocol === 'https:' ? await import('node:https') : await import('node:http');
  const agent = new client.Agent({ proxyEnv: env });
  return new Promise((resolve, fail) => client.get(url, { agent, signal }, resolve).on('error', fail));
}

async function readBody(response: AsyncIterable<Buffer>): Promise<Uint8Array> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > LIMITS.pipelineFileBytes)
      throw new Error(`it has more than ${LIMITS.pipelineFileBytes} bytes (pipelineFileBytes)`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
