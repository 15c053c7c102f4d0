import { describe, expect, it } from 'vitest';
import { resultKey } from '../../../../../layers/bazel/grpc/remote-execution/action-cache/result-cache.ts';
import { BazelTables } from '../../../../../layers/bazel/state/tables.ts';
import { CronLines } from '../../../../../node/server/leader/cron-line.ts';
import { ScheduleService } from '../../../../../node/server/service/jobs/schedule-service.ts';
import { type Grant, PROJECT_SCOPES, ROLES } from '../../../../../src/access/grants.ts';
import { secretKey } from '../../../../../src/access/secret.ts';
import type { Page } from '../../../../../src/api/fields/fields.ts';
import type { ScheduleView } from '../../../../../src/api/views/schedule-view.ts';
import type { Digest } from '../../../../../src/content/cas/digest.ts';
import { nameKey } from '../../../../../src/content/content-name.ts';
import type { ScheduleSettings } from '../../../../../src/schedules/schedule.ts';
import type { Command } from '../../../../../src/state/proposal.ts';
import {
  bearer,
  cancel,
  changeNames,
  createGroup,
  createSchedule,
  createToken,
  groupId,
  jobId,
  LOCAL,
  noteInvocation,
  START,
  submit,
  TestReplica,
} from '../../../../src/builders.ts';
import { testMember } from '../../../../support/test-member.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';
import { NO_SELECTION } from '../../../../support/no-selection.ts';

const GRANTS: Readonly<Record<string, readonly Grant[]>> = {
  a: [{ projects: ['a'], scopes: PROJECT_SCOPES }],
  b: [{ projects: ['b'], scopes: PROJECT_SCOPES }],
  c: [{ projects: ['c'], scopes: PROJECT_SCOPES }],
  both: [{ projects: ['a', 'b'], scopes: PROJECT_SCOPES }],
  tree: [{ projects: ['c', 'c/*'], scopes: PROJECT_SCOPES }],
  writesB: [
    { projects: ['a'], scopes: ROLES.reader },
    { projects: ['b'], scopes: ROLES.submitter },
  ],
};

/** All tokens have the same name. */
function withTeams(level: number): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level });
  const tokens = Object.entries(GRANTS).map(([id, grants]) => ({ ...createToken(id, []), name: 'ci', grants }));
  replica.local(...(tokens as Command[]), createToken('admin', ['admin']));
  return replica;
}

function scheduleIn(project: string, name: string, some: Partial<ScheduleSettings> = {}): Command {
  return createSchedule(name, { spec: { command: ['true'], project }, ...some });
}

function trigger(project: string, name: string, n: number): Command {
  return { kind: 'triggerSchedule', name, project, job: jobId(n) };
}

/** One use of a name. `n` distinguishes it from other uses. */
interface Named {
  readonly project: string;
  readonly name: string;
  readonly n: number;
}

interface Kind {
  readonly create: (named: Named) => readonly Command[];
  /** What the name stands for in the project. */
  readonly read: (replica: TestReplica, named: Named) => unknown;
}

const ofJob = (more: (named: Named) => object, spec: (named: Named) => object = () => ({})): Kind => ({
  create: (named) => [{ ...submit(named.n, { spec: { project: named.project, ...spec(named) } }), ...more(named) }],
  read: ({ state }, { project }) => {
    const job = state.jobs.values().find(({ plan }) => plan.project === project);
    return job?.state === 'queued' ? [job.id, job.shared?.holders] : undefined;
  },
});
const ofContent = (space: string): Kind => ({
  create: ({ project, name, n }) => [changeNames([space, project, name], { bytes: n })],
  read: ({ state }, { project, name }) => state.names.get(nameKey({ space, project, name }))?.bytes,
});
const keyed = ({ name, n }: Named) => ({ idempotency: { key: name, bodyHash: `hash-${n}` } });
const digestOf = (name: string) => ({ function: 'sha256', hash: name.padEnd(64, '0'), size: 1 }) as Digest;

/**
 * Everything whose name or key a team chooses. Ids of jobs, groups and uploads are chosen by the cluster. Settings of
 * queues, runners, GitLab connections and identity providers need a scope in the whole cluster.
 */
