import { expect, it } from 'vitest';
import { hasStatus } from '../../../../layers/gitlab/rules/forges/repository-event.ts';
import { OWNER_ENDED } from '../../../../layers/gitlab/state/repository-problem.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { ROLES } from '../../../../src/access/grants.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { refuseDeletion } from '../../../../src/state/index.ts';
import { bearer, cancel, createToken, jobId, setProject, submit, TestReplica } from '../../../src/builders.ts';
import { createPipeline, notePipeline, pipelineOf } from '../../../src/pipeline-builders.ts';
import { commitId, connectRepository, REPOSITORY_COMMANDS } from '../../../src/repository-builders.ts';

function connected() {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  replica.local(connectRepository('app'));
  const { repositoryEvents, repositoryHeads } = replica.state.of(GitlabTables);
  return { replica, repositoryEvents, repositoryHeads };
}

it('keeps at most two equal deliveries waiting', () => {
  const { replica, repositoryEvents } = connected();
  for (const [at, commit] of [1, 1, 1, 2].entries())
    replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, event: `e${at}`, commit: commitId(commit) });
  expect([...repositoryEvents.keys()]).toEqual(['e0', 'e1', 'e3']);
});

it.each([
  [true, 'needsApproval'],
  [false, 'superseded'],
])('closing a pull request ends the wait of its branch unless that is doubted (%s)', (isDoubted, expected) => {
  const { replica, repositoryEvents, repositoryHeads } = connected();
  const advance = (event: string, ref: string, step: object) => {
    replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, event, ref });
    const { index } = repositoryEvents.get(event)!;
    const previous = repositoryHeads.get(`app ${ref}`)?.event ?? null;
    const command = { kind: 'advanceRepositoryEvent', event, index, previous, step } as never;
    expect(replica.system(command)).toMatchObject([{ ok: true }]);
  };
  const position = { commit: commitId(1) };
  const ofRequest = { ...position, branches: { source: 'main', target: 'stable' } };
  advance('push', 'refs/heads/main', { kind: 'awaitApproval', position, isDoubted });
  advance('opened', 'refs/pull/1/head', { kind: 'awaitApproval', position: ofRequest, isDoubted: false });
  advance('closed', 'refs/pull/1/head', { kind: 'end', stage: { kind: 'ignored', reason: 'closed' }, isRefGone: true });
  expect(repositoryEvents.get('push')?.stage.kind).toBe(expected);
});

it('orders the events of a commit by their acceptance', () => {
  const { replica, repositoryEvents, repositoryHeads } = connected();
  for (const event of ['first', 'second']) replica.system({ ...REPOSITORY_COMMANDS.receiveRepositoryEvent, event });
  for (const event of ['second', 'first']) {
    const previous = repositoryHeads.get('app refs/heads/main')?.event ?? null;
    const step = { kind: 'awaitApproval', position: { commit: commitId(1) }, isDoubted: false } as const;
    replica.system({
      kind: 'advanceRepositoryEvent',
      event,
      index: repositoryEvents.get(event)!.index,
      previous,
      step,
    });
  }
  const ofCommit = repositoryEvents.by.commit.of(`app ${commitId(1)}`).from();
  expect(Array.from(ofCommit, ({ id }) => id)).toEqual(['second', 'first']);
});

it('has the statuses of a commit computed again after its ref is gone', () => {
  const { replica, repositoryEvents } = connected();
  const { receiveRepositoryEvent, advanceRepositoryEvent, noteEventsReported } = REPOSITORY_COMMANDS;
  const indexOf = (id: string) => repositoryEvents.get(id)!.index;
  replica.system(receiveRepositoryEvent);
  prepare(replica);
  replica.system({ ...advanceRepositoryEvent, index: indexOf('e1'), previous: 'e1' });
  replica.system({ ...noteEventsReported, events: [{ id: 'e1', index: indexOf('e1') }] });
  expect(repositoryEvents.get('e1')).toMatchObject({ stage: { kind: 'failed' }, isReported: true });
  replica.system({ ...receiveRepositoryEvent, event: 'deleted', commit: null });
  const step = { kind: 'end', stage: { kind: 'ignored', reason: 'deleted' }, isRefGone: true } as const;
  replica.system({ ...advanceRepositoryEvent, event: 'deleted', index: indexOf('deleted'), previous: 'e1', step });
  expect(repositoryEvents.get('e1')?.isReported).toBe(false);
});

/** Takes the step that submits the job of the event `e1`. */
function prepare(replica: TestReplica) {
  const { repositoryEvents, repositoryHeads } = replica.state.of(GitlabTables);
  const position = { commit: commitId(1) };
  const [result] = replica.system({
    ...REPOSITORY_COMMANDS.advanceRepositoryEvent,
    index: repositoryEvents.get('e1')!.index,
    previous: repositoryHeads.get('app refs/heads/main')?.event ?? null,
    step: { kind: 'prepare', position, trust: 'unprotected', iid: 1, job: jobId(1), spec: { command: ['true'] } },
  } as never);
  return result;
}

it.each([
  ['renamed', { ...connectRepository('library'), url: 'https://git.example/team/renamed' }],
  ['disconnected', { ...REPOSITORY_COMMANDS.disconnectRepository, id: 'library' }],
])('prepares the events of a project again after one of its repositories was %s', (_, change) => {
  const { replica, repositoryEvents } = connected();
  replica.local(connectRepository('library'));
  replica.system(REPOSITORY_COMMANDS.receiveRepositoryEvent);
  prepare(replica);
  expect(repositoryEvents.get('e1')?.stage.kind).toBe('preparing');
  replica.local(change);
  expect(repositoryEvents.get('e1')?.stage.kind).toBe('received');
});

