import { fork } from 'node:child_process';
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { CONTENT_MISTAKES } from './content/content-mistakes.ts';
import { findMistakes } from './find-mistakes.ts';
import { MISTAKES, REUSE_MISTAKES } from './mistakes.ts';
import { POOL_MISTAKES } from './pools/pool-mistakes.ts';
import { search, type SearchOptions } from './search.ts';
import type { RunOptions } from './simulation.ts';
import { Totals, type TotalsData } from './totals.ts';
import { YEAR_BUCKET_MISTAKES, YEAR_MISTAKES } from './year/year-mistakes.ts';

const USAGE = `scripts/sim --seed S [--trace]      replays one seed
scripts/sim --minutes N [--fixed F] searches new seeds, after the seeds 1 to F, or a range such as 21-60
            [--from S] [--workers 2] [--first]
scripts/sim --mutants [--only TEXT] shows that known mistakes are found
scripts/sim --content …             the same for the simulation of content
scripts/sim --pools …               the same for that of disturbed pools
scripts/sim --year … [--days N]     the same for a year of a company's work
            [--bucket]              with a bucket that has outages`;

const { values } = parseArgs({
  options: {
    content: { type: 'boolean', default: false },
    pools: { type: 'boolean', default: false },
    year: { type: 'boolean', default: false },
    bucket: { type: 'boolean', default: false },
    days: { type: 'string', default: '365' },
    seed: { type: 'string' },
    trace: { type: 'boolean', default: false },
    minutes: { type: 'string' },
    fixed: { type: 'string', default: '0' },
    from: { type: 'string' },
    /** Ends with the first seed that breaks a promise. */
    first: { type: 'boolean', default: false },
    mutants: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    workers: { type: 'string', default: '1' },
    /** Which of the workers this process is; only they have it. */
    worker: { type: 'string' },
  },
});

const SUBJECTS = {
  cluster: { mistakes: [...MISTAKES, ...REUSE_MISTAKES], load: async () => (await import('./simulation.ts')).simulate },
  content: {
    mistakes: CONTENT_MISTAKES,
    load: async () => (await import('./content/simulate-content.ts')).simulateContent,
  },
  pools: { mistakes: POOL_MISTAKES, load: async () => (await import('./pools/simulate-pools.ts')).simulatePools },
  year: {
    mistakes: values.bucket ? YEAR_BUCKET_MISTAKES : YEAR_MISTAKES,
    async load() {
      const { simulateYear } = await import('./year/simulate-year.ts');
      const storage = values.bucket ? 'bucket' : 'disk';
      return (options: RunOptions) => simulateYear({ ...options, days: Number(values.days), storage });
    },
  },
};
const chosen = (['content', 'pools', 'year'] as const).find((name) => values[name]) ?? 'cluster';
const yearFlags = ['--days', values.days, ...(values.bucket ? ['--bucket'] : [])];
const subject = chosen === 'cluster' ? [] : [`--${chosen}`, ...(chosen === 'year' ? yearFlags : [])];
const simulate = await SUBJECTS[chosen].load();

/** Far from the fixed seeds. */
function anySeed(): number {
  return 1_000_000 + Math.floor(Math.random() * 2 ** 31);
}

async function replay(seed: number): Promise<void> {
  const print = values.trace ? (line: string): void => console.log(line) : null;
  const began = performance.now();
  const report = await simulate({ seed, ...(print === null ? {} : { print }) });
  const totals = new Totals();
  totals.add(report);
  console.log(totals.lines((performance.now() - began) / 1000).join('\n'));
  for (const line of report.summary ?? []) console.log(line);
  console.log(`seed ${seed}, trace ${report.hash}`);
  if (report.violation === null) return;
  console.log(`VIOLATION ${report.violation.stack}`);
  process.exitCode = 1;
}

function printViolation(seed: number, violation: string): void {
  console.log(
    `VIOLATION seed ${seed}: ${violation}\n  replay: ${['scripts/sim', ...subject].join(' ')} --seed ${seed} --trace`,
  );
}

async function searchAlone(options: SearchOptions): Promise<TotalsData> {
  return (await search({ ...options, found: printViolation })).data;
}

/** Each worker takes every n-th seed. */
async function searchInWorkers(workers: number, args: readonly string[]): Promise<TotalsData[]> {
  return Promise.all(
    Array.from({ length: workers }, async (_, worker) => {
      const child = fork(import.meta.filename, [...args, '--worker', String(worker)]);
      const [data] = (await once(child, 'message')) as [TotalsData];
      return data;
    }),
  );
}

/** @param range `LAST` or `FIRST-LAST` */
function fixedSeeds(range: string): readonly number[] {
  const [last = 0, first = 1] = range.split('-').map(Number).toReversed();
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

async function searchFor(minutes: number): Promise<void> {
  const from = Number(values.from ?? anySeed());
  const workers = Number(values.workers);
  const worker = Number(values.worker ?? 0);
  const all = fixedSeeds(values.fixed);
  const options: SearchOptions = {
    simulate,
    fixed: all.filter((seed) => seed % workers === worker),
    first: from + worker,
    step: workers,
    ms: minutes * 60_000,
    until: values.first ? 'violation' : 'timeIsOver',
  };
  if (values.worker !== undefined) {
    process.send?.(await searchAlone(options));
    return;
  }
  if (all.length > 0) console.log(`fixed seeds ${all[0]} to ${all.at(-1)}`);
  if (minutes > 0) console.log(`seeds from ${from} for ${minutes} min with ${workers} worker(s)`);
  const began = performance.now();
  const args = [...subject, '--minutes', String(minutes), '--fixed', values.fixed, '--from', String(from)];
  const parts =
    workers === 1
      ? [await searchAlone(options)]
      : await searchInWorkers(workers, [...args, '--workers', String(workers)]);
  const totals = new Totals();
  for (const part of parts) totals.take(part);
  console.log(totals.lines((performance.now() - began) / 1000).join('\n'));
  if (totals.findings.length > 0) process.exitCode = 1;
}

if (values.seed !== undefined) await replay(Number(values.seed));
else if (values.mutants) {
  const mistakes = SUBJECTS[chosen].mistakes.filter(({ name }) => name.includes(values.only));
  if ((await findMistakes(mistakes, Number(values.minutes ?? 2), subject)) > 0) process.exitCode = 1;
} else if (values.minutes !== undefined) await searchFor(Number(values.minutes));
else {
  console.error(USAGE);
  process.exitCode = 2;
}