const KINDS: Readonly<Record<string, Kind>> = {
  schedule: {
    create: ({ project, name, n }) => [scheduleIn(project, name, { catchUpMs: n })],
    read: ({ state }, named) => state.schedules.find(named)?.catchUpMs,
  },
  build: {
    create: ({ project, name, n }) => [{ ...noteInvocation(name, 0, n), project } as Command],
    read: ({ state }, named) => state.of(BazelTables).invocations.find(named)?.events.last,
  },
  secret: {
    create: ({ project, name, n }) => [{ kind: 'setSecret', project, name, sealed: `sealed-${n}` }],
    read: ({ state }, named) => state.secrets.get(secretKey(named))?.sealed,
  },
  cache: ofContent('cache'),
  'tag of an image': ofContent('image'),
  'history of a test suite': ofContent('test-history'),
  'record of a pipeline': ofContent('pipeline'),
  'name for content': ofContent('files'),
  'name and idempotency key of a group': {
    create: (named) => [{ ...createGroup(named.n, named), ...keyed(named) }],
    read: ({ state }, { n }) => state.groups.get(groupId(n))?.project,
  },
  'key within a group': {
    ...ofJob(keyed),
    create: (named) => [
      createGroup(named.n, named),
      {
        ...submit(named.n, { spec: { project: named.project, group: groupId(named.n) } }),
        ...keyed(named),
        keyScope: 'group',
      } as Command,
    ],
  },
  'idempotency key of a job': ofJob(keyed),
  'idempotency key of a batch': ofJob(({ name, n }) => ({ batch: { key: name, line: 1, base: jobId(n) } })),
  'Bazel action': ofJob(({ project, name }) => ({
    shareKey: resultKey({ instance: project, section: 'protected' }, digestOf(name)),
  })),
  'resource group': ofJob(
    () => ({}),
    ({ name }) => ({ resourceGroup: name }),
  ),
  queue: ofJob(
    () => ({}),
    ({ name }) => ({ queue: name }),
  ),
};

describe.each([2, 3])('a name that one project has used at level %i', (level) => {
  it.each(Object.entries(KINDS))('is free for another: %s', (_, { create, read }) => {
    const first = { project: 'a', name: 'abc', n: 1 };
    const second = { project: 'b', name: 'abc', n: 2 };
    const alone = withTeams(3);
    const unused = alone.propose(bearer('b'), create(second));
    const replica = withTeams(level);
    replica.propose(bearer('a'), create(first));
    const before = read(replica, first);
    expect([before, read(alone, second)]).not.toContain(undefined);

    replica.system({ kind: 'raiseLevel', level: 3 });
    expect(replica.propose(bearer('b'), create(second))).toEqual(unused);
    expect(read(replica, first)).toEqual(before);
    expect(read(replica, second)).toEqual(read(alone, second));
    replica.reload();
    expect(read(replica, first)).toEqual(before);
    expect(read(replica, second)).toEqual(read(alone, second));
  });
});

describe('schedules of the same name', () => {
  it.each(['skip', 'bufferOne', 'cancelOther'] as const)('ignore the jobs of each other with overlap %s', (overlap) => {
    const replica = withTeams(3);
    replica.local(scheduleIn('a', 's', { overlap }), scheduleIn('b', 's', { overlap }));
    replica.local(trigger('a', 's', 1), trigger('b', 's', 2));
    expect(replica.job(1).state).toBe('queued');
    expect(replica.job(2).state).toBe('queued');
    replica.local(trigger('b', 's', 3));
    expect(replica.job(1).state).toBe('queued');
    replica.local(cancel(2));
    expect(replica.state.jobs.has(jobId(3))).toBe(overlap !== 'skip');
  });

  it('cannot exist at level 2', () => {
    const replica = withTeams(2);
    const results = replica.local(scheduleIn('a', 's'), scheduleIn('b', 's'), trigger('a', 's', 1));
    expect(results).toMatchObject([{ ok: true }, { code: 'conflict' }, { code: 'needsUpgrade' }]);
  });

  it('keep a firing that was buffered at level 2, before the schedule moved to its project', () => {
    const replica = withTeams(2);
    const fire = (n: number): Command => ({ kind: 'triggerSchedule', name: 's', job: jobId(n) });
    const move: Command = { kind: 'setSchedule', name: 's', change: { spec: { command: ['true'], project: 'b' } } };
    replica.local(scheduleIn('a', 's', { overlap: 'bufferOne' }), fire(1), move, fire(2));
    replica.system({ kind: 'raiseLevel', level: 3 });
    replica.local(scheduleIn('a', 's'), cancel(1));
    expect(replica.job(2).plan.project).toBe('b');
  });
});

