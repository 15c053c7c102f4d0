import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { judgeExit } from '../../../../node/runner/attempts/attempt-end.ts';
import { type ProcessResult, startProcess } from '../../../../node/runner/attempts/job-process.ts';
import { ControlGroup, type GroupHierarchies, killGroup } from '../../../../node/runner/cgroups/control-group.ts';
import { findGroups, GROUP_FILES } from '../../../../node/runner/cgroups/group-files.ts';
import { CGROUP_V2 } from '../../../../node/runner/cgroups/group-version.ts';
import { JobGroups } from '../../../../node/runner/cgroups/job-groups.ts';
import { endLeftGroups, recordGroups } from '../../../../node/runner/cgroups/left-groups.ts';
import { tryGroup, tryLimits } from '../../../../node/runner/cgroups/open-job-groups.ts';
import { prepareUnified } from '../../../../node/runner/cgroups/unified-place.ts';
import type { JobProcessesFactory } from '../../../../node/runner/launch/job-processes.ts';
import type { EnteringRequest, LaunchListener, LaunchRequest } from '../../../../node/runner/launch/launcher.ts';
import { searchProcesses } from '../../../../node/runner/processes/process-search.ts';
import { USUAL_LIMITS, type AttemptLimits } from '../../../../src/jobs/attempt-limits.ts';
import { needs } from '../../../support/needs/needs.ts';
import { runs, silent, tempDataDir, until } from '../support.ts';
import { UnifiedModel } from './unified-model.ts';

const SELF = process.pid;
const NODE = 1_000_001;
const OTHER = 1_000_002;
const ALL = ['memory', 'cpu', 'pids', 'io'];

describe('the place for groups in version 2', () => {
  test('is next to the group that systemd has created for the node in its service', () => {
    const files = new UnifiedModel({ '/a.slice/quorate.service': [], '/a.slice/quorate.service/node': [NODE, SELF] });
    const place = prepareUnified(files, '/a.slice/quorate.service/node', NODE);
    expect(place).toEqual({
      parent: '/a.slice/quorate.service',
      own: '/a.slice/quorate.service/node',
      controllers: ALL,
    });
  });

  test('is the group of a container, whose processes move to a group inside, also after a restart', () => {
    const files = new UnifiedModel({ '/pod': [], '/pod/container': [1, NODE, SELF] });
    const first = prepareUnified(files, '/pod/container', NODE);
    expect(first).toEqual({ parent: '/pod/container', own: '/pod/container/quorate-node', controllers: ALL });
    expect(files.groups.get('/pod/container/quorate-node')?.pids).toEqual([1, NODE, SELF]);
    expect(prepareUnified(files, first.own, NODE)).toEqual(first);
  });

  test('is inside the group of a job that has started the node', () => {
    const files = new UnifiedModel({ '/q.service': [], '/q.service/quorate-1a2b-7': [NODE, SELF] });
    files.write('/q.service/cgroup.subtree_control', '+pids');
    expect(prepareUnified(files, '/q.service/quorate-1a2b-7', NODE).parent).toBe('/q.service/quorate-1a2b-7');
  });

  test('is the root where the node belongs to it', () => {
    expect(prepareUnified(new UnifiedModel({ '/': [1, 2, SELF] }), '/', NODE)).toMatchObject({ parent: '/', own: '/' });
  });

  test.each([
    ['a service whose next start would fail', { '/a.slice/q.service': [NODE, SELF] }, /Delegate=yes and a subgroup/],
    [
      'the session of a user with other programs',
      { '/a.slice/session-1.scope': [NODE, SELF, OTHER] },
      /other programs/,
    ],
  ])('is not %s, which stays as it is', (_, groups, reason) => {
    const files = new UnifiedModel({ '/a.slice': [], ...groups });
    const [own = ''] = Object.keys(groups);
    expect(() => prepareUnified(files, own, NODE)).toThrow(reason);
    expect([...files.groups.keys()]).toEqual(['/a.slice', own]);
  });
});

test('no groups are created in a service while an earlier version of the runner process is still in it', () => {
  const files = new UnifiedModel({ '/q.service': [OTHER], '/q.service/node': [NODE, SELF] });
  expect(() => prepareUnified(files, '/q.service/node', NODE)).toThrow(/earlier version/);
  expect(files.groups.size).toBe(2);
});

