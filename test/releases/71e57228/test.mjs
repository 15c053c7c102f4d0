// A program that uses `quorate/test` of version 0.2.0. It leaves room for a better scheduler.
import { expect, library } from '../harness/library-program.mjs';

const { adaptive, bySuite, fixedSize, isolate, asListed, bySuccessRate, longestFirst, randomOrder } = library;
const { countVerdicts, fixedShardsMs, preventive, Scheduler, simulate, times } = library;
const { durationOf, lowerBoundMs, qualifiedName, successRateOf } = library;

const tests = ['passes', 'fails', 'flaky'].map((id) => ({ id, suite: 'suite', name: id, group: id, ms: 1000 }));
const scenario = { tests, workers: 2, startupMs: 100, seed: 1 };
const history = () => [{ at: 0, ms: 1000, passed: true }];
const strategies = [
  { batching: adaptive(), sorting: longestFirst(), repetition: times(2) },
  { batching: bySuite(), sorting: bySuccessRate('ascending') },
  { batching: fixedSize({ size: 2 }), sorting: asListed() },
  { batching: (queue) => queue.slice(0, 1), sorting: randomOrder(1) },
  { batching: isolate(), repetition: preventive({ minSuccessRate: 0.9, maxCount: 3 }) },
];
for (const [n, strategy] of strategies.entries()) {
  const simulated = simulate(scenario, { ...strategy, history });
  expect(`simulate with strategy ${n}`, true, simulated.totalMs >= Math.max(simulated.lowerBoundMs, 1500));
}
expect('fixedShardsMs', 2100, fixedShardsMs(scenario));
expect('lowerBoundMs', 1500, lowerBoundMs([1000, 1000, 1000], 2));
expect('statistics', [1000, 1], [durationOf(history()), successRateOf(history())]);
expect('qualifiedName', 'suite#passes', qualifiedName(tests[0]));

const scheduler = new Scheduler({ tests, batching: isolate(), retries: 1 });
const worker = { id: 'worker', machine: 'machine', pool: '' };
const failed = new Set();
scheduler.join(worker);
for (let now = 0, batch; (batch = scheduler.next(worker, now)) !== null; now += 1000) {
  const [test] = batch.tests;
  const { id } = test;
  const passes = id === 'passes' || (id === 'flaky' && failed.has(id));
  if (!passes) failed.add(id);
  const cases = [{ ...test, status: passes ? 'passed' : 'failed', ms: 1000, output: '' }];
  scheduler.finish(batch, { end: 'exited', results: new Map([[id, { ms: 1000, cases }]]) }, now + 1000);
}
expect('the verdicts', { passed: 1, failed: 1, flaky: 1 }, countVerdicts(scheduler.report().cases));
