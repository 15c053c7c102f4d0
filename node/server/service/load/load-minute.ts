import { z } from 'zod';

export const MINUTE_MS = 60_000;
export const DAY_MS = 24 * 60 * MINUTE_MS;

/** The first three are sums over the samples; the others are numbers of jobs. */
export const FIGURES = ['running', 'queued', 'cpuMilli', 'finished', 'failed'] as const;
export type Figure = (typeof FIGURES)[number];

const amount = z.number().nonnegative();
/** In the order of `FIGURES`. */
const figures = z.array(amount).length(FIGURES.length);

/** One line of the files (ADR 89). All of it can be added up, so a restart may leave two for the same minute. */
export const loadMinute = z.object({
  at: z.int(),
  samples: z.int().positive(),
  all: figures,
  cpuMilliTotal: amount,
  projects: z.array(z.tuple([z.string(), figures])),
  /** Less busy projects were left out. */
  isCut: z.boolean(),
  pools: z.array(z.tuple([z.string(), amount])),
});
export type LoadMinute = z.output<typeof loadMinute>;

export function noFigures(): number[] {
  return FIGURES.map(() => 0);
}

export function addFigures(sum: number[], more: readonly number[]): void {
  for (let at = 0; at < FIGURES.length; at += 1) sum[at] = (sum[at] ?? 0) + (more[at] ?? 0);
}
