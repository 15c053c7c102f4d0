import { expect, it } from 'vitest';
import { FORGE_TIMES } from '../../../../layers/gitlab/forges/forge-context.ts';
import { OutsideFailure } from '../../../../layers/gitlab/forges/outside-requests.ts';
import { StatusReporter } from '../../../../layers/gitlab/forges/status-reporter.ts';
import type { CommitStatus } from '../../../../layers/gitlab/rules/forges/commit-statuses.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { TestReplica } from '../../../src/builders.ts';
import { commitId, connectRepository, REPOSITORY_COMMANDS } from '../../../src/repository-builders.ts';

/** A leader with a clock and a forge that the test controls. */
function leader() {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  replica.local(connectRepository('app'));
  const { repositoryEvents } = replica.state.of(GitlabTables);
  const shown = new Map<string, CommitStatus>();
  const failures = new Map<string, OutsideFailure>();
  const forge = {
    statusesOf: async (commit: string) => (shown.has(commit) ? [shown.get(commit)] : []),
    async postStatus(commit: string, status: CommitStatus) {
      if (failures.has(commit)) throw failures.get(commit)!;
      shown.set(commit, status);
    },
  };
  let now = 0;
  let isDeposed = false;
  let problem: unknown = null;
  const leadership = new AbortController();
  const context = {
    replica: {
      state: replica.state,
      propose: async (_: unknown, commands: Command[]) => replica.system(...commands),
      barrier: async () => {
        if (isDeposed) leadership.abort();
      },
    },
    monotonicNow: () => now,
    logger: { warn: () => undefined },
    forges: { clientOf: () => forge, noteProblem: async (...call: unknown[]) => void (problem = call[2]) },
  };
  let reporter = new StatusReporter(context as never, 'app');
  now += FORGE_TIMES.verifyMs;
  return {
    shown,
    failures,
    problem: () => problem,
    isDone: () => repositoryEvents.by.unreported.of('app').size === 0,
    depose: () => void (isDeposed = true),
    replace: () => void (reporter = new StatusReporter(context as never, 'app')),
    /** Makes an event whose commit must show an error. */
    push(number: number) {
      const event = `e${number}`;
      replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, event, commit: commitId(number) });
      replica.system({
        ...REPOSITORY_COMMANDS.advanceRepositoryEvent,
        event,
        index: repositoryEvents.get(event)!.index,
      });
      return commitId(number);
    },
    /** Makes the event of a pull request that has no jobs, and whose branch the cluster has not seen. */
    openRequest(source: string | null) {
      const event = 'request';
      const commit = commitId(9);
      const advance = (previous: string | null, step: object) => {
        const { index } = repositoryEvents.get(event)!;
        replica.system({ kind: 'advanceRepositoryEvent', event, index, previous, step } as never);
      };
      replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, event, commit, ref: 'refs/pull/1/head' });
      const position = { commit, branches: { source, target: 'main' } };
      advance(null, { kind: 'awaitApproval', position, isDoubted: false });
      advance(event, { kind: 'end', stage: { kind: 'noJobs', reason: 'no rule' }, isRefGone: false });
      return commit;
    },
    async workFor(ms: number) {
      for (const end = now + ms; now < end; now += 1000) if (reporter.hasWork) await reporter.work(leadership.signal);
    },
  };
}

it.each([404, 403, null])('commits that always fail with %s hold up no other', async (status) => {
  const { push, failures, shown, workFor } = leader();
  for (const number of [1, 2, 3]) failures.set(push(number), new OutsideFailure('no', status));
  await workFor(600_000);
  const healthy = push(4);
  failures.set(healthy, new OutsideFailure('an outage'));
  await workFor(40_000);
  failures.delete(healthy);
  await workFor(180_000);
  expect(shown.get(healthy)?.state).toBe('error');
});

it.each(['a failed request', 'a former leader'])('a late status from %s does not last', async (cause) => {
  const { push, failures, shown, workFor, replace, isDone } = leader();
  const commit = push(1);
  if (cause === 'a failed request') failures.set(commit, new OutsideFailure('no answer'));
  await workFor(1000);
  if (cause === 'a former leader') replace();
  failures.clear();
  await workFor(FORGE_TIMES.doubtMs / 2);
  shown.set(commit, { ...shown.get(commit)!, state: 'success' });
  await workFor(FORGE_TIMES.doubtMs);
  expect(shown.get(commit)?.state).toBe('error');
  expect(isDone()).toBe(true);
});

it('a leader posts nothing if it has been replaced without knowing', async () => {
  const { push, workFor, depose, shown } = leader();
  push(1);
  depose();
  await expect(workFor(1000)).rejects.toThrow('aborted');
  expect(shown.size).toBe(0);
});

it('a commit is not given up while the token may only read it', async () => {
  const { push, failures, workFor, isDone } = leader();
  failures.set(push(1), new OutsideFailure('not found', 404));
  await workFor(FORGE_TIMES.giveUpMs + 120_000);
  expect(isDone()).toBe(false);
});

it.each([404, 422, 500])('a status is posted again after the answer %s', async (status) => {
  const { push, failures, workFor, shown } = leader();
  const commit = push(1);
  failures.set(commit, new OutsideFailure('no', status));
  await workFor(1000);
  failures.clear();
  await workFor(60_000);
  expect(shown.get(commit)?.state).toBe('error');
});

it('a commit is given up if the forge refuses its statuses for a day', async () => {
  const { push, failures, workFor, isDone, problem } = leader();
  failures.set(push(1), new OutsideFailure('too many statuses', 422));
  await workFor(FORGE_TIMES.giveUpMs + 120_000);
  expect(problem()).toBeNull();
  expect(isDone()).toBe(true);
});

it('a commit is done after one check if all requests have succeeded', async () => {
  const { push, workFor, isDone } = leader();
  push(1);
  await workFor(2 * FORGE_TIMES.verifyMs);
  expect(isDone()).toBe(true);
});

it.each([
  ['topic', 'pending'],
  [null, 'error'],
])('a pull request from the branch %s is %s until its push is known', async (source, state) => {
  const { openRequest, workFor, shown } = leader();
  const commit = openRequest(source);
  await workFor(1000);
  expect(shown.get(commit)?.state).toBe(state);
});
