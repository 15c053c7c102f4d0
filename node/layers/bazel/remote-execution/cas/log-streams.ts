import { holderOf } from '../../../../../src/access/holder.ts';
import type { LogStreamName } from '../../translation/log-stream.ts';
import { SharedLimit } from '../../../../platform/shared-limit.ts';
import type { Call } from '../../../grpc/call.ts';
import type { CoreCalls } from '../../../grpc/core-calls.ts';

export interface StreamRange {
  readonly start: number;
  /** Null to read until the attempt has ended. */
  readonly length: number | null;
}

/** The outputs of actions, which can be followed while they run and read afterwards. */
export class LogStreams {
  readonly #core: Pick<CoreCalls, 'followOutput' | 'checkJob'>;
  readonly #followers = new SharedLimit('logFollowers');

  constructor(core: Pick<CoreCalls, 'followOutput' | 'checkJob'>) {
    this.#core = core;
  }

  /** @throws Rejection `notFound`, `forbidden`, `tooManyRequests`; Fault `logUnavailable` */
  async *read(name: LogStreamName, { start, length }: StreamRange, call: Call): AsyncGenerator<Uint8Array, void> {
    await this.#core.checkJob(call.identity, 'jobs:read', name.job);
    const over = new AbortController();
    this.#followers.takeUntil(holderOf(call.identity), over.signal);
    try {
      let left = length ?? Infinity;
      for await (const bytes of await this.#core.followOutput({ ...name, from: start }, call.signal)) {
        yield left < bytes.length ? bytes.subarray(0, left) : bytes;
        left -= bytes.length;
        if (left <= 0) return;
      }
    } finally {
      over.abort();
    }
  }
}
