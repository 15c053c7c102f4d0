import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import type { Socket } from 'node:net';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { Registry } from 'prom-client';
import { describe, expect, test } from 'vitest';
import type { Assignment } from '../../../node/runner/protocol/ports.ts';
import { createFrameDecoder, encodeFrame } from '../../../node/runner/protocol/frames.ts';
import type { ToRunner } from '../../../node/runner/protocol/messages.ts';
import {
  attemptLayout,
  runnerLayout,
  runnerRoot,
  type AttemptKey,
} from '../../../node/platform/attempts/attempt-layout.ts';
import { readMeta } from '../../../node/runner/folders/meta-file.ts';
import { identifyProcess, isAlive } from '../../../node/runner/processes/process-identity.ts';
import { acquireRunnerFile, ownerOfRunnerFile, readRunnerFile } from '../../../node/runner/folders/runner-file.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import { ALREADY_RUNNING_EXIT_CODE } from '../../../node/runner/runner-options.ts';
import { spawnRunner } from '../../../node/worker/supervisor/runner-process.ts';
import { createRunnerSupervisor } from '../../../node/worker/supervisor/supervisor.ts';
import { cleanUp, connectNode, pidIn, randomJob, runs, silent, tempDataDir, until } from './support.ts';
import { removeFolder } from '../../support/temp-folder.ts';
import { createWithoutFiles } from './without-files.ts';

const FIXTURE = fileURLToPath(new URL('./node-fixture.ts', import.meta.url));
const sh = (script: string) => ({ command: ['sh', '-c', script] });
const forever = sh('echo $$ > $QUORATE_OUTPUTS/pid; echo up; exec sleep 1000');
const assignment = (spec: Assignment['spec']): Assignment => ({
  job: randomJob(),
  attempt: 1,
  spec,
  timeoutMs: null,
  idleTimeoutMs: null,
  env: {},
});
const layoutOf = (dataDir: string) => runnerLayout(runnerRoot(dataDir));

/**
 * Starts a separate node process; resolves once it has received all awaited events. Short jobs report only their end.
 */
async function runNode(
  dataDir: string,
  assignments: readonly Assignment[],
  awaited: readonly (readonly [kind: 'started' | 'ended', of: Assignment])[],
  more: {
    readonly options?: object;
    readonly env?: Record<string, string>;
    readonly extra?: (number | 'ignore')[];
  } = {},
) {
  const child = spawn(
    process.execPath,
    [
      '--disable-warning=ExperimentalWarning',
      FIXTURE,
      dataDir,
      JSON.stringify(assignments),
      JSON.stringify(more.options ?? {}),
    ],
    { env: { ...process.env, ...more.env }, stdio: ['ignore', 'pipe', 'inherit', ...(more.extra ?? [])] },
  );
  cleanUp(() => void child.kill('SIGKILL'));
  const lines: { kind: string; job?: string; incarnation?: string; pid?: number }[] = [];
  createInterface({ input: child.stdout! }).on('line', (line) => lines.push(JSON.parse(line)));
  const isReported = () =>
    awaited.every(([kind, { job }]) => lines.some((line) => line.kind === kind && line.job === job));
  await until(() => isReported() || child.exitCode !== null);
  return {
    connected: lines[0],
    async kill() {
      const exited = once(child, 'exit');
      child.kill('SIGKILL');
      await exited;
    },
  };
}

