import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, readlinkSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { runnerRoot } from '../../../../node/platform/attempts/attempt-layout.ts';
import { findGroups } from '../../../../node/runner/cgroups/group-files.ts';
import { type AttemptLimits, USUAL_LIMITS } from '../../../../src/jobs/attempt-limits.ts';
import { needs } from '../../../support/needs/needs.ts';
import { ExecClient } from '../exec/exec-client.ts';
import { connectNode, pidIn, runs, tempDataDir, until, useSharedNode } from '../support.ts';

const MIB = 2 ** 20;
const sh = (script: string) => ({ command: ['sh', '-c', script] });
const limited = (limits: Partial<AttemptLimits>) => ({ limits: { ...USUAL_LIMITS, ...limits } });

/** Reads 64 MiB without a line break into memory. */
const HUNGRY = 'head -c 64M /dev/zero | tail > /dev/null';

/** Waits until the limit of 16 MiB holds. A job that exceeds it before that is killed as a whole. */
const LIMITED = `
  group() { sed -n "s/^[0-9]*:$1://p" /proc/self/cgroup; }
  until grep -qsx ${16 * MIB} "/sys/fs/cgroup/memory$(group memory)/memory.limit_in_bytes" \\
    "/sys/fs/cgroup$(group '')/memory.max"; do sleep 0.01; done`;

describe('jobs with limits', needs('memoryLimits'), () => {
  const shared = useSharedNode({ graceMs: 60_000, openOutputMs: 50 });

  test('fail when they exceed their memory, with both numbers, while others succeed', async () => {
    const node = shared();
    const hungry = node.start(sh(`${LIMITED}; ${HUNGRY}`), limited({ memoryBytes: 16 * MIB }));
    const others = Array.from({ length: 10 }, () => node.start(sh(HUNGRY), limited({ memoryBytes: 512 * MIB })));
    const { end } = await node.ended(hungry);
    expect(end.outcome).toBe('failed');
    expect(end.reason).toMatch(/^outOfMemory: it used \d\d(\.\d)? MiB at its peak, and its limit is 16 MiB$/);
    for (const key of others) {
      const other = await node.ended(key);
      expect(other.end.outcome).toBe('succeeded');
      expect(other.end.usage?.memoryPeakBytes).toBeGreaterThan(64 * MIB);
    }
  });

  test('can read them in a sandbox, as runtimes do to adapt to them', needs('sandboxes'), async () => {
    const node = shared();
    expect(await node.offered).toContain('sandbox');
    const more = { ...limited({ memoryBytes: 16 * MIB }), isolation: 'sandbox', timeoutMs: 10_000 } as const;
    expect((await node.run(sh(LIMITED), more)).end).toMatchObject({ outcome: 'succeeded' });
  });

  test('succeed when they survive the loss of the process that exceeded it', async () => {
    const { end } = await shared().run(sh(`${LIMITED}; ${HUNGRY}; true`), limited({ memoryBytes: 16 * MIB }));
    expect(end).toMatchObject({ outcome: 'succeeded', reason: expect.stringMatching(/^outOfMemory: /) });
  });

  test('that fail after a command in them has exceeded their memory have a reason that names such commands', async () => {
    const node = shared();
    const wait = 'until [ -e $QUORATE_OUTPUTS/end ]; do sleep 0.01; done; exit 3';
    const script = `${LIMITED}; echo $$ > $QUORATE_OUTPUTS/pid; ${wait}`;
    const key = node.start(sh(script), limited({ memoryBytes: 16 * MIB }));
    const { outputs } = node.layout(key);
    await pidIn(join(outputs, 'pid'));
    // The kernel kills the command and not the job, whichever is larger.
    const command = ['sh', '-c', `${LIMITED}; echo 1000 > /proc/self/oom_score_adj; ${HUNGRY}`];
    await new ExecClient(node.supervisor.openExec({ key, command, terminal: null })).end();
    writeFileSync(join(outputs, 'end'), '');
    const { end } = await node.ended(key);
    expect(end).toMatchObject({
      exitCode: 3,
      reason: expect.stringMatching(/ with the commands .*, and its limit is/),
    });
  });

  test('fail with a clear reason when no program could start with so little memory', async () => {
    const { end } = await shared().run({ command: ['sleep', '1000'] }, limited({ memoryBytes: 4096 }));
    expect(end).toMatchObject({
      outcome: 'failed',
      signal: 'SIGKILL',
      reason: expect.stringMatching(/^outOfMemory: /),
    });
  });

  test('cannot start more processes than their limit', async () => {
    const node = shared();
    const key = node.start(sh('for i in $(seq 200); do sleep 1000 & done'), limited({ processes: 4 }));
    expect((await node.ended(key)).end.outcome).toBe('failed');
    expect(node.output(key, 'stderr')).toMatch(/fork/i);
  });

  test('can be entered by further commands when they are at their limits', async () => {
    const node = shared();
    const key = node.start(sh('echo $$ > $QUORATE_OUTPUTS/pid; exec sleep 1000'), {
      ...limited({ processes: 1, memoryBytes: 64 * MIB }),
      env: { 'a.b': 'c d' },
    });
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    const command = ['cat', '/proc/self/cgroup', '/proc/self/environ'];
    const client = new ExecClient(node.supervisor.openExec({ key, command, terminal: null }));
    expect(await client.end()).toEqual({ kind: 'exited', exitCode: 0, signal: null });
    expect(client.text()).toContain(readFileSync(`/proc/${pid}/cgroup`, 'utf8'));
    expect(client.text()).toContain('a.b=c d\0');
    node.supervisor.stop(key, 'cancelled');
    await node.ended(key);
  });

  test('get no more than their CPU quota', async () => {
    const node = shared();
    const key = node.start(sh('echo $$ > $QUORATE_OUTPUTS/pid; sleep 1000'), limited({ cpuQuotaMilli: 250 }));
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    await until(() => {
      const group = findGroups(pid).byController.get('cpu');
      return readFileSync(`${group}/cpu.cfs_quota_us`, 'utf8') === '25000\n';
    });
    node.supervisor.stop(key, 'cancelled');
    await node.ended(key);
  });

  test('leave no groups when their runner process is killed', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const key = node.start(sh('echo $$ > $QUORATE_OUTPUTS/pid; exec env -i sleep 1000'), limited({ processes: 10 }));
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    const [prefix = ''] = readFileSync(join(runnerRoot(dataDir), 'groups'), 'utf8').split('\n');
    const { byController, unified } = findGroups(pid);
    const group = [...byController.values(), unified].find((path) => path?.startsWith(prefix)) ?? '';
    expect(existsSync(group)).toBe(true);
    process.kill(node.pid, 'SIGKILL');
    await until(() => node.events.some((event) => event.kind === 'gone'));
    await until(() => !runs(pid) && !existsSync(group));
  });
});

