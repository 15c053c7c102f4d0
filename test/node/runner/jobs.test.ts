import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { AttemptKey } from '../../../node/platform/attempts/attempt-layout.ts';
import type { RunnerEvent } from '../../../node/runner/protocol/ports.ts';
import { readProcessStat } from '../../../node/runner/processes/process-identity.ts';
import { USUAL_LIMITS } from '../../../src/jobs/attempt-limits.ts';
import { MACHINE_CHECK_SPEC } from '../../../node/worker/machine/machine-check.ts';
import { createWorkdir } from '../../../node/runner/folders/attempt-folder.ts';
import {
  connectNode,
  type Ended,
  pidIn,
  randomJob,
  runs,
  sameAttempt,
  tempDataDir,
  until,
  useSharedNode,
} from './support.ts';

const sh = (script: string, ...more: string[]) => ({ command: ['sh', '-c', script, 'sh', ...more] });

describe.each(['posixSpawn', 'node'] as const)('jobs started by %s', (launcher) => {
  const connect = (options = {}) => connectNode(tempDataDir(), { launcher, ...options });
  const shared = useSharedNode({ launcher, path: '/usr/bin:/bin', logBytes: 10_000, openOutputMs: 100 });
  const patient = useSharedNode({ launcher, graceMs: 60_000, openOutputMs: 60_000 });

  test('run, and their output and outcome are kept', async () => {
    const node = shared();
    const key = node.start({ command: ['echo', 'hi there'] });
    const ended = await node.ended(key);
    expect(ended).toMatchObject({ ...key, incarnation: node.incarnation });
    expect(ended.end).toMatchObject({ outcome: 'succeeded', exitCode: 0, signal: null, reason: null });
    expect(node.output(key)).toBe('hi there\n');
    expect(node.output(key, 'stderr')).toBe('');
    expect(ended.startedAt).toBeLessThanOrEqual(ended.endedAt);
    expect(['ended', 'started ended']).toContain(kindsOf(node.events, key).join(' '));
    expect(existsSync(node.layout(key).outcome)).toBe(true);
  });

  test('fail with an exit code or a signal', async () => {
    const node = shared();
    expect((await node.run(sh('exit 3'))).end).toMatchObject({
      outcome: 'failed',
      exitCode: 3,
      signal: null,
      reason: null,
    });
    expect((await node.run(sh('kill -SEGV $$'))).end).toMatchObject({
      outcome: 'failed',
      exitCode: null,
      signal: 'SIGSEGV',
    });
    expect((await node.run(sh('kill -KILL $$'))).end).toMatchObject({
      outcome: 'failed',
      signal: 'SIGKILL',
      reason: expect.stringContaining('killed by something other than this runner'),
    });
  });

  test('fail when they fill the disk, and their files are removed before that is reported', async () => {
    const full = {
      low: { part: 1, bytes: Number.MAX_SAFE_INTEGER },
      needed: { part: 0, bytes: 0 },
      excessBytes: 100_000,
    };
    const node = await connect({ disk: full });
    const key = node.start({ ...sh('trap "" TERM; head -c 200000 /dev/zero > big; sleep 1000'), outputs: ['big'] });
    const { end } = await node.ended(key);
    expect(end).toMatchObject({ outcome: 'failed', reason: expect.stringContaining('disk of this machine') });
    expect(readdirSync(node.layout(key).work)).toEqual([]);
    const small = node.start(sh('echo > unneeded; echo > $QUORATE_OUTPUTS/kept'));
    expect((await node.ended(small)).end.outcome).toBe('succeeded');
    expect(readdirSync(node.layout(small).work)).toEqual([]);
    expect(readdirSync(node.layout(small).outputs)).toEqual(['kept']);
  });

  test('do not start on a disk that something else has filled, and are not blamed for failing there', async () => {
    const all = { part: 1, bytes: Number.MAX_SAFE_INTEGER };
    const node = await connect({ disk: { low: all, needed: all, excessBytes: 100_000 } });
    const end = { outcome: 'lost', causedBy: 'machine', reason: expect.stringContaining('disk of this machine') };
    expect(await node.run({ command: ['false'] })).toMatchObject({ end });
    expect(await node.run(MACHINE_CHECK_SPEC)).toMatchObject({ end, startedAt: null });
  });

  test.runIf(process.platform === 'linux')(
    'without control groups, are ended for memory before their runner',
    async () => {
      const node = await connect({ processes: 'search', memoryBytes: 1 });
      const own = Number(readFileSync('/proc/self/oom_score_adj', 'utf8'));
      const scores = sh(`test $(cat /proc/self/oom_score_adj) = ${Math.min(own + 1000, 1000)}`);
      expect((await node.run(scores)).end.outcome).toBe('succeeded');
      const limits = { ...USUAL_LIMITS, memoryBytes: 10_000_000 };
      const key = node.start(sh('dd if=/dev/zero bs=20M count=1 | sleep 1000; true'), { limits });
      expect((await node.ended(key)).end).toMatchObject({
        outcome: 'failed',
        reason: expect.stringMatching(/^outOfMemory/),
      });
    },
  );

  test('are lost because of the machine when it cannot create their folders', async () => {
    const node = shared();
    const attempts = dirname(node.layout({ job: randomJob(), attempt: 1 }).root);
    renameSync(attempts, `${attempts}.away`);
    writeFileSync(attempts, '');
    try {
      expect((await node.run({ command: ['true'] })).end).toMatchObject({ outcome: 'lost', causedBy: 'machine' });
    } finally {
      rmSync(attempts);
      renameSync(`${attempts}.away`, attempts);
    }
    expect((await node.run(MACHINE_CHECK_SPEC)).end.outcome).toBe('succeeded');
  });

  test('fail with the exit codes and messages of a shell when they cannot start', async () => {
    const node = shared();
    const end = async (...command: string[]) => (await node.run({ command })).end;
    expect(await end('no-such-command')).toMatchObject({
      outcome: 'failed',
      exitCode: 127,
      reason: 'command not found: no-such-command',
    });
    expect(await end('/no/such/file')).toMatchObject({ outcome: 'failed', exitCode: 127 });
    const long = await end(`/no/${'x'.repeat(100_000)}`);
    expect(long.reason).toMatch(/^command not found: \/no\/x+…$/);
    expect(long.reason?.length).toBeLessThan(300);
    expect(await end('./none')).toMatchObject({ outcome: 'failed', exitCode: 127 });
    expect(await end('')).toMatchObject({ outcome: 'failed', exitCode: 127 });
    expect(await end('/etc/passwd')).toMatchObject({
      outcome: 'failed',
      exitCode: 126,
      reason: 'not executable: /etc/passwd',
    });
    expect(await end('/tmp')).toMatchObject({ outcome: 'failed', exitCode: 126 });
    expect(await end('true', 'x'.repeat(200_000))).toMatchObject({
      outcome: 'failed',
      exitCode: 126,
      reason: expect.stringContaining('too long'),
    });
    expect((await node.run({ command: ['true'] })).end.outcome).toBe('succeeded');
  });

  test('report a missing interpreter', async () => {
    const node = shared();
    const script = join(tempDataDir(), 'script');
    writeFileSync(script, '#!/no/such/interpreter\n', { mode: 0o755 });
    const { end } = await node.run({ command: [script] });
    expect(end).toMatchObject({
      outcome: 'failed',
      exitCode: 127,
      reason: `the interpreter of ${script} was not found`,
    });
  });

  test('are found in their own PATH', async () => {
    const node = shared();
    const folder = tempDataDir();
    writeFileSync(join(folder, 'own-command'), '#!/bin/sh\necho own', { mode: 0o755 });
    const key = node.start({ command: ['own-command'], env: { PATH: `/none:${folder}` } });
    expect((await node.ended(key)).end.outcome).toBe('succeeded');
    expect(node.output(key)).toBe('own\n');
    expect((await node.run({ command: ['ls'], env: { PATH: folder } })).end.exitCode).toBe(127);
  });

  test('have an empty standard input, or that of the spec', async () => {
    const node = shared();
    expect(
      (await node.run(sh('test -c /dev/stdin && test "$(readlink /proc/self/fd/0)" = /dev/null'))).end.exitCode,
    ).toBe(0);
    const key = node.start({ command: ['cat'], stdin: 'grüße\n\0' });
    await node.ended(key);
    expect(node.output(key)).toBe('grüße\n\0');
  });

  test('have a clean environment, built from the spec and the variables of the node', async () => {
    const node = shared();
    const key = node.start(
      { command: ['/usr/bin/env'], env: { A: 'spec', B: 'spec', LANG: 'de_DE', 'discovery.type': 'one' } },
      { env: { B: 'node', QUORATE_URL: 'http://x' } },
    );
    await node.ended(key);
    const { work, tmp, outputs } = node.layout(key);
    expect(node.output(key).trim().split('\n').sort()).toEqual(
      [
        'A=spec',
        'B=node',
        'discovery.type=one',
        `LOGNAME=${userInfo().username}`,
        `USER=${userInfo().username}`,
        'SHELL=/bin/sh',
        `HOME=${work}`,
        'LANG=de_DE',
        'PATH=/usr/bin:/bin',
        'QUORATE_ATTEMPT=1',
        `QUORATE_JOB_ID=${key.job}`,
        `QUORATE_OUTPUTS=${outputs}`,
        'QUORATE_URL=http://x',
        `TMPDIR=${tmp}`,
      ].sort(),
    );
  });

  test('have only their own environment and PATH when they request it', async () => {
    const node = shared();
    const key = node.start(
      { command: ['/usr/bin/env'], env: { A: 'spec' }, baseEnv: 'none' },
      { env: { QUORATE_URL: 'http://x' } },
    );
    await node.ended(key);
    expect(node.output(key).trim().split('\n').sort()).toEqual(['A=spec', 'PATH=/usr/bin:/bin']);
  });

  test('run in their work folder or the requested folder below it', async () => {
    const node = shared();
    const plain = node.start({ command: ['pwd'] });
    const below = node.start({ command: ['pwd'], workdir: './a//b' });
    await node.ended(plain);
    await node.ended(below);
    expect(node.output(plain)).toBe(`${node.layout(plain).work}\n`);
    expect(node.output(below)).toBe(`${node.layout(below).work}/a/b\n`);
  });

  test('do not run when their workdir leads out of the work folder', async () => {
    const node = shared();
    for (const workdir of ['..', 'a/../../b', '/tmp']) {
      expect((await node.run({ command: ['true'], workdir })).end).toMatchObject({
        outcome: 'failed',
        reason: expect.stringContaining('leaves'),
      });
    }
  });

  test('are stopped by TERM, and reported as cancelled or lost', async () => {
    const node = patient();
    for (const why of ['cancelled', 'lost'] as const) {
      const key = node.start(
        sh('trap "echo bye; exit 9" TERM; echo up > $QUORATE_OUTPUTS/up; while :; do sleep 0.01; done'),
      );
      await until(() => existsSync(join(node.layout(key).outputs, 'up')));
      node.supervisor.stop(key, why);
      expect((await node.ended(key)).end).toMatchObject({ outcome: why, exitCode: 9, signal: null });
      expect(node.output(key)).toBe('bye\n');
    }
  });

  test('are killed with all their processes when they ignore TERM', async () => {
    const node = await connect({ graceMs: 50 });
    const key = node.start(
      sh('trap "" TERM; sh -c "sleep 1000; :" & echo $! > $QUORATE_OUTPUTS/child; exec sleep 1000'),
    );
    const child = await pidIn(join(node.layout(key).outputs, 'child'));
    node.supervisor.stop(key, 'cancelled');
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'cancelled', exitCode: null, signal: 'SIGKILL' });
    await until(() => !runs(child));
  });

  test('can be ended while they are stopped by a signal', async () => {
    const node = patient();
    const key = node.start(sh('echo $$ > $QUORATE_OUTPUTS/pid; kill -STOP $$'));
    await pidIn(join(node.layout(key).outputs, 'pid'));
    node.supervisor.stop(key, 'cancelled');
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'cancelled', signal: 'SIGTERM' });
  });

  test('leave no process of their group running', async () => {
    const node = shared();
    const key = node.start(sh('trap "" TERM HUP; sleep 1000 & echo $! > $QUORATE_OUTPUTS/left'));
    expect((await node.ended(key)).end.outcome).toBe('succeeded');
    const left = await pidIn(join(node.layout(key).outputs, 'left'));
    await until(() => !runs(left));
  });

  const AFTER_FIRST_PROCESS = 'while kill -0 $$ 2>/dev/null; do sleep 0.01; done';

  test('last until a process that filters their output has ended', async () => {
    const node = patient();
    const key = node.start(sh(`(${AFTER_FIRST_PROCESS}; echo filtered) & exit 3`));
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'failed', exitCode: 3 });
    expect(node.output(key)).toBe('filtered\n');
  });

  test('give all their processes the grace period, even those without output', async () => {
    const node = patient();
    const child = `trap '${AFTER_FIRST_PROCESS}; echo > $QUORATE_OUTPUTS/clean; exit' TERM
      echo > $QUORATE_OUTPUTS/up; while :; do sleep 0.01; done`;
    const key = node.start(sh(`(${child}) > /dev/null 2>&1 & wait`));
    await until(() => existsSync(join(node.layout(key).outputs, 'up')));
    node.supervisor.stop(key, 'cancelled');
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'cancelled', signal: 'SIGTERM' });
    expect(existsSync(join(node.layout(key).outputs, 'clean'))).toBe(true);
  });

  describe('with a grace period of their own', () => {
    const HOUR_MS = 3_600_000;
    const LOOP = 'echo up; while :; do sleep 0.01; done';
    /**
     * This script starts no process: forks may be refused just before the kill, and a shell would then exit by itself.
     */
    const STUBBORN = `trap '' TERM; echo up; exec sleep 1000`;

    async function cancel(script: string, timeoutMs: number | null = null): Promise<AttemptKey> {
      const node = shared();
      const key = node.start(sh(script), { timeoutMs });
      const { stdout, outcome } = node.layout(key);
      await until(() => existsSync(outcome) || (existsSync(stdout) && node.output(key) !== ''));
      node.supervisor.stop(key, 'cancelled', HOUR_MS);
      return key;
    }

    test('outlast the usual one, also when the stop is repeated', async () => {
      const node = shared();
      const key = await cancel(
        `trap 'echo term; until [ -e go ]; do sleep 0.01; done; echo clean; exit 4' TERM; ${LOOP}`,
      );
      await until(() => node.output(key).includes('term'));
      node.supervisor.stop(key, 'cancelled', HOUR_MS);
      // The usual period has passed once a job that was stopped later is killed.
      const other = await cancel(STUBBORN);
      node.supervisor.stop(other, 'lost');
      expect((await node.ended(other)).end.signal).toBe('SIGKILL');
      writeFileSync(join(node.layout(key).work, 'go'), '');
      expect((await node.ended(key)).end).toMatchObject({ outcome: 'cancelled', exitCode: 4 });
      expect(node.output(key)).toBe('up\nterm\nclean\n');
    });

    test('end at their timeout', async () => {
      const key = await cancel(STUBBORN, 300);
      // On a slow machine, the timeout may come before the trap is set.
      expect((await shared().ended(key)).end.signal).toMatch(/^SIG(KILL|TERM)$/);
    });

    test('get the usual one once their first process has ended', async () => {
      const key = await cancel(`(${STUBBORN}) & wait`);
      expect((await shared().ended(key)).end).toMatchObject({ outcome: 'cancelled', signal: 'SIGTERM' });
    });
  });

  test('keep their output when they open it again by name', async () => {
    const node = shared();
    const key = node.start(sh('echo first >&2; echo seen | tee /dev/stderr; echo last >&2; echo end > /dev/stdout'));
    await node.ended(key);
    expect(node.output(key, 'stderr')).toBe('first\nseen\nlast\n');
    expect(node.output(key)).toBe('seen\nend\n');
  });

  test('end at their timeout', async () => {
    const node = shared();
    const { end } = await node.run({ command: ['sleep', '1000'] }, { timeoutMs: 100 });
    expect(end).toMatchObject({ outcome: 'timedOut', signal: 'SIGTERM', reason: expect.stringContaining('100ms') });
  });

  test('end when neither output has grown for their idle timeout', async () => {
    const node = shared();
    const script = 'trap "echo ended; exit 3" TERM; echo begun; sleep 1000 & wait';
    let ended: Ended;
    // On a busy machine, the time can be over before the shell has set its trap.
    do ended = await node.run(sh(script), { idleTimeoutMs: 300 });
    while (ended.end.silent === true);
    expect(ended.end).toMatchObject({ outcome: 'timedOut', exitCode: 3 });
    expect(ended.end.reason).toBe('it wrote nothing for its idleTimeout of 300ms');
  });

  test('are not idle if they wrote while the runner stalled', async () => {
    const node = shared();
    const stall = `trap '' TERM; kill -STOP ${node.pid}; sleep 0.7; echo during; trap - TERM`;
    const script = `echo before; sleep 0.3; ${stall}; kill -CONT ${node.pid}; exec sleep 1000`;
    for (;;) {
      const key = node.start(sh(script), { idleTimeoutMs: 600 });
      const { endedAt } = await node.ended(key);
      const { stdout } = node.layout(key);
      // On a busy machine, the time can be over before the stall.
      if (!existsSync(stdout) || !readFileSync(stdout, 'utf8').includes('during')) continue;
      expect(endedAt - statSync(stdout).mtimeMs).toBeGreaterThanOrEqual(600);
      break;
    }
  });

  test('continue for their idle timeout after the last write to either output', async () => {
    const node = shared();
    const continues = async (output: 'stdout' | 'stderr') => {
      const to = output === 'stdout' ? 1 : 2;
      const writing = `i=0; while test $i -lt 10; do i=$((i + 1)); echo $i >&${to}; sleep 0.1; done; exec sleep 1000`;
      const key = node.start(sh(writing), { idleTimeoutMs: 600 });
      const { end, endedAt } = await node.ended(key);
      expect(end).toMatchObject({ outcome: 'timedOut', signal: 'SIGTERM' });
      expect(endedAt - statSync(node.layout(key)[output]).mtimeMs).toBeGreaterThanOrEqual(600);
    };
    await Promise.all([continues('stdout'), continues('stderr')]);
  });

  test('continue with a timeout longer than a timer supports', async () => {
    const node = shared();
    const { end } = await node.run({ command: ['sleep', '0.1'] }, { timeoutMs: 30 * 24 * 3600 * 1000 });
    expect(end.outcome).toBe('succeeded');
  });

  test('have their output truncated at the limit, which is reported', async () => {
    const node = shared();
    const key = node.start(sh('head -c 1000000 /dev/zero; head -c 9999 /dev/zero >&2'));
    expect((await node.ended(key)).end).toMatchObject({
      outcome: 'succeeded',
      reason: 'stdout cut at 10000 bytes',
    });
    expect(node.output(key).length).toBe(10_000);
    expect(node.output(key, 'stderr').length).toBe(9_999);
  });

  test('have their output truncated while they run, which is reported at the end', async () => {
    const node = shared();
    const once =
      'head -c 30000 /dev/zero; touch $QUORATE_OUTPUTS/wrote; until test -e $QUORATE_OUTPUTS/go; do sleep 0.01; done';
    const key = node.start(sh(`${once}; head -c 30000 /dev/zero >&2`));
    await until(() => existsSync(join(node.layout(key).outputs, 'wrote')));
    await until(() => node.output(key).length === 10_000);
    writeFileSync(join(node.layout(key).outputs, 'go'), '');
    expect((await node.ended(key)).end.reason).toBe('stdout and stderr cut at 10000 bytes');
    expect(node.output(key).length).toBe(10_000);
  });

  test('start once, however often the start is requested', async () => {
    const node = shared();
    const job = randomJob();
    const spec = sh('echo run; until test -e $QUORATE_OUTPUTS/go; do sleep 0.01; done');
    for (let i = 0; i < 3; i++) node.start(spec, { job });
    const key = { job, attempt: 1 };
    // The runner handles messages in order, so it has seen all three when this job has run.
    await node.run({ command: ['true'] });
    writeFileSync(join(node.layout(key).outputs, 'go'), '');
    await node.ended(key);
    node.start(spec, { job });
    await until(() => kindsOf(node.events, key).filter((kind) => kind === 'ended').length === 2);
    node.supervisor.forget(key);
    node.start(spec, { job });
    node.start({ command: ['true'] }, { job, attempt: 2 });
    await node.ended({ job, attempt: 2 });
    expect(node.output(key)).toBe('run\n');
    expect(kindsOf(node.events, key).filter((kind) => kind === 'ended')).toHaveLength(2);
  });

  test('are reported as ended when they are stopped before their start, and do not run later', async () => {
    const node = shared();
    const key = { job: randomJob(), attempt: 3 };
    node.supervisor.stop(key, 'cancelled');
    expect(await node.ended(key)).toMatchObject({ startedAt: null, end: { outcome: 'cancelled', exitCode: null } });
    node.start(sh('echo ran > $QUORATE_OUTPUTS/ran'), key);
    await until(() => kindsOf(node.events, key).length === 2);
    expect(kindsOf(node.events, key)).toEqual(['ended', 'ended']);
    expect(readdirSync(node.layout(key).root)).toEqual(['outcome']);
  });

  test('keep only their output after they were confirmed', async () => {
    const node = shared();
    const key = node.start({
      command: [
        'sh',
        '-c',
        'mkdir -p a/b; touch a/b/c "$TMPDIR/t" "$QUORATE_OUTPUTS/o"; chmod 500 a/b; sleep 0.1; echo out',
      ],
      stdin: 'in',
    });
    await node.ended(key);
    node.supervisor.forget(key);
    // If the runner happened to check the outputs before the end, there is also a file with their times.
    const left = () =>
      readdirSync(node.layout(key).root)
        .filter((name) => name !== 'times')
        .sort();
    await until(() => left().length === 3);
    expect(left()).toEqual(['forgotten', 'stderr', 'stdout']);
  });

  test('leak nothing when hundreds run', async () => {
    const node = await connect();
    await node.offered;
    const descriptors = () => readdirSync(`/proc/${node.pid}/fd`).length;
    await node.run({ command: ['true'] });
    const before = descriptors();
    const keys = Array.from({ length: 500 }, () => node.start({ command: ['true'] }));
    for (const key of keys) {
      expect((await node.ended(key)).end.outcome).toBe('succeeded');
      node.supervisor.forget(key);
    }
    await node.run({ command: ['true'] });
    expect(descriptors()).toBeLessThanOrEqual(before + 2);
    expect(childrenOf(node.pid)).toEqual([]);
  });

  test('beyond the capacity of a runner are reported as lost, with the reason', async () => {
    const node = await connect({ heldMax: 2 });
    const first = node.start({ command: ['sleep', '1000'] });
    await node.run({ command: ['true'] });
    expect((await node.run({ command: ['true'] })).end).toMatchObject({
      outcome: 'lost',
      reason: expect.stringContaining('holds 2'),
    });
    node.supervisor.stop(first, 'cancelled');
    await node.ended(first);
  });

  test('are reported as lost when their folder cannot be created', async () => {
    const node = shared();
    const key = { job: randomJob(), attempt: 1 };
    writeFileSync(node.layout(key).root, 'in the way');
    node.start({ command: ['true'] }, key);
    expect((await node.ended(key)).end.outcome).toBe('lost');
  });
});

function kindsOf(events: readonly RunnerEvent[], key: AttemptKey): readonly string[] {
  return events.filter((event) => 'job' in event && sameAttempt(event, key)).map(({ kind }) => kind);
}

function childrenOf(pid: number): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((child) => readProcessStat(child)?.parent === pid);
}

test('a workdir never leads through a symbolic link', () => {
  const base = tempDataDir();
  const outside = tempDataDir();
  mkdirSync(join(base, 'real'));
  symlinkSync(outside, join(base, 'link'));
  symlinkSync('real', join(base, 'inner'));
  chmodSync(outside, 0o755);
  expect(createWorkdir(base, 'real/x')).toBe(join(base, 'real/x'));
  expect(() => createWorkdir(base, 'link/x')).toThrow('leaves');
  expect(() => createWorkdir(base, 'inner/x')).toThrow('leaves');
  expect(readdirSync(outside)).toEqual([]);
});
