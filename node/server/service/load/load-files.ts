import { appendFile, mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { jsonWithChecksum, parseWithChecksum } from '../../../platform/fs/json-checksum.ts';

export const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
export const DAY_MS = 24 * HOUR_MS;

const FILE_NAME = /^(\d+)\.jsonl$/;

/** The figures of a minute. The first three are sums over the samples, and the others are numbers of jobs. */
export const FIGURES = ['running', 'queued', 'cpuMilli', 'finished', 'failed'] as const;
export type Figure = (typeof FIGURES)[number];

const amount = z.number().nonnegative();
/** The values of `FIGURES`, in that order. */
const figures = z.array(amount).length(FIGURES.length);

/** One line of the files. A restart may leave two lines for the same minute, which can be added up. */
const loadMinute = z.object({
  at: z.int(),
  samples: z.int().positive(),
  all: figures,
  cpuMilliTotal: amount,
  projects: z.array(z.tuple([z.string(), figures])),
  /** Whether less busy projects were left out. */
  isCut: z.boolean(),
  pools: z.array(z.tuple([z.string(), amount])),
});
export type LoadMinute = z.output<typeof loadMinute>;

/**
 * Stores the load history in one file for each hour. The files are not synced, so what a crash loses or damages becomes
 * a gap.
 */
export class LoadFiles {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  async read(now: number): Promise<LoadMinute[]> {
    const minutes: LoadMinute[] = [];
    for (const name of await this.#removeOld(now)) {
      const lines = (await readFile(join(this.#folder, name), 'utf8')).split('\n');
      minutes.push(...lines.flatMap((line) => parseLine(line) ?? []));
    }
    return minutes;
  }

  async append(minute: LoadMinute): Promise<void> {
    await this.#removeOld(minute.at);
    const path = join(this.#folder, `${Math.floor(minute.at / HOUR_MS)}.jsonl`);
    // The line break comes first, so that it ends a line that a crash has cut.
    await appendFile(path, `\n${jsonWithChecksum(minute)}`, { mode: 0o600 });
  }

  /**
   * Removes the files that are too old, or that a wrong clock has put far into the future, and returns the names of the
   * others.
   */
  async #removeOld(now: number): Promise<string[]> {
    await mkdir(this.#folder, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EEXIST') throw error;
    });
    const kept: string[] = [];
    for (const name of (await readdir(this.#folder)).filter((one) => FILE_NAME.test(one)).sort()) {
      if (Math.abs(now - Number.parseInt(name, 10) * HOUR_MS) < DAY_MS + HOUR_MS) kept.push(name);
      else await rm(join(this.#folder, name), { force: true });
    }
    return kept;
  }
}

/** Returns null if the line is empty or damaged. */
function parseLine(line: string): LoadMinute | null {
  try {
    return loadMinute.parse(parseWithChecksum(line));
  } catch {
    // The files are not synced, so a crash may leave a damaged line. It becomes a gap in the history.
    return null;
  }
}

export function noFigures(): number[] {
  return FIGURES.map(() => 0);
}

export function addFigures(sum: number[], more: readonly number[]): void {
  for (let at = 0; at < FIGURES.length; at += 1) sum[at] = (sum[at] ?? 0) + (more[at] ?? 0);
}