describe('the death of the node', () => {
  test('does not affect the runner and its jobs, which the next node finds', async () => {
    const dataDir = tempDataDir();
    const live = assignment(sh('until test -e $QUORATE_OUTPUTS/go; do sleep 0.01; done; echo done'));
    const over = assignment({ command: ['echo', 'over'] });
    const dead = await runNode(
      dataDir,
      [live, over],
      [
        ['started', live],
        ['ended', over],
      ],
    );
    await dead.kill();
    const node = await connectNode(dataDir);
    expect(node).toMatchObject({ incarnation: dead.connected?.incarnation, pid: dead.connected?.pid });
    expect(node.held.map(({ job }) => job).sort()).toEqual([live.job, over.job].sort());
    expect(await node.ended(over)).toMatchObject({ incarnation: node.incarnation, end: { outcome: 'succeeded' } });
    expect(node.events).toContainEqual(expect.objectContaining({ kind: 'started', job: live.job }));
    writeFileSync(join(node.layout(live).outputs, 'go'), '');
    expect((await node.ended(live)).end.outcome).toBe('succeeded');
    expect(node.output(live)).toBe('done\n');
  });

  test('is followed by a report of each end until it is confirmed, and not after', async () => {
    const dataDir = tempDataDir();
    const first = await connectNode(dataDir);
    const forgotten = first.start({ command: ['true'] });
    const kept = first.start({ command: ['true'] });
    await first.ended(forgotten);
    await first.ended(kept);
    first.supervisor.forget(forgotten);
    await first.supervisor.close('keep');
    const second = await connectNode(dataDir);
    expect(second.held).toEqual([kept]);
    await second.ended(kept);
    expect(second.events).toHaveLength(1);
  });

  test('does not pass its environment or its descriptors to jobs', async () => {
    for (const launcher of ['posixSpawn', 'node']) {
      const dataDir = tempDataDir();
      const leak = join(dataDir, 'leak');
      const job = assignment(sh('env; cat /proc/$PPID/environ; ls -l /proc/self/fd /proc/$PPID/fd'));
      // Node.js closes low descriptors in its children, so a high one is needed here.
      const extra = [...Array.from({ length: 37 }, () => 'ignore' as const), openSync(leak, 'w')];
      await runNode(dataDir, [job], [['ended', job]], {
        options: { launcher },
        env: { QUORATE_TOKEN: 'canary' },
        extra,
      });
      const output = readFileSync(attemptLayout(layoutOf(dataDir).attempts, job).stdout, 'utf8');
      expect(output).toContain('QUORATE_JOB_ID');
      expect(output).toContain('/dev/null');
      expect(output).not.toContain('canary');
      expect(output).not.toContain('leak');
    }
  });
});

