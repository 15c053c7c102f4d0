import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { CGROUP_V2 } from '../../../../node/runner/cgroups/group-version.ts';
import { JobGroups } from '../../../../node/runner/cgroups/job-groups.ts';
import { scopeRequest } from '../../../../node/runner/cgroups/own-scope.ts';
import { prepareUnified } from '../../../../node/runner/cgroups/unified-place.ts';
import { type AttemptLimits, USUAL_LIMITS } from '../../../../src/jobs/attempt-limits.ts';
import { silent as logger } from '../support.ts';
import { UnifiedModel } from './unified-model.ts';

const SERVICE = '/q.service';
const NODE = 1_000_001;
const CHILD = 1_000_002;
const NEXT_NODE = 1_000_003;
const LIMITED = { ...USUAL_LIMITS, memoryBytes: 1024 };

describe('a service whose unit has created the subgroup', () => {
  function setUp() {
    const files = new UnifiedModel({ [SERVICE]: [NODE, CHILD, process.pid] });
    files.create(`${SERVICE}/quorate-node`);
    const { parent, own, controllers } = prepareUnified(files, SERVICE, NODE);
    const main = { prefix: `${parent}/job-`, own };
    const place = { version: CGROUP_V2, main, controllers: new Map(controllers.map((one) => [one, main])) };
    const groups = new JobGroups({ logger, files, launcher: { leftBehind: () => 'nothing' } }, place);
    const start = (limits: AttemptLimits) => {
      const processes = groups.create({ limits });
      processes.start(() => {});
      return processes;
    };
    return { files, groups, start };
  }

  test('enforces limits, whatever else the node has started', () => {
    const { files, groups, start } = setUp();
    const job = start(LIMITED);
    groups.nodeConnected();
    expect(files.read(`${SERVICE}/job-1/memory.max`)).toBe('1024');
    expect(job.close().unenforced).toEqual([]);
  });

  test('sets the limits again after a restart, and reports the gap', () => {
    const { files, groups, start } = setUp();
    const surviving = start(LIMITED);
    const ending = start(LIMITED);
    files.restartService(SERVICE, NEXT_NODE);
    expect(ending.close().unenforced).toEqual(['memory']);
    groups.nodeConnected();
    expect(files.read(`${SERVICE}/job-1/memory.max`)).toBe('1024');
    expect(surviving.close().unenforced).toEqual(['memory']);
    expect(start(LIMITED).close().unenforced).toEqual([]);
  });

  test.each([
    ['kills a job with too much memory', { memoryBytes: 4096 }, 8, ''],
    ['counts shared pages once', { memoryBytes: 4096 }, 4, `${CHILD}\n`],
    ['kills a job with too many threads', { processes: 2 }, 4, ''],
  ])('%s while the node is stopped', (_, limits, ownKib, left) => {
    const { files, groups, start } = setUp();
    start({ ...USUAL_LIMITS, ...limits });
    const procs = `${SERVICE}/job-1/cgroup.procs`;
    files.write(procs, String(CHILD));
    files.proc.set(`/proc/${CHILD}/status`, 'RssAnon:\t8 kB\nRssFile:\t900 kB\nThreads:\t3\n');
    files.proc.set(`/proc/${CHILD}/smaps_rollup`, `Pss_Anon: ${ownKib} kB\nPss_File: 900 kB\n`);
    groups.check();
    expect(files.read(procs)).toBe(`${CHILD}\n`);
    files.restartService(SERVICE, NEXT_NODE);
    groups.check();
    expect(files.read(procs)).toBe(left);
  });

  test('does not use a free group that systemd has removed', () => {
    const { files, start } = setUp();
    start(USUAL_LIMITS).close();
    files.remove(`${SERVICE}/job-1`);
    const next = start(USUAL_LIMITS);
    expect([...next.groups.values()]).toEqual([`${SERVICE}/job-2`]);
    next.close();
  });
});

describe('a scope', () => {
  const USER = '/sys/fs/cgroup/user.slice/user-1000.slice';
  function request(group: string, uid = 1000, memory = 'max') {
    const files = new UnifiedModel({ [group]: [7] });
    files.write(`${group}/memory.max`, memory);
    return scopeRequest(files, { group, uid, pid: 7 })?.join(' ') ?? null;
  }

  test('is requested in a login or a terminal window, and stays in the slice of the user', () => {
    expect(request(`${USER}/user@1000.service/app.slice/vte-1.scope`)).toMatch(/^--user .* au 1 7 Delegate b true/);
    expect(request(`${USER}/session-3.scope`, 0)).toMatch(/^--system .* Slice s user-1000.slice 0$/);
  });

  test('is not a way out of a group that was chosen or limited', () => {
    expect(request(`${USER}/session-3.scope`, 1000, '4096')).toBeNull();
    expect(request(`${USER}/user@1000.service/app.slice/run-r12.scope`)).toBeNull();
    expect(request(`${USER}/user@1000.service/app.slice/q.service`)).toBeNull();
    expect(request('/sys/fs/cgroup/system.slice/docker-12.scope', 0)).toBeNull();
  });
});

test.each(['quorate', 'quorate-worker'])('the unit %s has no restriction that prevents sandboxes', (name) => {
  const unit = readFileSync(join(import.meta.dirname, `../../../../deploy/systemd/${name}.service`), 'utf8');
  expect(unit).not.toMatch(
    /^(Restrict(SUIDSGID|Namespaces)|Protect(KernelTunables|KernelLogs|Hostname)|PrivateDevices)=/m,
  );
  expect(unit).toMatch(/^ExecStartPre=.*subgroup create$/m);
});
