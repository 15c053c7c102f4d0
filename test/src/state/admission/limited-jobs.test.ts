import { expect, it } from 'vitest';
import { type JobLimits, PROJECT_SCOPES } from '../../../../src/access/grants.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import type { ScheduleSettings } from '../../../../src/schedules/schedule.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import {
  bearer,
  cancel,
  createGroup,
  createSchedule,
  createToken,
  groupId,
  jobId,
  submit,
  TestReplica,
} from '../../builders.ts';

const TEAM = { pools: ['a'], secrets: ['CI_*'] };
const LIMITS_OF: Readonly<Record<string, JobLimits>> = {
  team: TEAM,
  wider: { isolation: ['process', 'sandbox', 'image'], priority: 90 },
  narrower: { ...TEAM, queues: ['default'] },
  other: { pools: ['b'] },
};
const spec = { command: ['true'], project: 'a' };
const NAME = { name: 's', project: 'a' };
const RAISE: Command = { kind: 'raiseLevel', level: 3 };
const REVOKE: Command = { kind: 'revokeToken', id: 'team' as TokenId };
const CONFINED = { limits: TEAM, spec: { isolation: 'sandbox', constraints: ['pool == a'] } };

/** A cluster with a schedule that the token `team` has created. */
function withSchedule(level: number): TestReplica {
  const replica = new TestReplica();
  const tokens = Object.entries(LIMITS_OF).map(([name, limits]) => ({
    ...createToken(name, []),
    grants: [{ projects: ['a'], scopes: PROJECT_SCOPES, ...limits }],
  }));
  replica.system(
    { kind: 'createCluster', clusterId: 'cluster', auth: 'required' },
    { kind: 'raiseLevel', level },
    createToken('admin', ['admin']),
    ...tokens,
  );
  replica.propose(bearer('team'), [createSchedule('s', { spec, overlap: 'allowAll' })]);
  return replica;
}

function set(replica: TestReplica, token: string, change: Partial<ScheduleSettings>) {
  const [result] = replica.propose(bearer(token), [{ kind: 'setSchedule', ...NAME, change }]);
  return result?.ok === true ? replica.state.schedules.find(NAME)?.owner.token : result;
}

function trigger(replica: TestReplica, token: string) {
  replica.propose(bearer(token), [{ kind: 'triggerSchedule', ...NAME, job: jobId(1) }]);
  return replica.job(1);
}

it('a schedule keeps a valid owner when others pause it, resume it or change its times', () => {
  const replica = withSchedule(3);
  const changes = [{ mode: 'paused' }, { mode: 'active' }, { cron: '@daily' }] as const;
  expect(changes.map((change) => set(replica, 'admin', change))).toEqual(['team', 'team', 'team']);
  expect(set(replica, 'admin', {})).toBe('admin');
  expect(trigger(replica, 'admin')).toMatchObject(CONFINED);
});

it.each([2, 3])('a schedule of level %i keeps its limits in a takeover', (level) => {
  const replica = withSchedule(level);
  replica.system(RAISE);
  replica.propose(bearer('admin'), [REVOKE]);
  replica.reload();
  expect(set(replica, 'other', { mode: 'active' })).toMatchObject({ code: 'forbidden' });
  expect(set(replica, 'admin', { mode: 'active' })).toBe('admin');
  expect(trigger(replica, 'admin')).toMatchObject(CONFINED);
});

it('a schedule whose token was revoked before level 3 runs in a sandbox', () => {
  const replica = withSchedule(2);
  replica.propose(bearer('admin'), [REVOKE]);
  replica.system(RAISE);
  expect(trigger(replica, 'admin').spec.isolation).toBe('sandbox');
});

it('a caller that replaces the job of a schedule gives it its own rights', () => {
  const replica = withSchedule(3);
  expect(set(replica, 'admin', { spec })).toBe('admin');
  const job = trigger(replica, 'admin');
  expect(job.limits).toBeUndefined();
  expect(job.spec.isolation).toBeUndefined();
});

it.each([
  ['admin', TEAM],
  ['wider', TEAM],
  ['narrower', LIMITS_OF['narrower']],
])('the narrower limits apply when %s triggers or retries the job of a team', (token, limits) => {
  const replica = withSchedule(3);
  replica.propose(bearer('team'), [submit(2, { spec }), cancel(2)]);
  const retry: Command = { kind: 'retry', job: jobId(2), record: replica.job(2) as never, outcomes: [] };
  expect(replica.propose(bearer('other'), [retry])).toMatchObject([{ code: 'forbidden' }]);
  expect(replica.propose(bearer(token), [retry])).toMatchObject([{ ok: true }]);
  for (const job of [trigger(replica, token), replica.job(2)]) {
    expect(job.limits).toEqual(limits);
    expect(job.spec).toMatchObject(CONFINED.spec);
  }
});

it('a job that continues the pipeline of a team stays within the limits of that team', () => {
  const replica = withSchedule(3);
  replica.propose(bearer('team'), [createGroup(1, { project: 'a' })]);
  const next = (n: number, more = {}) =>
    ({
      ...submit(n, { spec: { ...spec, group: groupId(1), ...more } }),
      idempotency: { key: `job-${n}`, bodyHash: 'f' },
      keyScope: 'group',
    }) as Command;
  const results = replica.propose(bearer('admin'), [next(1), next(2, { isolation: 'process' })]);
  expect(results).toMatchObject([{ ok: true }, { code: 'forbidden', field: 'isolation' }]);
  expect(replica.job(1)).toMatchObject(CONFINED);
});

it('at level 2, the caller that changes a schedule owns it and no limits are stored', () => {
  const replica = withSchedule(2);
  replica.propose(bearer('admin'), [{ kind: 'setSchedule', name: 's', change: { mode: 'paused' } }]);
  expect(replica.schedule('s').owner.token).toBe('admin');
  expect(replica.schedule('s')).not.toHaveProperty('limits');
});
