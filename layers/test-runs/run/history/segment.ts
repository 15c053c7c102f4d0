import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { pack, unpack } from 'msgpackr';
import { z } from 'zod';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { Sample } from '../../../../src/testing/test.ts';

/** One pool of a run of `quorate test`, or one imported file. */
export interface HistoryRun {
  /** A unique text. See `newRunId` for that of a run with a `selection`. */
  readonly id: string;
  readonly at: number;
  readonly pool: string;
  /** A hash of the run's command, filters and list of inputs. If it is absent, no later run is compared with this one. */
  readonly selection?: string;
  /** The keys of the run's failures outside of cases, as in a hook. These disappear when they are repaired. */
  readonly outside?: readonly string[];
}

export interface RunSample extends Sample {
  readonly run: HistoryRun;
}

/** An immutable part of a history. Several segments may contain the same run. */
export interface HistorySegment {
  readonly runs: readonly HistoryRun[];
  /**
   * The samples of each key, oldest first. A sample is two numbers: the index of its run, and twice its duration in
   * ticks plus 1 if it passed.
   */
  readonly series: ReadonlyMap<string, readonly number[]>;
}

const TICKS_PER_MS = 10;
/** The longest duration of a sample, which is 59 hours. Together with the result, it fits into 32 bits. */
const MAX_TICKS = 2 ** 31 - 1;

/**
 * The version of the format. It is part of each segment's name, so that no version reads or removes those of another.
 */
export const HISTORY_FORMAT_VERSION = 'v1';

const UNCOMPRESSED_BYTES = 8 * LIMITS.testHistoryBytes;
/** The largest time in milliseconds, before or after 1970, that `Date` can represent. */
const LAST_TIME = 8.64e15;

const storedSegment = z.object({
  runs: z.array(
    z.object({
      id: z.string(),
      at: z.number().min(-LAST_TIME).max(LAST_TIME),
      pool: z.string(),
      selection: z.string().exactOptional(),
      outside: z.array(z.string()).exactOptional(),
    }),
  ),
  keys: z.array(z.string()),
  // The samples are checked by hand, because a schema for millions of numbers would take longer than all the rest.
  samples: z.array(z.custom<readonly number[]>((value) => Array.isArray(value) && value.every(Number.isInteger))),
});

/**
 * Builds a segment, which keeps only the newest samples of each key.
 * @param entries each key once, with its samples in their order
 * @param keptRuns the ids of the runs whose older samples are kept too
 */
export function buildSegment(
  entries: Iterable<readonly [key: string, samples: readonly RunSample[]]>,
  keptRuns: ReadonlySet<string> = new Set(),
): HistorySegment {
  const runs: HistoryRun[] = [];
  const indexes = new Map<string, number>();
  const series = new Map<string, readonly number[]>();
  for (const [key, samples] of entries) {
    const numbers: number[] = [];
    const firstNew = samples.length - LIMITS.testHistorySamples;
    for (const { run, ms, passed } of samples.filter((sample, at) => at >= firstNew || keptRuns.has(sample.run.id))) {
      const index = indexes.getOrInsertComputed(run.id, () => runs.push(run) - 1);
      const ticks = ms > 0 ? Math.min(Math.round(ms * TICKS_PER_MS), MAX_TICKS) : 0;
      numbers.push(index, 2 * ticks + Number(passed));
    }
    if (numbers.length > 0) series.set(key, numbers);
  }
  return { runs, series };
}

export function samplesIn({ runs, series }: HistorySegment, key: string): readonly RunSample[] {
  const numbers = series.get(key) ?? [];
  const samples: RunSample[] = [];
  for (let at = 0; at < numbers.length; at += 2) {
    const run = runs[numbers[at] ?? -1];
    const value = numbers[at + 1] ?? 0;
    if (run !== undefined) samples.push({ run, at: run.at, ms: (value >>> 1) / TICKS_PER_MS, passed: value % 2 === 1 });
  }
  return samples;
}

/** Returns the keys that have a sample of this run. */
export function keysOfRun({ runs, series }: HistorySegment, id: string): readonly string[] {
  const index = runs.findIndex((run) => run.id === id);
  if (index === -1) return [];
  const hasSample = (numbers: readonly number[]): boolean =>
    numbers.some((value, at) => at % 2 === 0 && value === index);
  return [...series].filter(([, numbers]) => hasSample(numbers)).map(([key]) => key);
}

/** Returns the newest samples of `joinSamples`. */
export function mergeSamples(lists: readonly (readonly RunSample[])[]): readonly RunSample[] {
  return joinSamples(lists).slice(-LIMITS.testHistorySamples);
}

/**
 * Returns the samples of several lists, oldest first. The samples of a run come from the first list that has any, so none
 * counts twice.
 */
export function joinSamples(lists: readonly (readonly RunSample[])[]): readonly RunSample[] {
  const filled = lists.filter(({ length }) => length > 0);
  if (filled.length <= 1) return filled[0] ?? [];
  const merged: RunSample[] = [];
  const sources = new Map<string, readonly RunSample[]>();
  for (const list of filled) {
    for (const sample of list) if (sources.getOrInsert(sample.run.id, list) === list) merged.push(sample);
  }
  return merged.sort((a, b) => compareRuns(a.run, b.run));
}

/** Orders runs by time and id. The order is total, so that all processes that merge keep the same samples. */
function compareRuns(a: HistoryRun, b: HistoryRun): number {
  return a.at - b.at || Number(a.id > b.id) - Number(a.id < b.id);
}

/** Returns a segment without the oldest quarter of its runs. The result is empty if the segment has only one run. */
function withoutOldestRuns(segment: HistorySegment): HistorySegment {
  const { runs, series } = segment;
  const newer = runs.toSorted(compareRuns).slice(Math.ceil(runs.length / 4));
  const kept = new Set(newer.map(({ id }) => id));
  const samplesOf = (key: string): readonly RunSample[] =>
    samplesIn(segment, key).filter(({ run }) => kept.has(run.id));
  return buildSegment(
    series.keys().map((key) => [key, samplesOf(key)]),
    kept,
  );
}

/** Encodes and compresses a segment. The oldest runs are left out until it fits into `maxBytes`. */
export function encodeSegment(
  segment: HistorySegment,
  maxBytes: number = LIMITS.testHistoryBytes,
): Uint8Array<ArrayBuffer> {
  const { runs, series } = segment;
  const packed = pack({ runs, keys: [...series.keys()], samples: [...series.values()] });
  const bytes = zstdCompressSync(packed, { params: { [constants.ZSTD_c_checksumFlag]: 1 } });
  const fits = bytes.length <= maxBytes && packed.length <= UNCOMPRESSED_BYTES;
  return fits || runs.length === 0 ? bytes : encodeSegment(withoutOldestRuns(segment), maxBytes);
}

/** Decodes a segment, or returns null if it is damaged. */
export function decodeSegment(bytes: Uint8Array): HistorySegment | null {
  try {
    const packed = zstdDecompressSync(bytes, { maxOutputLength: UNCOMPRESSED_BYTES });
    const { runs, keys, samples } = storedSegment.parse(unpack(packed));
    return { runs, series: new Map(keys.map((key, at) => [key, samples[at] ?? []])) };
  } catch {
    // The bytes are not a valid segment. Readers skip it and use the rest of the history.
    return null;
  }
}