describe('the runner process', () => {
  test('uses a private folder and a private socket', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const { root, lockFile } = layoutOf(dataDir);
    const file = readRunnerFile(lockFile);
    expect(file).toMatchObject({ pid: node.pid, incarnation: node.incarnation, socket: join(root, 'runner.sock') });
    expect(statSync(root).mode & 0o777).toBe(0o700);
    expect(statSync(file?.socket ?? '').mode & 0o777).toBe(0o600);
  });

  test.runIf(process.platform === 'linux')('runs jobs although its log cannot be written', async () => {
    const dataDir = tempDataDir();
    const { root, logFile } = layoutOf(dataDir);
    mkdirSync(root);
    symlinkSync('/dev/full', logFile);
    const node = await connectNode(dataDir);
    expect((await node.run({ command: ['true'] })).end.outcome).toBe('succeeded');
    expect(node.events).not.toContainEqual({ kind: 'gone', incarnation: node.incarnation });
  });

  test('listens elsewhere when the path is too long for a socket, and cleans up there', async () => {
    const dataDir = join(tempDataDir(), 'd'.repeat(60), 'd'.repeat(60));
    mkdirSync(dataDir, { recursive: true });
    const node = await connectNode(dataDir);
    const socket = readRunnerFile(layoutOf(dataDir).lockFile)?.socket ?? '';
    expect(socket.length).toBeLessThan(104);
    expect(statSync(dirname(socket)).mode & 0o777).toBe(0o700);
    expect((await node.run({ command: ['true'] })).end.outcome).toBe('succeeded');
    const again = await connectNode(dataDir);
    expect(again.incarnation).toBe(node.incarnation);
    await again.supervisor.close('killJobs');
    expect(existsSync(dirname(socket))).toBe(false);
  });

  test('is started once, although a listener reconnects as soon as it is gone', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const asked = Promise.withResolvers<object>();
    node.supervisor.onEvent((event) => {
      if (event.kind === 'gone') node.supervisor.connect().then(asked.resolve, asked.reject);
    });
    process.kill(node.pid, 'SIGKILL');
    // Busy waiting keeps this in one turn: if the process were still alive when its socket closes, the event would come
    // later, after the state is known.
    while (runs(node.pid));
    const connection = await asked.promise;
    expect(await node.supervisor.connect()).toBe(connection);
    expect((await node.run({ command: ['true'] })).end.outcome).toBe('succeeded');
  });

  test('is still found after another one failed to acquire its folder', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const late = spawnRunner(layoutOf(dataDir), {});
    await until(() => late.exitCode() !== null);
    expect(late.exitCode()).toBe(ALREADY_RUNNING_EXIT_CODE);
    await node.supervisor.close('keep');
    const again = await connectNode(dataDir);
    expect(again.pid).toBe(node.pid);
  });

  test('removes the private socket folders of killed processes only', async () => {
    const deep = () => {
      const dataDir = join(tempDataDir(), 'd'.repeat(60), 'd'.repeat(60));
      mkdirSync(dataDir, { recursive: true });
      return dataDir;
    };
    const killed = deep();
    const living = deep();
    const { pid, supervisor } = await connectNode(killed);
    const survivor = await connectNode(living);
    const folderOf = (dataDir: string) => dirname(readRunnerFile(layoutOf(dataDir).lockFile)?.socket ?? '');
    const dead = folderOf(killed);
    const alive = folderOf(living);
    await supervisor.close('keep');
    expect(existsSync(dead)).toBe(true);
    process.kill(pid, 'SIGKILL');
    await until(() => !existsSync(`/proc/${pid}`));

    await connectNode(tempDataDir());
    await until(() => !existsSync(dead));
    expect(existsSync(alive)).toBe(true);
    await survivor.supervisor.close('killJobs');
  });

  test('is reported as gone when it is killed, its jobs are ended, and another one takes over', async () => {
    const dataDir = tempDataDir();
    const registry = new Registry();
    const node = await connectNode(dataDir, {}, { registry });
    const noted = node.start(sh('trap "" TERM; echo $$ > $QUORATE_OUTPUTS/pid; sh -c "sleep 1000; :" & wait'));
    const pid = await pidIn(join(node.layout(noted).outputs, 'pid'));
    await until(() => existsSync(node.layout(noted).meta));
    const over = node.start({ command: ['true'] });
    await node.ended(over);
    process.kill(node.pid, 'SIGKILL');
    await until(() => node.events.some((event) => event.kind === 'gone'));
    const next = await node.supervisor.connect();
    expect(node.events).toContainEqual({ kind: 'gone', incarnation: node.incarnation });
    expect(next.incarnation).not.toBe(node.incarnation);
    expect(next.held).toEqual([over]);
    await until(() => !runs(pid));
    await until(() => node.events.filter((event) => event.kind === 'ended').length === 2);
    expect(node.events.at(-1)).toMatchObject({ ...over, kind: 'ended', incarnation: node.incarnation });
    expect((await node.run({ command: ['true'] })).incarnation).toBe(next.incarnation);
    expect(await registry.metrics()).toContain('quorate_runner_losses_total 1');
    expect(await registry.metrics()).toContain('quorate_runner_outcomes_total{outcome="succeeded"} 2');
  });

  test('finds remaining processes of a dead one by their environment', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const key = node.start(
      sh("echo $$ > $QUORATE_OUTPUTS/pid; setsid sh -c 'echo $$ > $QUORATE_OUTPUTS/away; sleep 1000; :' & sleep 1000"),
    );
    const main = await pidIn(join(node.layout(key).outputs, 'pid'));
    const away = await pidIn(join(node.layout(key).outputs, 'away'));
    rmSync(node.layout(key).meta, { force: true });
    process.kill(node.pid, 'SIGKILL');
    await until(() => node.events.some((event) => event.kind === 'gone'));
    await until(() => !runs(main) && !runs(away));
  });

  test('ends jobs of a dead one that hide their environment', async () => {
    const node = await connectNode(tempDataDir());
    const key = node.start(sh('echo $$ > $QUORATE_OUTPUTS/pid; exec env -i sleep 1000'));
    const pid = await pidIn(join(node.layout(key).outputs, 'pid'));
    await until(() => existsSync(node.layout(key).meta));
    process.kill(node.pid, 'SIGKILL');
    await until(() => node.events.some((event) => event.kind === 'gone'));
    await until(() => !runs(pid));
  });

  test('does not kill a process that reuses the pid of an earlier job', async () => {
    const dataDir = tempDataDir();
    const first = await connectNode(dataDir);
    const key = first.start(forever);
    await until(() => readMeta(first.layout(key)) !== null);
    const bystander = spawn('sleep', ['1000'], { detached: true });
    cleanUp(() => void bystander.kill('SIGKILL'));
    process.kill(first.pid, 'SIGSTOP');
    const meta = JSON.parse(readFileSync(first.layout(key).meta, 'utf8'));
    process.kill(meta.pid, 'SIGKILL');
    writeFileSync(first.layout(key).meta, JSON.stringify({ ...meta, pid: bystander.pid }));
    process.kill(first.pid, 'SIGKILL');
    await until(() => first.events.some((event) => event.kind === 'gone'));
    await first.supervisor.connect();
    expect(runs(bystander.pid ?? 0)).toBe(true);
  });

  test('is killed with its jobs when it is alive but does not answer', async () => {
    const dataDir = tempDataDir();
    const first = await connectNode(dataDir);
    const key = first.start(forever);
    const job = await pidIn(join(first.layout(key).outputs, 'pid'));
    await first.supervisor.close('keep');
    process.kill(first.pid, 'SIGSTOP');
    const second = await connectNode(dataDir, {}, { answerMs: 200 });
    expect(second.incarnation).not.toBe(first.incarnation);
    expect(runs(first.pid)).toBe(false);
    await until(() => !runs(job));
    expect(second.held).toEqual([]);
  });

  test('is replaced when it has another protocol version', async () => {
    const dataDir = tempDataDir();
    const { root, lockFile } = layoutOf(dataDir);
    mkdirSync(root, { recursive: true });
    const socket = join(root, 'old.sock');
    const script = `require('net').createServer((s) => s.on('data', () => s.write(Buffer.from([0, 0, 0, 2, 99, 0xc0])))).listen(${JSON.stringify(socket)})`;
    const old = spawn(process.execPath, ['-e', script], { stdio: 'ignore' });
    cleanUp(() => void old.kill('SIGKILL'));
    await until(() => existsSync(socket));
    const identity = identifyProcess(old.pid ?? 0);
    writeFileSync(lockFile, JSON.stringify({ ...identity, incarnation: 'old', socket }));
    const node = await connectNode(dataDir);
    expect(node.pid).not.toBe(old.pid);
    expect(runs(old.pid ?? 0)).toBe(false);
  });

  test('refuses a node with another protocol version, with a message, and continues', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const { connect } = await import('node:net');
    const socket = connect(readRunnerFile(layoutOf(dataDir).lockFile)?.socket ?? '');
    const frame = encodeFrame({ kind: 'hello' });
    frame[4] = 77;
    socket.write(frame);
    const [answer] = (await once(socket, 'data')) as [Buffer];
    expect(answer.toString('latin1')).toContain('speaks version 1 of the protocol, not 77');
    expect((await node.run({ command: ['true'] })).end.outcome).toBe('succeeded');
  });

  test('survives bytes that are not a message', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const { connect } = await import('node:net');
    for (const bytes of [Buffer.alloc(100, 0xff), Buffer.from([0, 0, 0, 3, 1, 0xc1, 0xc1])]) {
      const socket = connect(readRunnerFile(layoutOf(dataDir).lockFile)?.socket ?? '');
      socket.on('error', () => {});
      const closed = once(socket, 'close');
      socket.write(bytes);
      await closed;
    }
    expect((await node.run({ command: ['true'] })).end.outcome).toBe('succeeded');
  });

  test('belongs to the node that connected last; the previous one is disconnected and does not reconnect', async () => {
    const dataDir = tempDataDir();
    const first = await connectNode(dataDir);
    const second = await connectNode(dataDir);
    expect(second.incarnation).toBe(first.incarnation);
    const key = second.start({ command: ['true'] });
    await second.ended(key);
    expect(first.events).toEqual([]);
  });

  test('is started once for concurrent connections', async () => {
    const dataDir = tempDataDir();
    const nodes = await Promise.all([1, 2, 3].map(() => connectNode(dataDir)));
    expect(new Set(nodes.map((node) => node.incarnation)).size).toBe(1);
    // The runner's isolation probes are short-lived processes in the same folder.
    await expect.poll(() => processesOf(layoutOf(dataDir).root)).toEqual([nodes[0]?.pid]);
  });

  test('stops its jobs as lost when its lease expires, and reports it to the next node', async () => {
    const dataDir = tempDataDir();
    const first = await connectNode(dataDir);
    const key = first.start(forever);
    const job = await pidIn(join(first.layout(key).outputs, 'pid'));
    first.supervisor.renew(60_000);
    first.supervisor.renew(400);
    await first.supervisor.close('keep');
    await until(() => !runs(job));
    const second = await connectNode(dataDir);
    expect((await second.ended(key)).end).toMatchObject({ outcome: 'lost', reason: expect.stringContaining('lease') });
    second.supervisor.renew(60_000);
    expect((await second.run({ command: ['sleep', '0.5'] })).end.outcome).toBe('succeeded');
  });

  test('has no lease when the node removes it', async () => {
    const node = await connectNode(tempDataDir());
    node.supervisor.renew(10);
    node.supervisor.renew(null);
    expect((await node.run({ command: ['sleep', '0.6'] })).end.outcome).toBe('succeeded');
  });

  test('ends with its jobs on request, and reports their outcomes later', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const key = node.start(forever);
    const job = await pidIn(join(node.layout(key).outputs, 'pid'));
    await node.supervisor.close('killJobs');
    expect(runs(node.pid) || runs(job)).toBe(false);
    expect((await node.ended(key)).end.outcome).toBe('lost');
    expect(existsSync(layoutOf(dataDir).lockFile)).toBe(false);
    const next = await connectNode(dataDir);
    expect(next.incarnation).not.toBe(node.incarnation);
    expect(await next.ended(key)).toMatchObject({ incarnation: node.incarnation, end: { outcome: 'lost' } });
  });

  test('ends even when it does not respond', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir, { graceMs: 50 }, { answerMs: 200 });
    const key = node.start(forever);
    const job = await pidIn(join(node.layout(key).outputs, 'pid'));
    process.kill(node.pid, 'SIGSTOP');
    await node.supervisor.close('killJobs');
    expect(runs(node.pid)).toBe(false);
    await until(() => !runs(job));
  });

  test('exits when it is not needed', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir, { idleExitMs: 300 });
    const key = node.start({ command: ['true'] });
    await node.ended(key);
    node.supervisor.forget(key);
    await node.supervisor.close('keep');
    await until(() => !runs(node.pid));
    expect(existsSync(layoutOf(dataDir).lockFile)).toBe(false);
  });

  test('stays while an end is unconfirmed', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir, { idleExitMs: 1 });
    await node.ended(node.start({ command: ['true'] }));
    await node.supervisor.close('keep');
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    expect(runs(node.pid)).toBe(true);
  });

  test('exits with its jobs when its folder is removed', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const key = node.start(forever);
    const job = await pidIn(join(node.layout(key).outputs, 'pid'));
    await node.supervisor.close('keep');
    await removeFolder(runnerRoot(dataDir));
    await until(() => !runs(node.pid) && !runs(job));
  });

  test('does not run assignments for another one', async () => {
    const node = await connectNode(tempDataDir());
    const key = node.start({ command: ['true'] }, { incarnation: 'another' as Incarnation });
    await node.run({ command: ['true'] }, { incarnation: node.incarnation });
    expect(existsSync(node.layout(key).root)).toBe(false);
  });

  test('treats an outcome that cannot be read as missing', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const texts = ['', '{"version":1,', '{"version":2}'];
    const keys = texts.map(() => node.start({ command: ['true'] }));
    for (const key of keys) await node.ended(key);
    await node.supervisor.close('killJobs');
    for (const [at, key] of keys.entries()) writeFileSync(node.layout(key).outcome, texts[at] ?? '');
    const next = await connectNode(dataDir);
    expect(next.held).toEqual([]);
    expect(keys.map((key) => existsSync(node.layout(key).forgotten))).toEqual([true, true, true]);
  });

  test('keeps only the output of the most recent attempts', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir, { kept: { attempts: 2, ageMs: 60_000, bytes: 1e9 } });
    const keys: AttemptKey[] = [];
    for (let i = 0; i < 4; i++) {
      const key = node.start({ command: ['echo', String(i)] });
      await node.ended(key);
      node.supervisor.forget(key);
      keys.push(key);
    }
    const left = () => keys.map((key) => existsSync(node.layout(key).root));
    await until(() => left().filter(Boolean).length === 2);
    expect(left()).toEqual([false, false, true, true]);
  });

  test('removes the output of a job with a short retention early, also after a restart', async () => {
    const dataDir = tempDataDir();
    const node = await connectNode(dataDir);
    const logs: string[] = [];
    for (const keepMs of [undefined, 3_600_000, 0]) {
      const key = node.start({ command: ['echo', 'a'] });
      await node.ended(key);
      node.supervisor.forget(key, keepMs);
      logs.push(node.layout(key).stdout);
    }
    await node.supervisor.close('killJobs');
    await connectNode(dataDir);
    await until(() => !logs.every(existsSync));
    expect(logs.map(existsSync)).toEqual([true, true, false]);
  });

  test('reports the error output when it cannot start', async () => {
    const dataDir = tempDataDir();
    const { root, attempts } = layoutOf(dataDir);
    mkdirSync(root, { recursive: true });
    writeFileSync(attempts, 'in the way');
    const supervisor = createRunnerSupervisor({ logger: silent }, { dataDir });
    await expect(supervisor.connect()).rejects.toMatchObject({
      code: 'runnerUnavailable',
      message: expect.stringContaining('EEXIST'),
    });
    expect(() => supervisor.start(assignment({ command: ['true'] }))).toThrow('no runner process is connected');
    await supervisor.close('keep');
  });
});