test('limits and counters have the formats of version 2', () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const { parent, own } = prepareUnified(files, '/q.service/node', NODE);
  const main = { prefix: `${parent}/job-`, own };
  const controllers = new Map((['memory', 'cpu', 'pids', 'io'] as const).map((controller) => [controller, main]));
  const options = { name: '1', processes: 10, memory: 'atOnce' } as const;
  const group = new ControlGroup(files, { version: CGROUP_V2, main, controllers }, options);
  expect([...group.folders]).toEqual([['/sys/fs/cgroup', '/q.service/job-1']]);
  group.enter();
  expect(files.groups.get('/q.service/job-1')?.pids).toEqual([SELF]);
  group.leave();
  group.spread(1500);
  const limits = { cpuShareMilli: 1500, cpuQuotaMilli: 500, memoryBytes: 1024, processes: 10 };
  expect(group.limit(limits)).toEqual([]);
  expect(Object.fromEntries(files.groups.get('/q.service/job-1')?.written ?? [])).toEqual({
    'cpu.weight': '15',
    'cpu.max': '50000 100000',
    'memory.max': '1024',
    'memory.swap.max': '0',
    'pids.max': '10',
  });
  const written = files.groups.get('/q.service/job-1')?.written;
  written?.set('cpu.stat', 'usage_usec 5000\nuser_usec 3000\nsystem_usec 2000\n');
  written?.set('memory.peak', '2048\n');
  written?.set('memory.events', 'low 0\nhigh 0\nmax 7\noom 1\noom_kill 1\noom_group_kill 0\n');
  written?.set(
    'io.stat',
    '8:0 rbytes=1 wbytes=10 rios=3 wios=4 dbytes=0 dios=0\n8:16 rbytes=2 wbytes=20 rios=0 wios=0\n',
  );
  expect(group.counters()).toEqual({
    cpuUserMs: 3,
    cpuSystemMs: 2,
    memoryPeakBytes: 2048,
    readBytes: 3,
    writtenBytes: 30,
    memoryKills: 1,
    memoryLimitHits: 7,
  });
  expect(group.remove()).toBe(true);
});

test('a delegated group has the controllers, and the other processes of its job are beside it', () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const group = new ControlGroup(files, placeIn(files), { name: '1', processes: null, memory: 'atOnce' });
  const outer = '/q.service/job-1';
  const main = '/q.service/job-1/main';
  const inner = '/q.service/job-1/of-db';
  expect(group.delegate('db')).toEqual({ enter: [`${inner}/cgroup.procs`], leave: `${main}/cgroup.procs` });
  expect(files.read(`${inner}/cgroup.controllers`)).toContain('memory');
  expect([group.unifiedFolder, ...group.procsFiles]).toEqual([main, `${main}/cgroup.procs`]);
  group.enter();
  expect(files.groups.get(main)?.pids).toEqual([SELF]);
  group.leave();
  group.limit({ ...USUAL_LIMITS, memoryBytes: 1024 });
  for (const folder of [outer, main]) expect(files.groups.get(folder)?.written.get('memory.max')).toBe('1024');
  expect(group.remove()).toBe(true);
});

test('a limit that the system refuses does not keep it from setting the others', () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const group = new ControlGroup(files, placeIn(files), { name: '1', processes: null, memory: 'atOnce' });
  const write = files.write.bind(files);
  files.write = (path, text) => {
    if (path.endsWith('cpu.max')) throw Object.assign(new Error('refused'), { code: 'EINVAL' });
    write(path, text);
  };
  const refused = group.limit({ cpuShareMilli: 1000, cpuQuotaMilli: 500, memoryBytes: 1024, processes: 10 });
  expect(refused).toMatchObject([{ name: 'cpu', error: { code: 'EINVAL' } }]);
  expect(tryLimits(files, placeIn(files))).toMatch(/: cpu \(EINVAL\)$/);
  expect(Object.fromEntries(files.groups.get('/q.service/job-1')?.written ?? [])).toEqual({
    'memory.max': '1024',
    'memory.swap.max': '0',
    'pids.max': '10',
  });
});

