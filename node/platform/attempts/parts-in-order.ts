import type { Timestamp } from '../../../src/base/time.ts';
import type { OutputMark, OutputStream } from './output-times.ts';

/** The range of one output to read. */
export interface OutputExtent {
  readonly stream: OutputStream;
  readonly from: number;
  readonly size: number;
  /** The time of the last write. */
  readonly writtenAt: Timestamp;
}

/** The part of an output up to `end`, written at `at` or shortly before. */
export interface OutputPart {
  readonly stream: OutputStream;
  readonly end: number;
  readonly at: Timestamp;
}

/** Yields the parts of both outputs in the order in which they were written, as precisely as the marks show it. */
export function* partsInOrder(
  extents: readonly OutputExtent[],
  marks: readonly OutputMark[],
): Generator<OutputPart, void> {
  const read = new Map(extents.map(({ stream, from }) => [stream, from]));
  for (const mark of marks) {
    for (const { stream, size } of extents) {
      const end = Math.min(mark[stream], size);
      if (end <= (read.get(stream) ?? 0)) continue;
      read.set(stream, end);
      yield { stream, end, at: mark.at };
    }
  }
  for (const { stream, size, writtenAt } of extents.toSorted((a, b) => a.writtenAt - b.writtenAt)) {
    if (size > (read.get(stream) ?? 0)) yield { stream, end: size, at: writtenAt };
  }
}
