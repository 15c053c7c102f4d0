import { errorMessage, Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { HttpClient } from '../../../../node/platform/http/http-client.ts';
import { readAtMost } from '../../../../node/platform/streams/byte-reader.ts';
import { reject } from '../config/problem.ts';

interface DownloadOptions {
  /**
   * Checks the address before each request.
   * @throws Rejection for an address that is not allowed
   */
  readonly check: (url: URL) => void;
  /** The environment that provides the proxy variables. */
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
}

/**
 * Downloads the file of a remote include.
 * @throws Rejection
 */
export async function download(location: string, options: DownloadOptions): Promise<Uint8Array> {
  const timeout = AbortSignal.timeout(LIMITS.pipelineFetchMs);
  try {
    return await follow(new URL(location), { ...options, signal: AbortSignal.any([options.signal, timeout]) });
  } catch (error) {
    if (error instanceof Rejection && error.code !== 'notFound') throw error;
    const reason = timeout.aborted
      ? `it took more than ${LIMITS.pipelineFetchMs} ms (pipelineFetchMs)`
      : errorMessage(error);
    reject(`remote file \`${location}\` could not be fetched: ${reason}`);
  }
}

async function follow(url: URL, { check, env, signal }: DownloadOptions): Promise<Uint8Array> {
  if (!/^https?:$/.test(url.protocol)) throw new Error('its URL must begin with https:// or http://');
  check(url);
  // The client may trust every host, because `check` lets only the hosts through that the user has allowed.
  const http = new HttpClient({ trusts: () => true, stallMs: LIMITS.pipelineFetchMs, env });
  const answer = await http.follow(url, {
    signal,
    check(next, from) {
      if (from.protocol === 'https:' && next.protocol === 'http:') throw new Error('it redirects from HTTPS to HTTP');
      check(next);
    },
  });
  const tooLarge = () => new Error(`it has more than ${LIMITS.pipelineFileBytes} bytes (pipelineFileBytes)`);
  if (answer.status === 200) return readAtMost(answer.body(Infinity), LIMITS.pipelineFileBytes, tooLarge);
  answer.discard();
  throw new Error(`HTTP status ${answer.status}`);
}
