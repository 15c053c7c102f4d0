import { setImmediate as nextTurn } from 'node:timers/promises';
import type { JobId } from '../../../src/base/ids.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { isLive } from '../../../src/state/index.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import { IDENTITY_TOKEN_START, MaskedTexts, SecretMask } from '../../platform/secret-mask.ts';
import type { LogOffsets, LogPiece } from '../../runner/index.ts';

/** Pieces of a log, and the size of each output before them. */
export type LogPiecesAt = readonly [pieces: readonly LogPiece[], before: LogOffsets];

/** The number of bytes that are masked before other work has its turn, because this thread also runs consensus. */
const SLICE_BYTES = 8 * 1024;
const STREAMS = ['stdout', 'stderr'] as const;

/**
 * Masks the secrets in the log of one attempt at a hosted runner, as the runner of a member does. The output is the
 * same on every member and however the log is split into pieces, so offsets remain valid when the runner resends it.
 */
export class LogMask {
  readonly #values: readonly string[];
  #texts: MaskedTexts | null = null;
  #bytesInTurn = 0;
  #streams: Record<keyof LogOffsets, { readonly mask: SecretMask; received: number; released: number }> | null = null;

  /** @param values the secrets and the token that the runner got */
  constructor(values: readonly string[]) {
    this.#values = values;
  }

  /**
   * Masks the next pieces of the log. Calls must not overlap.
   * @returns the masked pieces, or null if the pieces neither begin the log nor continue those of the last call
   */
  async push(...[pieces, before]: LogPiecesAt): Promise<LogPiecesAt | null> {
    if (before.stdout + before.stderr === 0) await this.#begin();
    const streams = this.#streams;
    if (streams === null || STREAMS.some((name) => streams[name].received !== before[name])) return null;
    const maskedBefore = { stdout: streams.stdout.released, stderr: streams.stderr.released };
    const masked: LogPiece[] = [];
    for (const piece of pieces) {
      const stream = streams[piece.stream];
      const data = await this.#mask(stream.mask, piece.data);
      masked.push({ ...piece, data, offset: stream.released });
      stream.received += piece.data.length;
      stream.released += data.length;
    }
    return [masked, maskedBefore];
  }

  /** Returns what was buffered because it might have begun a secret, or null if nothing was. */
  end(at: string): LogPiecesAt | null {
    const streams = this.#streams;
    if (streams === null) return null;
    this.#streams = null;
    const before = { stdout: streams.stdout.released, stderr: streams.stderr.released };
    const pieces = STREAMS.map((stream) => ({ stream, at, data: streams[stream].mask.end(), offset: before[stream] }));
    return pieces.some(({ data }) => data.length > 0) ? [pieces, before] : null;
  }

  /** Masks a short text that is not part of the log. */
  async maskText(text: string): Promise<string> {
    const mask = new SecretMask((this.#texts ??= await prepare(this.#values)));
    return Buffer.concat([await this.#mask(mask, Buffer.from(text)), mask.end()]).toString('utf8');
  }

  async #mask(mask: SecretMask, data: Uint8Array): Promise<Buffer> {
    const released: Buffer[] = [];
    for (let at = 0; at < data.length; at += SLICE_BYTES) {
      const slice = Buffer.from(data.subarray(at, at + SLICE_BYTES));
      released.push(mask.push(slice));
      this.#bytesInTurn += slice.length;
      if (this.#bytesInTurn < SLICE_BYTES) continue;
      this.#bytesInTurn = 0;
      await nextTurn();
    }
    return Buffer.concat(released);
  }

  async #begin(): Promise<void> {
    const texts = (this.#texts ??= await prepare(this.#values));
    const begun = () => ({ mask: new SecretMask(texts), received: 0, released: 0 });
    this.#streams = { stdout: begun(), stderr: begun() };
  }
}

async function prepare(values: readonly string[]): Promise<MaskedTexts> {
  const texts = new MaskedTexts([], [IDENTITY_TOKEN_START]);
  for (const value of values) {
    texts.add(value);
    await nextTurn();
  }
  return texts;
}

/** The masks of the live attempts that this node has served. A mask keeps its values when a secret is changed. */
export class LogMasks {
  readonly #masks = new Map<JobId, { readonly attempt: number; readonly mask: LogMask | 'unknownValues' }>();

  get({ job, attempt }: AttemptKey): LogMask | 'unknownValues' | null {
    const known = this.#masks.get(job);
    return known?.attempt === attempt ? known.mask : null;
  }

  /** @param values the texts to mask, or null if they can no longer be known */
  add({ job, attempt }: AttemptKey, values: readonly string[] | null): LogMask | 'unknownValues' {
    const mask = values === null ? 'unknownValues' : new LogMask(values);
    this.#masks.set(job, { attempt, mask });
    return mask;
  }

  changed(job: Job): void {
    if (!isLive(job)) this.#masks.delete(job.id);
  }
}
