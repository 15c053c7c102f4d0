import { describe, expect, it } from 'vitest';
import { TestRunTables } from '../../../../layers/test-runs/state/tables.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { storageOf } from '../../../../src/state/admission/quotas.ts';
import {
  assign,
  bearer,
  createGroup,
  createToken,
  ended,
  groupId,
  I1,
  jobId,
  R1,
  register,
  setProject,
  submit,
  TestReplica,
} from '../../../src/builders.ts';
import { createPipeline } from '../../../src/pipeline-builders.ts';
import { createTestRun, updateTestRun } from '../../../src/test-run-builders.ts';

const CANCEL = { kind: 'cancelTestRun', id: 'a' } as const;
const results = (bytes: number) => ({
  results: { digest: `sha256:${String(bytes).padStart(64, '0')}`, bytes, reports: [] },
});

function founded(): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 }, { kind: 'raiseLevel', level: 3 });
  return replica;
}

function runOf({ state }: TestReplica) {
  return state.of(TestRunTables).testRuns.get('a');
}

describe('the record of a test run', () => {
  it('ignores repeated and outdated commands', () => {
    const replica = founded();
    replica.local(createTestRun('a'), updateTestRun('a', 2, { result: 'failed', ...results(2) }));
    const again = [createTestRun('b', { key: 'a' }), updateTestRun('a', 1, results(1)), updateTestRun('a', 2)];
    expect(replica.local(...again)).toEqual([{ ok: true, existed: true }, { ok: true }, { ok: true }]);
    expect(replica.local(updateTestRun('a', 3, { result: 'passed' }))).toMatchObject([{ code: 'alreadyFinal' }]);
    expect(replica.local(createTestRun('c', { key: 'a', suite: 'other' }))).toMatchObject([{ code: 'conflict' }]);
    replica.reload();
    expect([...replica.state.of(TestRunTables).testRuns.values()]).toMatchObject([
      { state: 'failed', results: { bytes: 2 } },
    ]);
  });

  it('accepts results only from the principal that created it', () => {
    const replica = founded();
    replica.local(createToken('other', ['jobs:write']), createTestRun('a'));
    expect(replica.propose(bearer('other'), [updateTestRun('a', 1)])).toMatchObject([{ code: 'forbidden' }]);
  });

  it('is lost while its program is silent, and continues when that reports again', () => {
    const replica = founded();
    replica.local(createTestRun('a'));
    replica.pass(LIMITS.testRunSilenceMs - 1);
    replica.local(updateTestRun('a', 1, results(1)));
    replica.pass(LIMITS.testRunSilenceMs - 1);
    expect(runOf(replica)?.state).toBe('running');
    replica.pass(1);
    expect(runOf(replica)).toMatchObject({ state: 'lost', results: { bytes: 1 } });
    replica.local(updateTestRun('a', 2));
    expect(runOf(replica)).toMatchObject({ state: 'running', problem: null, finishedAt: null, results: { bytes: 1 } });
  });

  it('is lost for good when its job ends, even if that succeeds', () => {
    const replica = founded();
    const job = { id: jobId(1), attempt: 1 };
    replica.system(register(R1, I1));
    replica.local(submit(1));
    replica.system(assign(1, 1));
    replica.local(
      createTestRun('a', { job }),
      createTestRun('b', { job }),
      updateTestRun('b', 1, { result: 'passed' }),
    );
    replica.reload();
    replica.system(ended(1, 1));
    expect(runOf(replica)?.state).toBe('lost');
    expect(replica.state.of(TestRunTables).testRuns.get('b')?.state).toBe('passed');
    expect(replica.state.of(TestRunTables).openTestRuns.size).toBe(0);
    const late = [updateTestRun('a', 1, { result: 'passed' }), createTestRun('c', { job })];
    expect(replica.local(...late)).toMatchObject([{ code: 'alreadyFinal' }, { code: 'alreadyFinal' }]);
    expect(replica.local(createTestRun('c', { job }, { result: 'passed' }))).toEqual([{ ok: true }]);
  });

  it('stays interrupted once it is cancelled, and cancels workers that it learns of later', () => {
    const replica = founded();
    replica.local(createGroup(1), submit(1, { spec: { group: groupId(1) } }), createTestRun('a'));
    expect(replica.local(CANCEL, CANCEL)).toEqual([{ ok: true }, { ok: true }]);
    replica.local(updateTestRun('a', 1, { group: groupId(1), result: 'passed', ...results(1) }));
    expect(runOf(replica)).toMatchObject({ state: 'interrupted', cancelledBy: 'local', results: { bytes: 1 } });
    expect(replica.state.jobs.has(jobId(1))).toBe(false);
  });

  it('cannot name the group of another project, which it could cancel', () => {
    const replica = founded();
    replica.local(createGroup(1, { project: 'other' }), createTestRun('a'));
    expect(replica.local(updateTestRun('a', 1, { group: groupId(1) }))).toMatchObject([{ code: 'unknownGroup' }]);
  });

  it.each([
    [4, LIMITS.testRunTtlMs],
    [5, LIMITS.pipelineTtlMs],
  ])('stays as long as its pipeline from level 5 on: level %i', (level, keptMs) => {
    const replica = founded();
    replica.system({ kind: 'raiseLevel', level });
    replica.local(createPipeline(1), createTestRun('a', { pipeline: groupId(1) }, { result: 'passed' }));
    replica.reload();
    replica.pass(keptMs - 1);
    expect(runOf(replica)).toBeDefined();
    replica.pass(1);
    expect(runOf(replica)).toBeUndefined();
  });

  it('is charged to its project with its latest results, until it expires', () => {
    const replica = founded();
    replica.local(setProject('p', { limits: { storageBytes: 100 } }), createTestRun('a', { project: 'p' }));
    const updates = [60, 101, 90].map((bytes, at) => updateTestRun('a', at + 1, results(bytes)));
    expect(replica.local(...updates)).toMatchObject([{ ok: true }, { code: 'storageFull' }, { ok: true }]);
    replica.local(updateTestRun('a', 4, { result: 'passed' }));
    replica.pass(LIMITS.testRunTtlMs - 1);
    expect(storageOf(replica.state, 'p').files).toBe(90);
    replica.pass(1);
    expect(storageOf(replica.state, 'p').files).toBe(0);
    expect(replica.state.of(TestRunTables).testRuns.size).toBe(0);
  });
});
