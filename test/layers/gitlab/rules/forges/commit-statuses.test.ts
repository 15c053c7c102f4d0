import { describe, expect, it } from 'vitest';
import {
  type EventFacts,
  jobStatuses,
  joinJobStatuses,
  missingStatuses,
  overallStatus,
} from '../../../../../layers/gitlab/rules/forges/commit-statuses.ts';
import type { EventStage, RepositoryEvent } from '../../../../../layers/gitlab/rules/forges/repository-event.ts';
import type { Pipeline } from '../../../../../layers/gitlab/rules/pipelines/pipeline.ts';

const BRANCH = 'refs/heads/work';
const REQUEST = 'refs/pull/1/head';
const LATER = 60_000;

function ended(ref: string, stage: EventStage): EventFacts {
  return {
    event: { id: 'e', repository: 'r', ref, stage, createdAt: 0 } as RepositoryEvent,
    pipeline: undefined,
    isCurrent: true,
    sourceRef: ref === REQUEST ? BRANCH : undefined,
    isRefGone: false,
    awaitsPullRequest: false,
  };
}

function ran(ref: string, status: Pipeline['status'], some: Partial<Pipeline> = {}): EventFacts {
  const pipeline = { id: 'p', status, problem: null, counts: { success: 1 }, ...some } as Pipeline;
  return { ...ended(ref, { kind: 'started', pipeline: pipeline.id }), pipeline };
}

const past = (facts: EventFacts) => ({ ...facts, isCurrent: false });
const gone = (facts: EventFacts) => ({ ...past(facts), isRefGone: true });
const ofFork = (facts: EventFacts) => ({ ...facts, event: { ...facts.event, isApproved: true as const } });
const withoutJobs = (ref: string) => ended(ref, { kind: 'noJobs', reason: 'no rule' });