test('limits without a controller are reported by the trial, and by each attempt that has one', () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const whole = placeIn(files);
  const place = { ...whole, controllers: new Map([...whole.controllers].filter(([name]) => name !== 'memory')) };
  expect(tryLimits(files, whole)).toBeNull();
  expect(tryLimits(files, place)).toEqual(expect.stringMatching(/: memory \(no/));
  const launcher = { adoptsOrphans: true, leftBehind: () => 'nothing' as const };
  function reasonWith(factory: JobProcessesFactory, limits: Partial<AttemptLimits>): string | null {
    const processes = factory.create({ limits: { ...USUAL_LIMITS, ...limits } }, { root: '/attempt' });
    processes.start(() => undefined);
    return judgeExit({ exitCode: 0, signal: null, usage: null }, null, processes.close()).reason;
  }
  const groups = new JobGroups({ logger: silent, launcher, files }, place);
  const none = searchProcesses({ launcher });
  const limits = { memoryBytes: 2 ** 25, processes: 10 };
  expect(reasonWith(groups, { processes: 10 })).toBeNull();
  expect(reasonWith(none, {})).toBeNull();
  expect(reasonWith(groups, limits)).toBe('its machine could not enforce its limits: memory');
  expect(reasonWith(none, limits)).toBe('its machine could not enforce its limits: memory, processes');
  const stopped = { outcome: 'lost', reason: 'stopped' } as const;
  const report = { used: null, outOfMemory: null, unenforced: ['memory'] } as const;
  expect(judgeExit({ exitCode: 0, signal: null, usage: null }, stopped, report).reason).toBe('stopped');
});

test('groups that a job removes while they are read have no processes', () => {
  const files = new UnifiedModel({ '/q': [], '/q/node': [SELF], '/q/job-1': [], '/q/job-1/left': [OTHER] });
  const childrenOf = files.childrenOf.bind(files);
  files.childrenOf = (folder) => {
    if (folder === '/q/job-1/left') throw Object.assign(new Error('gone'), { code: 'ENODEV' });
    return folder === '/q/job-1' ? [...childrenOf(folder), '/q/job-1/removed'] : childrenOf(folder);
  };
  expect(killGroup(files, '/q/job-1')).toEqual([OTHER]);
});

test('a job that divides its group keeps no later job from starting', () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const groups = new JobGroups({ logger: silent, launcher: { leftBehind: () => 'nothing' }, files }, placeIn(files));
  const startIn = (divide: 'atOnce' | 'afterItsEnd' | 'never') => {
    const job = groups.create({});
    let group = '';
    try {
      job.start(
        () => (group = [...files.groups.keys()].find((name) => files.groups.get(name)?.pids[0] === SELF) ?? ''),
      );
      if (divide === 'atOnce') files.write(`${group}/cgroup.subtree_control`, '+pids');
    } finally {
      job.close();
    }
    if (divide === 'afterItsEnd') files.write(`${group}/cgroup.subtree_control`, '+pids');
    return group;
  };
  expect(startIn('atOnce')).toBe('/q.service/job-1');
  expect(startIn('never')).toBe('/q.service/job-2');
  expect(startIn('afterItsEnd')).toBe('/q.service/job-2');
  expect(() => startIn('never')).toThrow('EBUSY');
  expect(startIn('never')).toBe('/q.service/job-3');
});

test('this process stays where it is if the system can create processes in a group', () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const used: string[] = [];
  const inGroup = <Result>(folder: string, launch: () => Result): Result => {
    used.push(folder);
    return launch();
  };
  const groups = new JobGroups(
    { logger: silent, launcher: { inGroup, leftBehind: () => 'nothing' }, files },
    placeIn(files),
  );
  const during = groups.create({}).start(() => [...(files.groups.get('/q.service/node')?.pids ?? [])]);
  expect(during).toEqual([NODE, SELF]);
  expect(used).toEqual(['/q.service/job-1']);
});