test('groups are removed whose runner process and data folder are gone', needs('memoryLimits'), async () => {
  const own = findGroups('self').byController.get('pids');
  const namespace = /\d+/.exec(readlinkSync('/proc/self/ns/pid'))?.[0];
  const groupOf = (pid: number) => `${own}/quorate-${namespace}-${pid}-0abc-1`;
  const dead = groupOf(spawnSync('true').pid);
  const living = groupOf(process.pid);
  onTestFinished(() => rmdirSync(living));
  for (const group of [dead, living]) mkdirSync(group);
  await connectNode(tempDataDir());
  expect([dead, living].map((group) => existsSync(group))).toEqual([false, true]);
});

describe.each(['groups', 'search'] as const)('daemons of jobs, found by %s', (processes) => {
  const shared = useSharedNode({ graceMs: 60_000, processes });
  /** Returns the command of a daemon that leaves its session and its parent, and optionally ignores TERM. */
  const daemon = (rest = '') =>
    `setsid -f sh -c '${rest} echo $$ > $QUORATE_OUTPUTS/pid; while :; do sleep 0.01; done' > /dev/null 2>&1`;

  test('end with a job that succeeded', async () => {
    const node = shared();
    const key = node.start(sh(`${daemon('trap "" TERM;')}; until [ -s $QUORATE_OUTPUTS/pid ]; do sleep 0.01; done`));
    expect((await node.ended(key)).end.outcome).toBe('succeeded');
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    await until(() => !runs(pid));
  });

  test('get TERM and the grace period when their job is cancelled', async () => {
    const node = shared();
    const cleaning = daemon('trap "sleep 0.05; echo > $QUORATE_OUTPUTS/clean; exit" TERM;');
    // A process that is forked while the others get TERM would miss it, and stay for the whole grace period.
    const key = node.start(sh(`${cleaning}; exec sleep 1000`));
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    node.supervisor.stop(key, 'cancelled');
    expect((await node.ended(key)).end.outcome).toBe('cancelled');
    expect(runs(pid)).toBe(false);
    expect(existsSync(join(node.layout(key).outputs, 'clean'))).toBe(true);
  });
});