describe('a connection that breaks', () => {
  test('is restored to the same runner, and messages that may be lost are sent again', async () => {
    const dataDir = tempDataDir();
    const { root, lockFile } = layoutOf(dataDir);
    mkdirSync(root, { recursive: true });
    const socket = join(root, 'fake.sock');
    const received: ToRunner[][] = [];
    const sockets: Socket[] = [];
    const server = createServer((peer) => {
      const decoder = createFrameDecoder<ToRunner>();
      const messages: ToRunner[] = [];
      received.push(messages);
      sockets.push(peer);
      peer.on('data', (chunk: Buffer) => {
        for (const decoded of decoder.push(chunk)) if (decoded.kind === 'message') messages.push(decoded.message);
        if (messages.length === 1) {
          peer.write(encodeFrame({ kind: 'welcome', incarnation: 'fake', pid: process.pid, held: [] }));
        }
      });
    }).listen(socket);
    cleanUp(() => {
      sockets.forEach((peer) => peer.destroy());
      server.close();
      rmSync(lockFile);
    });
    await until(() => existsSync(socket));
    writeFileSync(lockFile, JSON.stringify({ ...identifyProcess(process.pid), incarnation: 'fake', socket }));

    const node = await connectNode(dataDir);
    const started = node.start({ command: ['true'] });
    const over = node.start({ command: ['true'] });
    node.supervisor.stop(over, 'cancelled');
    node.supervisor.renew(60_000);
    await until(() => received[0]?.length === 5);
    sockets[0]?.write(encodeFrame({ kind: 'event', event: { kind: 'ended', ...over, end: { outcome: 'cancelled' } } }));
    await node.ended(over);
    sockets[0]?.destroy();
    await until(() => received[1]?.length === 3);
    expect(received[1]?.map((message) => message.kind)).toEqual(['hello', 'renew', 'start']);
    expect(received[1]?.[1]).toMatchObject({ ms: expect.any(Number) });
    expect(received[1]?.[2]).toMatchObject({ assignment: started });
    expect(node.events.map((event) => event.kind)).toEqual(['ended']);
  });
});