test.each([
  ['ENOTDIR', 'created in their groups'],
  ['ENOTSUP', 'started by entering their groups, because the system cannot create them there'],
  ['EINVAL', 'started by entering their groups, because the system is too old'],
])('after %s for a program that does not exist, processes are %s', (code) => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const launcher = {
    inGroup: <Result>(_folder: string, launch: () => Result): Result => launch(),
    launch(_request: LaunchRequest, listener: LaunchListener) {
      listener.failed(code);
      return null;
    },
    leftBehind: () => 'nothing' as const,
  };
  const tried = tryGroup({ files, launcher }, placeIn(files));
  expect(tried.inGroup !== undefined).toBe(code === 'ENOTDIR');
  expect([...files.groups.keys()]).toEqual(['/q.service', '/q.service/node']);
});

test('groups are removed before the runner process exits, once their processes have ended', async () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const groups = new JobGroups({ logger: silent, launcher: { leftBehind: () => 'maybe' }, files }, placeIn(files));
  const job = groups.create({});
  job.start(() => files.groups.get('/q.service/job-1')?.pids.push(OTHER));
  let attempts = 0;
  const remove = files.remove.bind(files);
  files.remove = (folder) => {
    attempts += 1;
    if (attempts < 4) throw Object.assign(new Error('busy'), { code: 'EBUSY' });
    remove(folder);
  };
  job.close();
  await groups.close();
  expect([...files.groups.keys()]).toEqual(['/q.service', '/q.service/node']);
});

describe('while this process cannot leave the group of a job', () => {
  function setUp() {
    const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
    const groups = new JobGroups({ logger: silent, launcher: { leftBehind: () => 'maybe' }, files }, placeIn(files));
    const write = files.write.bind(files);
    files.write = (path, text) => {
      if (path === '/q.service/node/cgroup.procs') throw Object.assign(new Error('no memory'), { code: 'ENOMEM' });
      write(path, text);
    };
    const job = groups.create({ limits: { ...USUAL_LIMITS, memoryBytes: 1024 } });
    job.start(() => {});
    const group = files.groups.get('/q.service/job-1');
    expect(group?.pids).toEqual([SELF]);
    return { files, groups, job, group, leave: () => (files.write = write) };
  }

  test('it is neither limited nor signalled with the job', async () => {
    const { job, group, leave } = setUp();
    expect(group?.written.has('memory.max')).toBe(false);
    let signals = 0;
    const count = () => void (signals += 1);
    process.on('SIGCONT', count);
    onTestFinished(() => void process.off('SIGCONT', count));
    job.signal(OTHER, 'SIGCONT');
    expect(job.hasSurvivors(OTHER)).toBe(false);
    leave();
    await until(() => group?.written.get('memory.max') === '1024');
    expect(group?.pids).toEqual([]);
    expect(signals).toBe(0);
    job.close();
  });

  test('the group of an ended job is kept until it has left', () => {
    const { files, groups, job, leave } = setUp();
    job.close();
    groups.check();
    expect(files.groups.has('/q.service/job-1')).toBe(true);
    leave();
    groups.check();
    expect(files.groups.has('/q.service/job-1')).toBe(false);
    expect(files.groups.get('/q.service/node')?.pids).toContain(SELF);
  });
});

test.each([
  ['usual', USUAL_LIMITS],
  ['own', { ...USUAL_LIMITS, memoryBytes: 1024 }],
])('a job with %s limits whose program cannot be started leaves no groups', (_, limits) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const files = new UnifiedModel({ '/pids': [SELF], '/cpu': [] });
  const main = { prefix: '/pids/job-', own: '/pids' };
  const controllers = new Map([['cpu', { prefix: '/cpu/job-', own: '/cpu' }] as const]);
  const place = { version: CGROUP_V2, main, controllers };
  const groups = new JobGroups({ logger: silent, launcher: { leftBehind: () => 'nothing' }, files }, place);
  const job = groups.create({ limits });
  job.start(() => job.close());
  vi.runAllTimers();
  groups.check();
  expect(files.groups.has('/cpu/job-1')).toBe(false);
  expect(files.groups.get('/pids')?.pids).toEqual([SELF]);
});

