import type { StorageView } from '../../api/views/storage-view.ts';
import type { VerificationLine, VerificationView } from '../../api/views/verification-view.ts';
import type { Calls, ReadOptions } from '../http/calls.ts';
import { ApiError, ProtocolError } from '../http/client-error.ts';
import { refuseUnknownOptions, withoutSharedOptions } from '../http/unknown-options.ts';
import { readLines } from '../streams/event-stream.ts';

/** The last line of a verification names up to a thousand jobs and names. */
const LINE_CHARACTERS_MAX = 4 * 1024 * 1024;

/** Reports the use of the space for blobs, and of the limits that fill up as the cluster ages. */
export class StorageClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Returns what the projects of the token store, by kind, and how full the limits are. A `project` in the query
   * includes the projects below it.
   */
  get(
    query: { readonly project?: string | undefined } = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<StorageView> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/storage', { query: { consistency, ...withoutSharedOptions(query) }, signal });
  }

  /** Compares the catalog with the bucket and repairs it, which can take hours. It needs the scope `admin`. */
  async verify(
    request: { readonly read?: boolean; readonly takeOver?: boolean; readonly acceptLoss?: boolean } = {},
    { signal, ...others }: Pick<ReadOptions, 'signal'> = {},
  ): Promise<VerificationView> {
    refuseUnknownOptions(others);
    const answer = await this.#calls.bytes('POST /v1/storage/bucket/verify', { body: request, signal });
    for await (const text of readLines(answer, LINE_CHARACTERS_MAX, 'ndjson')) {
      const line = JSON.parse(text) as VerificationLine;
      if ('error' in line) throw new ApiError(line.error, this.#calls.transport.address.url);
      if ('result' in line) return line.result;
    }
    throw new ProtocolError('the verification has ended without a result');
  }
}
