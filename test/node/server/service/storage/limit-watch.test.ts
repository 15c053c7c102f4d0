import { setImmediate as nextTurn } from 'node:timers/promises';
import { pino } from 'pino';
import { Registry } from 'prom-client';
import { expect, it, onTestFinished } from 'vitest';
import { severityAndRepairOf } from '../../../../../node/doctor/report/warning-repairs.ts';
import { NodeWarnings } from '../../../../../node/platform/node-warnings.ts';
import { NAMED_SERIES } from '../../../../../node/server/service/jobs/use-metrics.ts';
import { registerLimitMetrics } from '../../../../../node/server/service/storage/limit-metrics.ts';
import { LimitWatch } from '../../../../../node/server/service/storage/limit-watch.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import type { KeptContent } from '../../../../../src/state/admission/limit-uses.ts';
import { LATEST_LEVEL } from '../../../../../src/state/tables/cluster-level.ts';
import { changeNames, TestReplica } from '../../../../src/builders.ts';
import { testMember } from '../../../../support/test-member.ts';

/** Each project has a share of 100 bytes, and the store has 1,000. */
function content(used: Readonly<Record<string, number>>, stored = 0): KeptContent {
  const shares = new Map(Object.entries(used).map(([project, bytes]) => [project, { used: bytes, max: 100 }]));
  return { shares, inputs: new Map(), store: { used: stored, max: 1000 } };
}

function setUp() {
  const logger = pino({ level: 'silent' });
  const warnings = new NodeWarnings(logger);
  const replica = { state: TestReplica.founded().state, isLeader: true };
  const node = {
    now: 0,
    heap: 10,
    finalJobs: 0,
    rough: Promise.resolve(content({})),
    exact: content({}),
    exactMeasurements: 0,
    keptHere: 0,
  };
  const watch = new LimitWatch(testMember({ replica, warnings, logger, monotonicNow: () => node.now }), {
    blobs: {
      async measureAll(precision) {
        if (precision === 'share') return await node.rough;
        node.exactMeasurements += 1;
        return node.exact;
      },
      async usage() {
        const parts = [
          { project: 'team', kind: 'lasting', bytes: node.keptHere },
          { project: 'team', kind: 'buildCache', bytes: 1000 - node.keptHere },
        ] as const;
        return { capacityBytes: 1000, bytes: 1000, countedAt: 0, parts };
      },
    },
    heap: () => ({ used: node.heap, max: 100 }),
    finalJobs: () => node.finalJobs,
  });
  return { watch, warnings, replica, node };
}

it('warns of projects without naming them, and the doctor knows how to make room', async () => {
  const { watch, warnings, node } = setUp();
  node.exact = content({ 'secret-a': 95, 'secret-b': 83, small: 79 });
  await watch.review();
  const detail =
    '2 projects have used at least 80 % of their limits on content that cannot be evicted (blobSpaceBytes): see quorate storage show';
  expect(warnings.list()).toEqual([{ code: 'projectNearlyFull', detail }]);
  const { repair } = severityAndRepairOf({ code: 'projectNearlyFull', detail, member: 'node-1' });
  expect(repair.commands).toEqual(['quorate project set NAME --image-ttl DURATION']);

  node.exact = content({ 'secret-a': 10 });
  await watch.refresh();
  expect(warnings.list()).toEqual([]);
});

it('leaves the warnings about the cluster to the leader', async () => {
  const { watch, warnings, replica, node } = setUp();
  node.exact = content({ team: 100 }, 900);
  node.finalJobs = LIMITS.finalJobs;
  await watch.review();
  expect(warnings.list().map(({ code }) => code)).toEqual(['historyCut', 'limitNearlyFull', 'projectNearlyFull']);
  replica.isLeader = false;
  await watch.refresh();
  expect(warnings.list()).toEqual([
    { code: 'limitNearlyFull', detail: expect.stringMatching(/^this member .*\(store\)/) },
  ]);
});

it('measures exactly only before a new warning, and every few minutes', async () => {
  const { watch, warnings, node } = setUp();
  await watch.review();
  await watch.review();
  expect(node.exactMeasurements).toBe(1);

  node.rough = Promise.resolve(content({ team: 90 }));
  await watch.review();
  expect(warnings.list(), 'content that is no longer needed').toEqual([]);

  node.exact = content({ team: 90 });
  await watch.review();
  await watch.review();
  expect(warnings.list()).toHaveLength(1);
  expect(node.exactMeasurements).toBe(3);

  node.now += 5 * 60_000;
  await watch.review();
  expect(node.exactMeasurements).toBe(4);
});

it('counts a store that is filling, because it may hold more than its even part', async () => {
  const { watch, warnings, node } = setUp();
  node.exact = content({}, 500);
  node.rough = Promise.resolve(node.exact);
  await watch.review();
  expect(warnings.list(), 'a store that is full of build cache').toEqual([]);
  node.keptHere = 850;
  await watch.review();
  expect(warnings.list()).toMatchObject([{ detail: expect.stringContaining('(store)') }]);
});

it('warns as soon as pushes have filled the store, without measuring after each', async () => {
  const { watch, warnings, node } = setUp();
  const applied = TestReplica.founded();
  applied.system({ kind: 'raiseLevel', level: LATEST_LEVEL });
  const set = async (space: string, name: string, bytes: number): Promise<void> => {
    applied.local(changeNames([space, 'team', name], { bytes }));
    watch.changed(applied.last.events);
    await nextTurn();
  };
  watch.start();
  onTestFinished(() => watch.stop());
  await nextTurn();
  node.exact = content({}, 900);
  node.rough = Promise.resolve(node.exact);
  await set('cache', 'deps', 500);
  await set('image', 'app:1', 30);
  expect(warnings.list()).toEqual([]);
  await set('image', 'app:2', 30);
  expect(warnings.list()).toMatchObject([{ detail: expect.stringContaining('(store)') }]);
});

it('warns of other limits while a measurement does not end', async () => {
  const { watch, warnings, node } = setUp();
  await watch.review();
  node.rough = new Promise(() => {});
  void watch.review();
  node.finalJobs = LIMITS.finalJobs;
  await watch.review();
  expect(warnings.list()).toMatchObject([{ code: 'historyCut' }]);
});

it('does not take garbage for a full heap', async () => {
  const { watch, warnings, node } = setUp();
  for (node.heap of [40, 95, 95, 95]) await watch.review();
  expect(warnings.list()).toEqual([]);
  await watch.review();
  expect(warnings.list()).toMatchObject([{ detail: expect.stringContaining('at least 90 % of its limit on memory') }]);
});

it('has metrics for the fullest projects only', async () => {
  const { watch, node } = setUp();
  const many = Array.from({ length: NAMED_SERIES }, (_, at) => [`team-${at}`, 1]);
  node.exact = content({ ...Object.fromEntries(many), full: 99 });
  await watch.review();
  const registry = new Registry();
  registerLimitMetrics(registry, () => watch.uses);
  const text = await registry.metrics();
  expect(text).toContain('quorate_limit_used{limit="blobSpaceBytes",effect="refuses",project="full"} 99');
  expect(text).toContain(`quorate_limit_max{limit="finalJobs",effect="cutsHistory",project=""} ${LIMITS.finalJobs}`);
  expect(text.match(/^quorate_limit_used\{limit="blobSpaceBytes"/gm)).toHaveLength(NAMED_SERIES);
});
