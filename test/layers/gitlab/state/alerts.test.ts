import { expect, it } from 'vitest';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import { bearer, createSchedule, createToken, fireSchedule, planSchedule, TestReplica } from '../../../src/builders.ts';
import { createPipeline, notePipeline, pipelineOf } from '../../../src/pipeline-builders.ts';
import { connectRepository, REPOSITORY_COMMANDS } from '../../../src/repository-builders.ts';

it('a schedule whose token has expired is reported as failed', () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const notify = { sealed: 'x', host: 'chat.example', clusterUrl: 'https://ci.example' };
  const settings = { kind: 'setPipelineSettings', project: 'default', set: [], remove: [], notify } as const;
  replica.local(settings, createToken('owner', ['jobs:write'], replica.at + 500));
  expect(replica.propose(bearer('owner'), [createSchedule('nightly')])).toEqual([{ ok: true }]);
  replica.system(planSchedule(replica.schedule('nightly'), replica.at + 1000));
  replica.at += 1000;
  replica.system(fireSchedule(replica.schedule('nightly'), 1));
  expect([...replica.state.of(GitlabTables).alerts.values()]).toMatchObject([
    { subject: 'nightly', unsent: [{ kind: 'failed', name: 'the start of schedule nightly of default' }] },
  ]);
});

it.each([
  ['a test', false, 'failed', ['failed', 'recovered']],
  ['a test in a cancelled pipeline', false, 'canceled', ['failed', 'recovered']],
  ['a job that was played', true, 'failed', ['failed']],
  ['a played job in a cancelled pipeline', true, 'canceled', ['failed']],
] as const)('a pipeline that waits for its deployment follows the failure of %s', (_, isPlayed, status, expected) => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const notify = { sealed: 'x', host: 'chat.example', clusterUrl: 'https://ci.example' };
  replica.local({ kind: 'setPipelineSettings', project: 'default', set: [], remove: [], notify }, createPipeline(1));
  const { alerts } = replica.state.of(GitlabTables);
  const { id } = pipelineOf(replica, 1);
  if (isPlayed) replica.local({ kind: 'resumePipeline', id, ifEnded: 'keep', decisions: { from: null, to: 'played' } });
  if (status === 'canceled') replica.local({ kind: 'cancelPipeline', id });
  replica.system(notePipeline(replica, 1, { status, counts: { failed: 1 } }));
  replica.at += 1000;
  replica.local(createPipeline(2));
  replica.system(notePipeline(replica, 2, { status: 'manual', counts: { success: 1, manual: 1 } }));
  expect([...alerts.values()].flatMap(({ unsent }) => unsent.map(({ kind }) => kind))).toEqual(expected);
});

it.each([
  ['it is cancelled', { status: 'canceled', counts: { failed: 1, canceled: 1 } }, ['failed']],
  ['its trigger job does not wait for it', { status: 'success', counts: { success: 1, failed: 1 } }, ['failed']],
  ['it is stuck', { status: 'running', counts: { running: 1 }, problem: 'its token is revoked' }, ['failed']],
  ['it may fail', { status: 'success', counts: { failed: 1 }, allowedFailures: 1 }, []],
] as const)('decides about a failed job of a pipeline that has not failed because %s', (_, summary, expected) => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const notify = { sealed: 'x', host: 'chat.example', clusterUrl: 'https://ci.example' };
  replica.local({ kind: 'setPipelineSettings', project: 'default', set: [], remove: [], notify }, createPipeline(1));
  if (summary.status === 'canceled') replica.local({ kind: 'cancelPipeline', id: pipelineOf(replica, 1).id });
  replica.system(notePipeline(replica, 1, summary));
  const { alerts } = replica.state.of(GitlabTables);
  expect([...alerts.values()].flatMap(({ unsent }) => unsent.map(({ kind }) => kind))).toEqual(expected);
});

it.each([
  [1, ['failed']],
  [2, ['failed', 'recovered']],
])('a pipeline whose played job has failed beside one success, and that is manual with %i', (success, expected) => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const notify = { sealed: 'x', host: 'chat.example', clusterUrl: 'https://ci.example' };
  replica.local({ kind: 'setPipelineSettings', project: 'default', set: [], remove: [], notify }, createPipeline(1));
  const resume = { kind: 'resumePipeline', id: pipelineOf(replica, 1).id, ifEnded: 'reopen' } as const;
  replica.local({ ...resume, decisions: { from: null, to: 'played' } });
  replica.system(notePipeline(replica, 1, { status: 'failed', counts: { success: 1, failed: 1 } }));
  replica.local({ ...resume, decisions: { from: 'played', to: 'retried' } });
  replica.system(notePipeline(replica, 1, { status: 'manual', counts: { success, manual: 1 } }));
  const { alerts } = replica.state.of(GitlabTables);
  expect([...alerts.values()].flatMap(({ unsent }) => unsent.map(({ kind }) => kind))).toEqual(expected);
});

it('reports a failed rollback although a newer pipeline has failed, and no recovery for it', () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const notify = { sealed: 'x', host: 'chat.example', clusterUrl: 'https://ci.example' };
  replica.local({ kind: 'setPipelineSettings', project: 'default', set: [], remove: [], notify }, createPipeline(1));
  replica.at += 1000;
  replica.local(createPipeline(2));
  replica.system(notePipeline(replica, 2, { status: 'failed', counts: { failed: 1 } }));
  const { id } = pipelineOf(replica, 1);
  replica.local({ kind: 'resumePipeline', id, ifEnded: 'keep', decisions: { from: null, to: 'played' } });
  replica.system(notePipeline(replica, 1, { status: 'failed', counts: { failed: 1 } }));
  replica.local({ kind: 'resumePipeline', id, ifEnded: 'reopen', decisions: { from: 'played', to: 'retried' } });
  replica.system(notePipeline(replica, 1, { status: 'success', counts: { success: 1 } }));
  expect([...replica.state.of(GitlabTables).alerts.values()]).toMatchObject([{ unsent: [{}, { kind: 'failed' }] }]);
});

function withChat() {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  const notify = { sealed: 'x', host: 'chat.example', clusterUrl: 'https://ci.example' };
  replica.local({ kind: 'setPipelineSettings', project: 'default', set: [], remove: [], notify });
  const { alerts } = replica.state.of(GitlabTables);
  return { replica, sent: () => [...alerts.values()].flatMap(({ unsent }) => unsent.map(({ kind }) => kind)) };
}

it('reports the failure of an earlier pipeline after that of a later one', () => {
  const { replica, sent } = withChat();
  replica.local(createPipeline(1));
  replica.at += 1000;
  replica.local(createPipeline(2));
  for (const number of [2, 1])
    replica.system(notePipeline(replica, number, { status: 'failed', counts: { failed: 1 } }));
  expect(sent()).toEqual(['failed', 'failed']);
});

it('reports once that a forge refuses its token, but not that it is down', () => {
  const { replica, sent } = withChat();
  const note = REPOSITORY_COMMANDS.noteRepositoryProblem;
  replica.local(connectRepository('app'));
  replica.system({ ...note, problem: 'no answer' }, note);
  expect(sent()).toEqual([]);
  const refused = { ...note, problem: 'status 401', refusesToken: true } as const;
  replica.system(refused, { ...refused, activity: 'reporting' }, note);
  expect(sent()).toEqual(['failed']);
  replica.local(connectRepository('app'));
  replica.system(refused, note);
  expect(sent()).toEqual(['failed', 'recovered', 'failed', 'recovered']);
});
