import type { Command } from '../../src/state/proposal.ts';
import { groupId } from './builders.ts';

export const commitId = (n: number): string => n.toString(16).padStart(40, '0');

export function connectRepository(id: string, project = 'default'): Extract<Command, { kind: 'connectRepository' }> {
  const address = { forge: 'gitea', url: `https://git.example/team/${id}`, host: 'git.example' } as const;
  return {
    kind: 'connectRepository',
    id,
    project,
    ...address,
    sealed: 'x',
    clusterUrl: 'https://ci.example',
    settings: {},
  };
}

/** One well-formed command of each kind that concerns repositories and notifications. */
export const REPOSITORY_COMMANDS = {
  connectRepository: connectRepository('app'),
  disconnectRepository: { kind: 'disconnectRepository', id: 'app', force: true },
  noteRepositoryRefs: { kind: 'noteRepositoryRefs', id: 'app', heads: [], known: 'keep', isComplete: true },
  noteRepositoryProblem: { kind: 'noteRepositoryProblem', id: 'app', activity: 'reading', problem: null },
  receiveRepositoryEvent: {
    kind: 'receiveRepositoryEvent',
    id: 'app',
    event: 'e1',
    cause: 'delivery',
    ref: 'refs/heads/main',
    commit: commitId(1),
  },
  runRepository: { kind: 'runRepository', id: 'app', event: 'e2', ref: 'refs/heads/main', variables: {} },
  approveRepositoryEvent: { kind: 'approveRepositoryEvent', event: 'e1' },
  cancelRepositoryEvent: { kind: 'cancelRepositoryEvent', event: 'e2' },
  retryRepositoryEvent: { kind: 'retryRepositoryEvent', event: 'e1' },
  advanceRepositoryEvent: {
    kind: 'advanceRepositoryEvent',
    event: 'e1',
    index: 1,
    previous: null,
    step: { kind: 'end', stage: { kind: 'failed', reason: 'invalid' }, isRefGone: false },
  },
  noteEventsReported: { kind: 'noteEventsReported', events: [] },
  noteRefProtection: { kind: 'noteRefProtection', id: 'app', ref: 'refs/heads/main', isProtected: false },
  supersedeJobs: { kind: 'supersedeJobs', id: groupId(1), decisions: { from: null, to: 'superseded' } },
  noteNotification: { kind: 'noteNotification', project: 'default', subject: 'nightly', index: 1, problem: null },
} as const satisfies Record<string, Command>;
