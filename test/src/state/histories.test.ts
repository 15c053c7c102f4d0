import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { FINAL_STATES, waitsForDependencies } from '../../../src/jobs/job.ts';
import type { ChangeEvent } from '../../../src/state/tables/change-event.ts';
import { randomRuns } from '../../support/random-runs.ts';
import { History, type Step, steps, stepsWithPipelines } from './histories/history.ts';

/** @returns the transitions that jobs went through, how their attempts ended, what became of firings, and the like */
function play(history: readonly Step[]): Set<string> {
  const played = new History();
  const seen = new Set<string>();
  let clock = 0;
  for (const next of history) {
    played.take(next);
    const { cluster } = played.world.replica.state;
    if ((cluster?.clock ?? 0) < clock) seen.add('the time is set back');
    clock = cluster?.clock ?? 0;
    for (const event of played.world.replica.last.events) for (const what of describeEvent(event)) seen.add(what);
  }
  played.end();
  return seen;
}

function describeEvent(event: ChangeEvent): string[] {
  if (event.kind === 'schedule') return [`firing ${event.schedule?.firings.at(-1)?.outcome}`];
  if (event.kind === 'group' && event.group === null) return ['group expired'];
  if (event.kind === 'pipeline') return [`pipeline ${event.pipeline?.status ?? 'removed'}`];
  if (event.kind === 'testRun') return [`test run ${event.run?.state ?? 'removed'}`];
  if (event.kind !== 'job') return [event.kind];
  const { before, job } = event;
  const change = `${before} → ${job.state}`;
  const isSuccessor = 'current' in job && job.current.takesOverFrom !== undefined;
  return [
    change,
    `becomes ${job.state}`,
    ...(waitsForDependencies(job) ? [`${change} for others`] : []),
    ...(isSuccessor ? [`${change} as a successor`] : []),
    ...(before === job.state ? [] : [`ended as ${job.past.at(-1)?.outcome}`]),
  ];
}

const TRANSITIONS = [
  'queued → assigned',
  'running → queued',
  'running → waiting',
  'queued → assigned as a successor',
  'assigned → assigned as a successor',
  'assigned → running as a successor',
  'assigned → assigned',
  'assigned → queued',
  'failed → queued',
  'cancelled → waiting for others',
  'waiting → cancelled',
  'firing fired',
  'firing skipped',
  'firing buffered',
  'firing missed',
  'firing refused',
  'ended as preempted',
  'purged',
  'group expired',
  'the time is set back',
];

describe('any history', () => {
  it(
    'keeps two replicas equal, one of them reloaded now and then, and every invariant, and all jobs end',
    { timeout: 300_000 },
    async () => {
      await fc.assert(
        fc.property(steps, (history) => void play(history)),
        { numRuns: randomRuns(100) },
      );
    },
  );

  it('gives pipelines and test runs only states that their jobs allow', { timeout: 300_000 }, async () => {
    await fc.assert(
      fc.property(stepsWithPipelines, (history) => void play(history)),
      { numRuns: randomRuns(40) },
    );
  });

  it('reaches the states of pipelines and test runs', { timeout: 300_000 }, async () => {
    const missing = new Set([
      ...['manual', 'success', 'canceled', 'removed'].map((status) => `pipeline ${status}`),
      ...['passed', 'interrupted', 'lost', 'removed'].map((state) => `test run ${state}`),
    ]);
    for (const history of await fc.sample(stepsWithPipelines, { seed: 4, numRuns: 30 })) {
      for (const change of play(history)) missing.delete(change);
      if (missing.size === 0) break;
    }
    expect([...missing]).toEqual([]);
  });

  it('submits a buffered firing also after the time was set back to before it', () => {
    const history = [
      ['clocksAhead', 511_525, 0, 0],
      ['cron', 132_112, 231_617, 0],
      ['repeat', 0, 0, 142],
      ['setClock', 0, 0, 0],
      ['fire', 0, 580_141, 0],
      ['register', 0, 790_408, 0],
      ['fire', 0, 88_104, 0],
      ['clocksAhead', 639_309, 0, 0],
      ['raiseLevel', 0, 0, 0],
      ['fire', 1, 0, 1105],
      ['setClock', 0, 0, 0],
      ['schedule', 0, 0, 0],
      ['end', 0, 192_956, 0],
    ] as const;
    const seen = [...play(history.map(([kind, n, m, ms]) => ({ kind, n, m, ms })))];
    expect(seen).toEqual(expect.arrayContaining(['firing buffered', 'the time is set back']));
  });

  it("reaches every change of a job's state", { timeout: 300_000 }, async () => {
    const missing = new Set([...FINAL_STATES.map((state) => `becomes ${state}`), ...TRANSITIONS]);
    for (const history of await fc.sample(steps, { seed: 4, numRuns: 300 })) {
      for (const change of play(history)) missing.delete(change);
      if (missing.size === 0) break;
    }
    expect([...missing]).toEqual([]);
  });
});