describe('a request that names a schedule or a build', () => {
  /** The project `a` has used the name `x` since level 2. */
  async function setUp(level = 3) {
    const replica = withTeams(2);
    const use = (project: string) => [scheduleIn(project, 'x'), { ...noteInvocation('x', 0, 1), project } as Command];
    replica.local(...use('a'));
    replica.system({ kind: 'raiseLevel', level });
    const schedules = new ScheduleService(
      testMember({
        replica: {
          state: replica.state,
          propose: async (principal, commands) => replica.propose(principal, commands),
          barrier: async () => 0 as never,
        },
        now: () => START,
      }),
      { lines: new CronLines(), content: NO_SELECTION, room: { expectRoom() {} } },
    );
    const core = Object.assign(new FakeCore(), { replica, schedules });
    for (const [id, grants] of Object.entries(GRANTS)) {
      core.tokensByText.set(id, { principal: bearer(id), scopes: [], grants });
    }
    core.tokensByText.set('admin', { principal: bearer('admin', 'token:admin'), scopes: ['admin'] });
    const served = await serve(core);
    const ask = (token: string, method: string, path: string, json?: unknown) =>
      served.ask(method, `/v1/${path}`, { headers: { authorization: `Bearer ${token}` }, json });
    return { replica, ask, useInB: () => replica.local(...use('b')) };
  }

  it.each(['schedules/x', 'invocations/x'])('finds the only one that the caller may read: %s', async (path) => {
    const { ask, useInB } = await setUp();
    const found = async (token: string, query = '') => {
      const { project, code } = (await ask(token, 'GET', path + query)).json<{ project?: string; code?: string }>();
      return project ?? code;
    };
    const unknown = (await ask('b', 'GET', path.replace('x', 'y'))).problem().code;
    const all = () => Promise.all(['a', 'b', 'c', 'both', 'admin'].map((token) => found(token)));
    expect(await all()).toEqual(['a', unknown, unknown, 'a', 'a']);
    useInB();
    expect(await all()).toEqual(['a', 'b', unknown, 'conflict', 'conflict']);
    expect((await ask('both', 'GET', path)).problem()).toMatchObject({
      detail: 'x exists in the projects a, b: specify the project',
    });
    expect(await found('admin', '?project=b')).toBe('b');
    expect(await found('admin', '?project=c')).toBe(unknown);
    expect(await found('b', '?project=a')).toBe(unknown);
  });

  it.each([2, 3])('changes, triggers and deletes a schedule of level 2 at level %i', async (level) => {
    const { ask, replica } = await setUp(level);
    expect((await ask('a', 'PUT', 'schedules/x', { cron: '@daily' })).status).toBe(200);
    expect((await ask('admin', 'POST', 'schedules/x/trigger?project=a')).json()).toMatchObject({ outcome: 'fired' });
    expect((await ask('a', 'GET', 'schedules/x')).json()).toMatchObject({ cron: '@daily', unfinished: 1 });
    expect((await ask('writesB', 'DELETE', 'schedules/x')).status).toBe(403);
    expect((await ask('a', 'DELETE', 'schedules/x')).status).toBe(204);
    expect(replica.state.schedules.size).toBe(0);
  });

  it.each([
    { first: ['local', 'default'], later: ['b', 'b'], found: 'default' },
    { first: ['admin', 'ops'], later: ['b', 'b'], found: 'ops' },
    { first: ['b', 'b'], later: ['admin', 'default'], found: 'conflict' },
    { first: ['admin', 'ops'], later: ['admin', 'b'], found: 'conflict' },
  ] as const)('gives an administrator $found if $first used a name before $later', async ({ first, later, found }) => {
    const { ask, replica } = await setUp();
    for (const [by, project] of [first, later]) {
      replica.at += 1;
      replica.propose(by === 'local' ? LOCAL : bearer(by), [scheduleIn(project, 'nightly')]);
    }
    const { project, code } = (await ask('admin', 'GET', 'schedules/nightly')).json<Record<string, string>>();
    expect(project ?? code).toBe(found);
  });

  it('changes only the schedule that is meant', async () => {
    const { ask, replica, useInB } = await setUp();
    useInB();
    const commands = () => replica.state.schedules.named('x').map(({ spec }) => `${spec.project} ${spec.command[0]}`);
    const put = async (query: string, spec: object) =>
      (await ask('admin', 'PUT', `schedules/x${query}`, { spec })).status;
    expect((await ask('admin', 'DELETE', 'schedules/x')).status).toBe(409);
    expect(await put('?project=b', { command: ['new'] })).toBe(200);
    expect(await put('?project=a', { command: ['moved'], project: 'b' })).toBe(409);
    expect(commands()).toEqual(['a true', 'b new']);
    expect(await put('?project=a', { command: ['moved'], project: 'c' })).toBe(200);
    expect((await ask('writesB', 'DELETE', 'schedules/x')).status).toBe(204);
    expect(commands()).toEqual(['c moved']);
  });

  it('leaves a schedule in its project if a team sets a spec without one', async () => {
    const { ask, replica } = await setUp();
    replica.local(scheduleIn('c/web', 'x'));
    expect((await ask('tree', 'PUT', 'schedules/x', { spec: { command: ['new'] } })).json()).toMatchObject({
      project: 'c/web',
    });
  });

  it('gets a location that is unambiguous for the caller', async () => {
    const { ask } = await setUp();
    const create = async (token: string, project: string) =>
      (await ask(token, 'POST', 'schedules', { name: 'x', cron: '@daily', spec: { command: ['true'], project } }))
        .headers.location;
    expect(await create('c', 'c')).toBe('/v1/schedules/x');
    expect(await create('both', 'b')).toBe('/v1/schedules/x?project=b');
  });

  it.each(['schedules', 'invocations'])('lists the %s of all projects, page by page', async (path) => {
    const { ask, useInB } = await setUp();
    useInB();
    const list = async (query: string) => (await ask('admin', 'GET', `${path}?${query}`)).json<Page<ScheduleView>>();
    const first = await list('limit=1');
    const second = await list(`limit=1&cursor=${encodeURIComponent(first.nextCursor ?? '')}`);
    expect([...first.items, ...second.items].map(({ project }) => project).toSorted()).toEqual(['a', 'b']);
    expect(second.nextCursor).toBe(null);
    expect((await list('project=b')).items).toMatchObject([{ project: 'b' }]);
  });
});