function processesOf(root: string): number[] {
  return readdirSync('/proc')
    .map(Number)
    .filter((pid) => {
      try {
        return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(root);
      } catch {
        return false;
      }
    });
}

describe('the lock file of a runner', () => {
  const own = (pid: number, name: string) => {
    const identity = identifyProcess(pid);
    return { pid, startTime: identity?.startTime ?? '', incarnation: name as Incarnation, socket: '/s' };
  };

  test('is not acquired from a live one', () => {
    const path = join(tempDataDir(), 'runner.json');
    expect(acquireRunnerFile(path, own(process.pid, 'a'))).toBeNull();
    expect(() => acquireRunnerFile(path, own(process.ppid, 'b'))).toThrow('already uses this folder');
    expect(readRunnerFile(path)?.incarnation).toBe('a');
    expect(readdirSync(dirname(path))).toEqual(['runner.json']);
  });

  test('is acquired from a dead one, even if its pid is in use again', () => {
    const path = join(tempDataDir(), 'runner.json');
    acquireRunnerFile(path, { ...own(process.pid, 'a'), startTime: '1' });
    expect(acquireRunnerFile(path, own(process.ppid, 'b'))).toMatchObject({ incarnation: 'a' });
    expect(readRunnerFile(path)?.incarnation).toBe('b');
    expect(readdirSync(dirname(path))).toEqual(['runner.json']);
  });

  test('is acquired when it cannot be read', () => {
    const path = join(tempDataDir(), 'runner.json');
    appendFileSync(path, '{"pid":');
    expect(acquireRunnerFile(path, own(process.pid, 'a'))).toBeNull();
    expect(readRunnerFile(path)?.incarnation).toBe('a');
  });

  test('is not mistaken for that of a dead process while no more files can be opened', async () => {
    const withoutFiles = await createWithoutFiles();
    const path = join(tempDataDir(), 'runner.json');
    acquireRunnerFile(path, own(process.pid, 'a'));
    const living = own(process.ppid, 'b');
    expect(withoutFiles(() => isAlive(living))).toBe(true);
    expect(() => withoutFiles(() => readRunnerFile(path))).toThrow('EMFILE');
  });

  test('is not mistaken for that of another process while it cannot be read', async () => {
    const path = join(tempDataDir(), 'runner.json');
    const mine = own(process.pid, 'a');
    const other = own(process.ppid, 'b');
    acquireRunnerFile(path, mine);
    const withoutFiles = await createWithoutFiles();
    expect(withoutFiles(() => ownerOfRunnerFile(path, mine))).toBe('unknown');
    expect([mine, other].map((file) => ownerOfRunnerFile(path, file))).toEqual(['self', 'other']);
    rmSync(path);
    expect(ownerOfRunnerFile(path, mine)).toBe('other');
  });
});
