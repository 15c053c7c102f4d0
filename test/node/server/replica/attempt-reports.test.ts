import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { DEFAULT_TIMING } from '../../../../node/server/config/config.ts';
import { reportsTo } from '../../../../node/server/replica-control.ts';
import { AttemptReports, proposeDirectly } from '../../../../node/server/replica/attempt-reports.ts';
import type { Replica } from '../../../../node/server/replica/replica.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { ZERO } from '../../../../src/resources/resources.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { assign, ending, I1, jobId, R1, START, submit, TestReplica } from '../../../src/builders.ts';

const OTHER = 'other' as NodeId;
const LOG: Command = { kind: 'keepLog', job: jobId(1), attempt: 1, times: 0, stdout: 1, stderr: 0, bytes: 'YQ==' };
const START_1 = { job: jobId(1), attempt: 1, incarnation: I1, at: START };
const END_1 = { ...START_1, startedAt: START, endedAt: START, end: ending() };

/** Job 1 is assigned, and job 2 is queued. */
function setUp(withLogs = async (commands: readonly Command[]) => [...commands, LOG]) {
  const replica = TestReplica.withRunner();
  for (const level of [2, 3, 4]) replica.system({ kind: 'raiseLevel', level });
  replica.local(submit(1), submit(2));
  replica.system(assign(1, 1));
  const entries: string[][] = [];
  const propose = proposeDirectly({
    async propose(principal, commands) {
      entries.push(commands.map(({ kind }) => kind));
      return replica.propose(principal, commands);
    },
  });
  return { replica, entries, reports: new AttemptReports({ replica, propose, ends: { withLogs } }) };
}

it('commits an end, its log and the next job in one entry', async () => {
  const { entries, reports } = setUp();
  await reports.ended([END_1], { runner: R1, ahead: 'none', random: () => 0 });
  expect(entries).toEqual([['ended', 'keepLog', 'assign']]);
});

it('returns one result for each end, also if another command names the member with its log', async () => {
  const { replica, reports } = setUp();
  const results = await reports.ended([
    { ...END_1, via: OTHER },
    { ...END_1, job: jobId(2) },
  ]);
  expect(results.map(({ ok }) => ok)).toEqual([true, false]);
  expect(replica.job(1).past).toMatchObject([{ via: OTHER }]);
});

it('proposes no end while its log cannot be stored', async () => {
  const { entries, reports } = setUp(() => Promise.reject(new Error('too few copies')));
  await expect(reports.ended([END_1])).rejects.toThrow('too few copies');
  expect(entries).toEqual([]);
});

it('names the reporting runner, so that a report on the attempt of another is refused', async () => {
  const { reports } = setUp();
  expect(await reports.started([{ ...START_1, runner: OTHER }])).toMatchObject([{ ok: false }]);
  expect(await reports.ended([{ ...END_1, runner: OTHER }])).toMatchObject([{ ok: false }]);
});

it("registers a member's runner only once the member has caught up", async () => {
  const { replica } = setUp();
  const caughtUp = Promise.withResolvers<void>();
  const propose = vi.fn<Replica['propose']>(async (principal, commands) => replica.propose(principal, commands));
  const sink = reportsTo({ state: replica.state, propose, barrier: () => caughtUp.promise }, R1, DEFAULT_TIMING);
  const registered = sink.register({ incarnation: I1, total: ZERO, labels: {}, ended: [] });
  await setImmediate();
  expect(propose).not.toHaveBeenCalled();
  caughtUp.resolve();
  expect(await registered).toMatchObject({ ok: true });
});

it("ignores further fields in the events of a member's runner process", async () => {
  const { replica } = setUp();
  const sink = reportsTo(
    {
      state: replica.state,
      propose: async (principal, commands) => replica.propose(principal, commands),
      barrier: async () => {},
    },
    R1,
    DEFAULT_TIMING,
  );
  const further = { via: OTHER, outputs: { rootDigest: `sha256:${'a'.repeat(64)}`, entries: 1, bytes: 1 } };
  await sink.started([{ ...START_1, ...further }]);
  await sink.ended([{ kind: 'ended', ...END_1, ...further }], 'none');
  expect(replica.job(1).past.map(({ outcome, via, outputs }) => ({ outcome, via, outputs }))).toEqual([
    { outcome: 'succeeded' },
  ]);
});
