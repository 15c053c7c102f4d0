import { parseArgs } from 'node:util';
import { type Policy, replay, type Result } from './fleet.ts';
import { loadOf } from './load.ts';
import { fixed, pools, queueLength, taskscaler } from './policies.ts';

const { values } = parseArgs({
  options: { seeds: { type: 'string', default: '3' }, days: { type: 'string', default: '7' } },
});
const seeds = Number(values.seeds);
const days = Number(values.days);
if (![seeds, days].every((count) => Number.isInteger(count) && count > 0)) {
  throw new Error('--seeds and --days must be positive integers');
}
const loads = Array.from({ length: seeds }, (_, seed) => loadOf(seed + 1, days));
const IDLE_TIMES = [60, 300, 900];

type Row = Result & { readonly name: string };

function measure(name: string, policy: Policy): Row {
  const results = loads.map((load) => replay(load, policy));
  const mean = (field: keyof Result): number => results.reduce((sum, result) => sum + result[field], 0) / seeds;
  return { name, meanWait: mean('meanWait'), p95Wait: mean('p95Wait'), hours: mean('hours') };
}

function sweepTaskscaler(groups: 'perSize' | 'shared', idleCounts: readonly number[]): Row[] {
  return IDLE_TIMES.flatMap((idleTime) =>
    idleCounts.flatMap((idleCount) =>
      [0, 0.25, 0.5, 1].map((scaleFactor) =>
        measure(
          `idle ${idleTime} s, count ${idleCount}, factor ${scaleFactor}`,
          taskscaler({ groups, idleTime, idleCount, scaleFactor }),
        ),
      ),
    ),
  );
}

const own = [
  measure('defaults', pools()),
  ...IDLE_TIMES.flatMap((idle) =>
    [0, 1, 2].flatMap((spare) =>
      [0, 0.7, 1.3, 2.5].map((spareFactor) =>
        measure(
          `idle ${idle} s, spare ${spare}, factor ${spareFactor}`,
          pools({ idleTime: `${idle}s`, spare, spareFactor }),
        ),
      ),
    ),
  ),
];
const rules = {
  'fixed fleet': [6, 10, 15, 20, 30].map((size) => measure(`${size} machines`, fixed(size))),
  'queue length': IDLE_TIMES.flatMap((idle) =>
    [1, 2, 3, 4].flatMap((jobs) =>
      [0, 2].map((spare) =>
        measure(`idle ${idle} s, ${jobs} jobs each, spare ${spare}`, queueLength(jobs, idle, spare)),
      ),
    ),
  ),
  'GitLab, a group per size': sweepTaskscaler('perSize', [0, 1]),
  'GitLab, shared machines': sweepTaskscaler('shared', [0, 8, 16]),
};

function beats(a: Row, b: Row): boolean {
  const fields = ['meanWait', 'p95Wait', 'hours'] as const;
  return fields.every((field) => a[field] <= b[field]) && fields.some((field) => a[field] < b[field]);
}

console.log(
  `${loads.map(({ pipelines }) => pipelines.flatMap(({ stages }) => stages.flat()).length).join(', ')} jobs\n`,
);
console.log('| policy | settings | mean wait (s) | p95 (s) | machine hours | beaten by |\n|---|---|--:|--:|--:|---|');
for (const [policy, rows] of Object.entries({ pools: own, ...rules })) {
  const rivals = Object.entries(policy === 'pools' ? rules : { pools: own });
  for (const row of rows.toSorted((a, b) => a.hours - b.hours)) {
    const better = rivals.filter(([, others]) => others.some((other) => beats(other, row))).map(([name]) => name);
    const figures = [row.meanWait.toFixed(1), row.p95Wait.toFixed(0), row.hours.toFixed(0)];
    console.log(`| ${[policy, row.name, ...figures, better.join('; ')].join(' | ')} |`);
  }
}