it.each([false, true])('prepares an event again for a new owner, also if its job has ended (%s)', (hasEnded) => {
  const { replica, repositoryEvents } = connected();
  replica.system(REPOSITORY_COMMANDS.receiveRepositoryEvent);
  prepare(replica);
  if (hasEnded) expect(replica.local(cancel(1))).toMatchObject([{ ok: true }]);
  replica.local(createToken('next', ROLES.maintainer));
  expect(replica.propose(bearer('next'), [connectRepository('app')])).toMatchObject([{ ok: true }]);
  expect(repositoryEvents.get('e1')?.stage.kind).toBe('received');
});

it('keeps a push that a new connection will repeat, however many events follow', () => {
  const { replica, repositoryEvents } = connected();
  const { receiveRepositoryEvent, advanceRepositoryEvent, noteEventsReported } = REPOSITORY_COMMANDS;
  const end = (event: string, previous: string | null, stage: object) => {
    const step = { kind: 'end', stage, isRefGone: false };
    const indexOf = () => repositoryEvents.get(event)!.index;
    replica.system({ ...advanceRepositoryEvent, event, index: indexOf(), previous, step } as never);
    replica.system({ ...noteEventsReported, events: [{ id: event, index: indexOf() }] });
  };
  replica.system(receiveRepositoryEvent);
  prepare(replica);
  end('e1', 'e1', { kind: 'failed', reason: OWNER_ENDED });
  for (let number = 0; number <= LIMITS.repositoryEvents; number += 1) {
    replica.system({ ...receiveRepositoryEvent, event: `later${number}`, ref: 'refs/heads/other' });
    end(`later${number}`, null, { kind: 'ignored', reason: 'unchanged' });
  }
  expect(repositoryEvents.has('later0')).toBe(false);
  expect(repositoryEvents.has('e1')).toBe(true);
});

it.each([null, 'no access'])('gives a pipeline to its watcher only if it has a problem (%s)', (problem) => {
  const { replica } = connected();
  replica.local(createPipeline(1));
  const pipeline = pipelineOf(replica, 1);
  replica.state.of(GitlabTables).pipelines.set(pipeline.id, { ...pipeline, event: 'e1', problem });
  replica.local(createToken('watcher', ROLES.submitter));
  const resume = { kind: 'resumePipeline', id: pipeline.id, ifEnded: 'keep' } as const;
  expect(replica.propose(bearer('watcher'), [resume])).toMatchObject([{ ok: true }]);
  expect(pipelineOf(replica, 1).owner.id).toBe(problem === null ? pipeline.owner.id : 'token:watcher');
});

it.each([
  [{ status: 'manual' }, true, false],
  [{ status: 'canceled', isEstimate: true }, true, false],
  [{ status: 'success' }, false, false],
  [{ status: 'success' }, true, true],
] as const)('deletes a job only once its statuses are final (%j, reported: %s)', (summary, isReported, isAllowed) => {
  const { replica, repositoryEvents } = connected();
  replica.system(REPOSITORY_COMMANDS.receiveRepositoryEvent);
  replica.local(createPipeline(1));
  const pipeline = pipelineOf(replica, 1);
  replica.state.of(GitlabTables).pipelines.set(pipeline.id, { ...pipeline, ...summary, event: 'e1' });
  repositoryEvents.set('e1', { ...repositoryEvents.get('e1')!, isReported });
  expect(refuseDeletion(replica.state, { group: pipeline.id } as never) === null).toBe(isAllowed);
});

it('keeps a push pending until its project has room for a job', () => {
  const { replica, repositoryEvents } = connected();
  replica.local(setProject('default', { limits: { queued: 1 } }));
  replica.local(submit(2));
  replica.system(REPOSITORY_COMMANDS.receiveRepositoryEvent);
  expect(prepare(replica)).toMatchObject({ ok: true });
  expect(prepare(replica)).toMatchObject({ code: 'queueFull' });
  expect(repositoryEvents.get('e1')?.stage.kind).toBe('received');
  expect(hasStatus(repositoryEvents.get('e1')!)).toBe(true);
  replica.local(setProject('default', { limits: { queued: 2 } }));
  prepare(replica);
  expect(repositoryEvents.get('e1')?.stage.kind).toBe('preparing');
});

it.each([
  ['waits for a manual job', { status: 'manual' }],
  ['is stuck', { status: 'running', problem: 'its token has ended' }],
] as const)('ends the protection of a pipeline that a disconnection has spared, once it %s', (_, summary) => {
  const { replica } = connected();
  const { groups } = replica.state;
  replica.local(createPipeline(1));
  const pipeline = pipelineOf(replica, 1);
  replica.state.of(GitlabTables).pipelines.set(pipeline.id, { ...pipeline, event: 'removed' });
  groups.set(pipeline.id, { ...groups.get(pipeline.id)!, trust: 'protected' });
  replica.system(notePipeline(replica, 1, { status: 'running' }));
  expect(groups.get(pipeline.id)?.trust).toBe('protected');
  replica.system(notePipeline(replica, 1, summary));
  expect(groups.get(pipeline.id)?.trust).toBe('unprotected');
});