test('a job does not report what earlier ones in its group have used', () => {
  const files = new UnifiedModel({ '/q.service': [], '/q.service/node': [NODE, SELF] });
  const groups = new JobGroups({ logger: silent, launcher: { leftBehind: () => 'nothing' }, files }, placeIn(files));
  const run = (total: { readonly userMs: number; readonly kills: number }) => {
    const job = groups.create({});
    job.start(() => {});
    const { written } = files.groups.get('/q.service/job-1') ?? {};
    written?.set('cpu.stat', `user_usec ${total.userMs * 1000}\nsystem_usec 0\n`);
    written?.set('memory.events', `oom_kill ${total.kills}\n`);
    return job.close();
  };
  expect(run({ userMs: 50, kills: 1 })).toMatchObject({ used: { cpuUserMs: 50 }, outOfMemory: { limitBytes: null } });
  expect(run({ userMs: 52, kills: 1 })).toMatchObject({ used: { cpuUserMs: 2 }, outOfMemory: null });
});

test('groups that could not be removed are recorded for the next runner process', () => {
  const folder = tempDataDir();
  const prefix = (digit: string) => join(folder, `quorate-1-2-${digit.repeat(8)}-`);
  mkdirSync(`${prefix('a')}1`);
  recordGroups(folder, [prefix('a'), prefix('b')]);
  recordGroups(folder, [prefix('c')]);
  expect(readFileSync(join(folder, 'groups'), 'utf8').split('\n')).toEqual([prefix('c'), prefix('a')]);
});

test('a damaged list of groups does not affect other groups', () => {
  const folder = tempDataDir();
  const groups = ['quorate-1-2-0123abcd-1', 'quorate-node', 'system.slice'].map((name) => join(folder, name));
  for (const group of groups) mkdirSync(group);
  writeFileSync(
    join(folder, 'groups'),
    [`${folder}/quorate-1-2-0123abcd-`, `${folder}/quorate-`, `${folder}/`].join('\n'),
  );
  expect(endLeftGroups(folder)).toBe(0);
  expect(groups.map((group) => existsSync(group))).toEqual([false, true, true]);
});

test('a failure to enter its group is not attributed to the command of a job', () => {
  const results: ProcessResult[] = [];
  const processes = {
    start: () => {
      throw Object.assign(new Error('not permitted'), { code: 'EACCES' });
    },
    groups: new Map<string, string>(),
    join: (request: EnteringRequest) => request,
    signal() {},
    hasSurvivors: () => false,
    close: () => ({ used: null, outOfMemory: null }),
  };
  const parts = { launcher: { launch: () => 1 }, output: { drain: () => 'closed' as const }, processes, onExit() {} };
  const request = { executable: '/a', argv: ['a'], env: {}, cwd: '/', stdin: '', stdout: '', stderr: '' };
  startProcess(parts, request, { timeoutMs: null, graceMs: 1, openOutputMs: 1 }, (result) => results.push(result));
  expect(results).toEqual([{ kind: 'unable', code: 'EACCES' }]);
});

const { unified } = findGroups('self');

test('all processes of a group are killed at once, also those that fork', needs('unifiedGroups'), async () => {
  const main = { prefix: `${unified}/quorate-test-${SELF}-`, own: unified ?? '' };
  const place = { version: CGROUP_V2, main, controllers: new Map() };
  const group = new ControlGroup(GROUP_FILES, place, { name: '1', processes: 10, memory: 'later' });
  onTestFinished(() => {
    if (!group.remove()) rmdirSync(`${main.prefix}1`);
  });
  group.enter();
  const forking = 'while :; do setsid -f sleep 0.2; sleep 0.01; done';
  const child = spawn('sh', ['-c', forking], { stdio: 'ignore' });
  group.leave();
  await until(() => group.pids().length > 3);
  expect(group.pids()).toContain(child.pid);
  group.kill();
  await until(() => group.pids().length === 0);
  expect(runs(child.pid ?? 0)).toBe(false);
});

/** In the service of `/q.service/node`. */
function placeIn(files: UnifiedModel): GroupHierarchies {
  const { parent, own, controllers } = prepareUnified(files, '/q.service/node', NODE);
  const main = { prefix: `${parent}/job-`, own };
  return { version: CGROUP_V2, main, controllers: new Map(controllers.map((name) => [name, main])) };
}