describe('the status of a commit', () => {
  it.each([
    ['a failure beside a success', [ran(BRANCH, 'failed'), ran(REQUEST, 'success')], 'failure'],
    ['a success beside a running pipeline', [ran(BRANCH, 'success'), ran(REQUEST, 'running')], 'pending'],
    [
      'a success after a push of the same commit that still runs',
      [ran(BRANCH, 'running'), ran(BRANCH, 'success')],
      'pending',
    ],
    [
      'a success before a push of the same commit without jobs',
      [ran(BRANCH, 'success'), withoutJobs(BRANCH)],
      'success',
    ],
    ['a closed request at a manual job', [ran(BRANCH, 'success'), gone(ran(REQUEST, 'manual'))], 'success'],
    ['an open request at a manual job', [ran(BRANCH, 'success'), ran(REQUEST, 'manual')], 'pending'],
    ['a tested push whose pull request has no jobs', [ran(BRANCH, 'success'), withoutJobs(REQUEST)], 'success'],
    [
      'a pull request without jobs beside another branch',
      [ran('refs/heads/preview', 'success'), withoutJobs(REQUEST)],
      'error',
    ],
    [
      'an old commit whose request was closed untested',
      [past(ran(BRANCH, 'success')), gone(ended(REQUEST, { kind: 'superseded', reason: 'x' }))],
      'success',
    ],
    [
      'an unfinished pipeline that has expired beside a success',
      [ended(BRANCH, { kind: 'superseded', reason: 'its pipeline has expired' }), ran(REQUEST, 'success')],
      'error',
    ],
    [
      'a branch whose wait for approval has ended with its request',
      [{ ...ended(BRANCH, { kind: 'superseded', reason: 'x' }), isForgotten: true }, ran('refs/heads/b', 'success')],
      'success',
    ],
    [
      'a failed request that has no jobs later',
      [ran(BRANCH, 'success'), ran(REQUEST, 'failed'), withoutJobs(REQUEST)],
      'failure',
    ],
    [
      'the same after a superseded event, and with only manual jobs',
      [
        ran(BRANCH, 'success'),
        ran(REQUEST, 'failed'),
        ended(REQUEST, { kind: 'superseded', reason: 'x' }),
        ran(REQUEST, 'success', { counts: { manual: 1 } }),
      ],
      'failure',
    ],
    ['the same while it waits', [ran(BRANCH, 'success'), ran(REQUEST, 'manual'), withoutJobs(REQUEST)], 'pending'],
    ['a pull request without any job', [withoutJobs(BRANCH), withoutJobs(REQUEST)], 'error'],
    ['a pipeline of manual jobs', [ran(REQUEST, 'success', { counts: { manual: 1 } })], 'error'],
    ['a stuck pipeline', [ran(BRANCH, 'running', { problem: 'the token has expired' })], 'error'],
    [
      'an invalid file beside a success',
      [ran(BRANCH, 'success'), ended(REQUEST, { kind: 'failed', reason: 'x' })],
      'error',
    ],
    [
      'a fork that waits beside a success',
      [ran(BRANCH, 'success'), ended(REQUEST, { kind: 'needsApproval' })],
      'pending',
    ],
    ['a closed request that has failed', [gone(ran('refs/pull/2/head', 'failed')), ran(REQUEST, 'success')], 'success'],
    [
      'a failure on a branch that has moved on',
      [past(ran('refs/heads/main', 'failed')), ran(BRANCH, 'success')],
      'failure',
    ],
    ['the same beside only a push', [gone(ran(REQUEST, 'failed')), ran(BRANCH, 'success')], 'failure'],
    [
      'a failure on a deleted branch beside a tag',
      [gone(ran(BRANCH, 'failed')), ran('refs/tags/v1', 'success')],
      'failure',
    ],
    ['a deleted branch that still runs', [gone(ran(BRANCH, 'running')), ran('refs/heads/b', 'success')], 'pending'],
    ['a superseded push beside a tag', [past(ran(BRANCH, 'canceled')), ran('refs/tags/v1', 'success')], 'error'],
    ['a pull request without jobs beside a tag', [withoutJobs(REQUEST), ran('refs/tags/v1', 'success')], 'error'],
    [
      'a pull request without jobs beside a closed one',
      [gone(ran('refs/pull/2/head', 'success')), withoutJobs(REQUEST)],
      'error',
    ],
    ['a tested pull request beside a failed tag', [ran(REQUEST, 'success'), ran('refs/tags/v1', 'failed')], 'failure'],
    ['a tag of a push without jobs', [withoutJobs(BRANCH), ran('refs/tags/v1', 'success')], 'success'],
    [
      'a failed job beside a blocking manual one',
      [ran(BRANCH, 'manual', { counts: { failed: 1, manual: 1 } })],
      'failure',
    ],
    ['a later pipeline of the same ref', [ran(BRANCH, 'failed'), ran(BRANCH, 'success')], 'success'],
    ['a cancelled pipeline beside a success', [ran(BRANCH, 'canceled'), ran(REQUEST, 'success')], 'error'],
    [
      'a superseded one beside a success',
      [{ ...ran(BRANCH, 'canceled'), isCurrent: false }, ran(REQUEST, 'success')],
      'success',
    ],
    ['a superseded push of a past commit', [past(ran(BRANCH, 'canceled')), past(ran(REQUEST, 'success'))], 'error'],
    [
      'a superseded push with a failed job',
      [past(ran(BRANCH, 'canceled', { counts: { failed: 1 } })), ran(REQUEST, 'success')],
      'error',
    ],
    ['a push whose pull request lags behind', [{ ...ran(BRANCH, 'success'), awaitsPullRequest: true }], 'pending'],
    [
      'a fork that has passed for another target',
      [ofFork(ran('refs/pull/2/head', 'success')), ended(REQUEST, { kind: 'needsApproval' })],
      'pending',
    ],
  ])('for %s', (_, facts, state) => {
    expect(overallStatus(facts, LATER)?.state).toBe(state);
  });

  it.each(['success', 'failure'])('stays a %s of an expired pipeline through a push without jobs', (state) => {
    const shown = [{ context: 'quorate', state, description: '' }];
    const preparing = ended(BRANCH, { kind: 'preparing', trust: 'unprotected' });
    expect(missingStatuses([overallStatus([preparing], 0)!], shown, ['state'])).toEqual([]);
    expect(missingStatuses([overallStatus([withoutJobs(BRANCH)], LATER)!], shown, ['state'])).toEqual([]);
    expect(missingStatuses([overallStatus([withoutJobs(REQUEST)], LATER)!], shown, ['state'])).toHaveLength(1);
  });

  it('is not posted for a push without jobs, but replaces a pending one', () => {
    const wanted = [overallStatus([withoutJobs(BRANCH)], LATER)!];
    expect(missingStatuses(wanted, [], ['state'])).toEqual([]);
    expect(missingStatuses(wanted, [{ context: 'quorate', state: 'pending', description: '' }], ['state'])).toEqual(
      wanted,
    );
  });

  it.each([
    ['script', /^jobs\/j$/],
    ['trigger', /^pipelines\//],
  ] as const)('links a %s job to a page that shows its result', (kind, page) => {
    const job = { id: 'j', kind, name: 'deploy', status: 'failed', allowFailure: false } as const;
    expect(jobStatuses(ran(BRANCH, 'failed').event, [job])[0]?.page).toMatch(page);
  });

  it('ends the status of a job that later jobs have pushed beyond the limit', () => {
    const jobs = Array.from({ length: 52 }, (_, n) => ({
      id: 'j',
      kind: 'script' as const,
      name: `${n}`,
      status: 'success' as const,
      allowFailure: false,
    }));
    const wanted = jobStatuses(ran(BRANCH, 'success').event, jobs);
    const missing = missingStatuses(
      wanted,
      [{ context: 'quorate / 51 (push)', state: 'pending', description: '' }],
      ['state'],
    );
    expect(missing).toHaveLength(51);
    expect(missing.at(-1)).toMatchObject({ context: 'quorate / 51 (push)', state: 'success' });
  });

  it.each([
    ['another branch', ran(BRANCH, 'failed'), 'failure'],
    ['an earlier pipeline of the same branch', ran('refs/heads/other', 'failed'), 'success'],
    ['a deleted branch', gone(ran(BRANCH, 'failed')), 'success'],
  ])('of a job that has passed, after it has failed for %s', (_, earlier, state) => {
    const later = ran('refs/heads/other', 'success');
    const ofJob = (facts: EventFacts, name: string, status: 'failed' | 'success') =>
      [facts, jobStatuses(facts.event, [{ id: 'j', kind: 'script', name, status, allowFailure: false }])] as const;
    const statuses = new Map([ofJob(earlier, 'Test', 'failed'), ofJob(later, 'test', 'success')]);
    expect(joinJobStatuses([earlier, later], statuses)).toMatchObject([{ state }]);
  });

  it.each([
    [BRANCH, 'refs/heads/other', 'lint', 'failure'],
    [BRANCH, 'refs/heads/other', 'test', 'success'],
    ['refs/tags/v1', BRANCH, 'lint', 'success'],
    [REQUEST, 'refs/pull/2/head', 'lint', 'success'],
    [REQUEST, 'refs/pull/2/head', 'test', 'success'],
  ])('after a failed test of %s, which is gone, and a pipeline of %s with %s is a %s', (ref, other, name, state) => {
    const all = [gone(ran(ref, 'failed')), ran(other, 'success')] as const;
    const job = { id: 'j', kind: 'script', allowFailure: false } as const;
    const statuses = new Map([
      [all[0], jobStatuses(all[0].event, [{ ...job, name: 'test', status: 'failed' }])],
      [all[1], jobStatuses(all[1].event, [{ ...job, name, status: 'success' }])],
    ]);
    const wanted = [overallStatus(all, LATER)!, ...joinJobStatuses(all, statuses)];
    expect(missingStatuses(wanted, [], ['state'])[0]).toMatchObject({ context: 'quorate', state });
  });

  it('stays a failure after that of a child on a deleted branch, although the same trigger job has passed', () => {
    const all = [gone(ran(BRANCH, 'failed')), ran('refs/heads/other', 'success')] as const;
    const job = { id: 'j', kind: 'trigger', name: 'child', allowFailure: false } as const;
    const statuses = new Map([
      [all[0], jobStatuses(all[0].event, [{ ...job, status: 'failed' }])],
      [all[1], jobStatuses(all[1].event, [{ ...job, status: 'success' }])],
    ]);
    const wanted = [overallStatus(all, LATER)!, ...joinJobStatuses(all, statuses)];
    expect(missingStatuses(wanted, [], ['state'])[0]).toMatchObject({ context: 'quorate', state: 'failure' });
  });

  it('stays a failure while the forge shows a failed job that no known pipeline has', () => {
    const facts = ran(BRANCH, 'success');
    const stateWith = (name: string) => {
      const jobs = jobStatuses(facts.event, [
        { id: 'j', kind: 'script', name, status: 'success', allowFailure: false },
      ]);
      const shown = [{ context: 'quorate / test (push)', state: 'failure', description: '' }];
      return missingStatuses([overallStatus([facts], LATER)!, ...jobs], shown, ['state'])[0];
    };
    expect(stateWith('publish')).toMatchObject({ state: 'failure', description: 'Failed earlier: test (push)' });
    expect(stateWith('test')).toMatchObject({ context: 'quorate', state: 'success' });
  });

  it('leaves no job pending, and leaves the statuses of other systems alone', () => {
    const shown = ['quorate', 'quorate / gone (push)', 'other'].map((context) => ({
      context,
      state: 'pending',
      description: '',
    }));
    const missing = missingStatuses([overallStatus([ran(BRANCH, 'success')], LATER)!], shown, ['state']);
    expect(missing.map(({ context, state }) => `${context}: ${state}`)).toEqual([
      'quorate: success',
      'quorate / gone (push): error',
    ]);
  });
});
