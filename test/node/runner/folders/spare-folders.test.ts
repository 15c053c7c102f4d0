import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from 'vitest';
import {
  attemptName,
  runnerLayout,
  runnerRoot,
  type AttemptKey,
} from '../../../../node/platform/attempts/attempt-layout.ts';
import { createLogReader } from '../../../../node/worker/logs/log-reader.ts';
import { openSilentList, readSilentList } from '../../../../node/runner/folders/silent-list.ts';
import {
  type ConnectedNode,
  connectNode,
  pidIn,
  randomJob,
  runs,
  tempDataDir,
  until,
  useSharedNode,
} from '../support.ts';

const sh = (script: string) => ({ command: ['sh', '-c', script] });
const never = new AbortController().signal;
const all = { stream: 'both', follow: false, tail: null } as const;

async function setUp(shared: ConnectedNode | null = null) {
  const node = shared ?? (await connectNode(tempDataDir()));
  const { dataDir } = node;
  const layout = runnerLayout(runnerRoot(dataDir));
  const spares = () => readdirSync(layout.attempts).filter((name) => name.startsWith('spare-'));
  /** Runs a job and confirms its end; returns when its folder was made available again or kept. */
  async function run(spec: Parameters<typeof node.start>[0]): Promise<AttemptKey> {
    const key = node.start(spec);
    await node.ended(key);
    await forget(key);
    return key;
  }
  async function forget(key: AttemptKey): Promise<void> {
    node.supervisor.forget(key);
    await until(() => !existsSync(node.layout(key).root) || existsSync(node.layout(key).forgotten));
  }
  // What the runner process tries at its start may leave processes for a moment. No folder is reused until they ended.
  await node.offered;
  while (spares().length === 0) await run({ command: ['true'] });
  const read = async (key: AttemptKey) => {
    let text = '';
    for await (const { data } of createLogReader(dataDir).read(key, all, never)) text += Buffer.from(data).toString();
    return text;
  };
  return { dataDir, layout, node, spares, run, forget, read };
}

describe('the folder of an attempt without output', () => {
  test('is reused for a later one, which finds it clean', async () => {
    const { node, spares, run, forget, read } = await setUp();
    const silent = await run({ command: ['sh', '-c', 'cat; sleep 0.1'], stdin: '' });
    expect(spares()).toHaveLength(1);
    const inode = statSync(join(node.layout(silent).root, '..', spares()[0] ?? '', 'work')).ino;
    const next = node.start(sh('ls -A . "$TMPDIR" "$QUORATE_OUTPUTS" | grep -v :; pwd; cat; echo error >&2'));
    await node.ended(next);
    expect(spares()).toEqual([]);
    expect(statSync(node.layout(next).work).ino).toBe(inode);
    expect(node.output(next).trim().split('\n').filter(Boolean)).toEqual([node.layout(next).work]);
    expect(await read(next)).toContain('error\n');
    await forget(next);
    expect(readdirSync(node.layout(next).root)).toContain('forgotten');
    expect(await read(silent)).toBe('');
  });

  test('does not allow the attempt to run again or to report another end', async () => {
    const { node, layout, run } = await setUp();
    const key = await run({ command: ['true'] });
    node.start(sh('echo again'), key);
    await run({ command: ['true'] });
    expect(existsSync(node.layout(key).root)).toBe(false);
    node.supervisor.stop(key, 'lost');
    await until(() => node.events.filter((event) => event.kind === 'ended' && event.job === key.job).length === 2);
    expect(readSilentList(layout.silentList).map(({ name }) => name)).toContain(attemptName(key));
  });

  test('is not confused with that of an attempt that has one', async () => {
    const { node, run } = await setUp();
    const kept = await run({ command: ['echo', 'kept'] });
    await run({ command: ['true'] });
    node.start(sh('echo again'), kept);
    await run({ command: ['true'] });
    expect(node.output(kept)).toBe('kept\n');
  });

  test('is replaced when it was removed by hand', async () => {
    const { node, layout, run, spares } = await setUp();
    await run({ command: ['true'] });
    for (const spare of spares()) rmSync(join(layout.attempts, spare), { recursive: true });
    const key = node.start(sh('echo made'));
    expect(await node.ended(key)).toMatchObject({ end: { outcome: 'succeeded' } });
    expect(node.output(key)).toBe('made\n');
  });

  test('keeps the outcome of a later one on disk until it is reported', async () => {
    const { dataDir, node, run, spares } = await setUp();
    await run({ command: ['true'] });
    const key = node.start(sh('exit 3'));
    await node.ended(key);
    expect(spares()).toEqual([]);
    await node.supervisor.close('keep');
    process.kill(node.pid, 'SIGKILL');
    const next = await connectNode(dataDir);
    expect(await next.ended(key)).toMatchObject({ incarnation: node.incarnation, end: { exitCode: 3 } });
  });

  test('is not reused by the next runner process after a kill', async () => {
    const { dataDir, layout, node, run, spares, read } = await setUp();
    const key = await run({ command: ['true'] });
    const [spare = ''] = spares();
    writeFileSync(join(layout.attempts, spare, 'work', 'left'), '');
    await node.supervisor.close('keep');
    process.kill(node.pid, 'SIGKILL');
    const next = await connectNode(dataDir);
    const other = next.start(sh('ls -A'));
    await next.ended(other);
    expect(next.output(other)).toBe('');
    await until(() => spares().length === 0);
    expect(await read(key)).toBe('');
    next.start(sh('echo again'), key);
    await next.run({ command: ['true'] });
    expect(existsSync(next.layout(key).root)).toBe(false);
  });
});

describe('a folder that was reused several times', () => {
  const shared = useSharedNode();

  test.each([
    ['outputs', 'mkdir $QUORATE_OUTPUTS/folder'],
    ['tmp', 'cd $TMPDIR; touch -r . ../../before; touch file; touch -r ../../before .; rm ../../before'],
    ['tmp with another mode', 'chmod 755 $TMPDIR'],
  ])('is kept when a job leaves something in its folder %s', async (_, script) => {
    const { spares, run } = await setUp(shared());
    for (let times = 0; times < 3; times += 1) {
      await run({ command: ['true'] });
      await sleep(60);
    }
    expect(spares()).toHaveLength(1);
    await run(sh(`touch file; rm file`));
    expect(spares()).toHaveLength(1);
    await run(sh(script));
    expect(spares()).toEqual([]);
  });
});

describe('the folder of an attempt that left files in its work folder', () => {
  test('is reused without them', async () => {
    const { layout, node, run, spares } = await setUp();
    await run(sh('mkdir -p a/b; touch a/b/file; chmod 500 a/b a .'));
    expect(spares()).toHaveLength(1);
    const next = node.start(sh('ls -A'));
    await node.ended(next);
    expect(spares()).toEqual([]);
    expect(node.output(next)).toBe('');
    await until(() => readdirSync(layout.removed).length === 0);
  });

  test('does not lead to the removal of the targets of its links', async () => {
    const { layout, run } = await setUp();
    const elsewhere = tempDataDir();
    writeFileSync(join(elsewhere, 'file'), '');
    await run({ command: ['sh', '-c', 'ln -s "$0" within', elsewhere] });
    await run({ command: ['sh', '-c', 'cd ..; rm -r work; ln -s "$0" work', elsewhere] });
    await until(() => readdirSync(layout.removed).length === 0);
    expect(readdirSync(elsewhere)).toEqual(['file']);
  });

  test('is reused for one with its own input files', async () => {
    const { dataDir, node, run, forget, spares } = await setUp();
    const bring = (name: string) => {
      const inputs = join(dataDir, `inputs of ${name}`);
      mkdirSync(inputs);
      writeFileSync(join(inputs, name), '');
      return { inputs };
    };
    await run({ command: ['true'] });
    for (const name of ['first', 'second']) {
      const key = node.start(sh(`touch third; test "$(ls | tr '\\n' ' ')" = "${name} third "`), bring(name));
      expect(await node.ended(key)).toMatchObject({ end: { outcome: 'succeeded' } });
      await forget(key);
      expect(spares()).toHaveLength(1);
    }
  });

  test('loses them at the latest when a runner process starts', async () => {
    const { dataDir, layout, node } = await setUp();
    await node.supervisor.close('killJobs');
    mkdirSync(join(layout.removed, 'before', '0'), { recursive: true });
    await connectNode(dataDir);
    await until(() => readdirSync(layout.removed).length === 0);
  });
});

describe('a folder is kept', () => {
  const shared = useSharedNode();

  test.each([
    ['wrote output', 'echo out'],
    ['wrote errors', 'echo err >&2'],
    ['left a file in its outputs', 'touch $QUORATE_OUTPUTS/file'],
    ['left a temporary file', 'touch $TMPDIR/file'],
    ['left a file next to them', 'touch $QUORATE_OUTPUTS/../file'],
    ['changed the mode of a folder', 'chmod 500 $TMPDIR'],
    ['put a link in place of its output', 'cd $QUORATE_OUTPUTS/..; rm stdout; ln -s /tmp/elsewhere stdout'],
    ['keeps its output under another name', 'ln $QUORATE_OUTPUTS/../stdout $QUORATE_OUTPUTS/../../stdout-of-mine'],
  ])('when the job %s', async (_, script) => {
    const { node, run, spares } = await setUp(shared());
    const key = await run(sh(script));
    expect(spares()).toEqual([]);
    expect(existsSync(node.layout(key).forgotten)).toBe(true);
  });

  test('when a process of the job is still running, whose output must not appear in other logs', async () => {
    const connected = await connectNode(tempDataDir(), { openOutputMs: 50 });
    const { node, run, forget, spares, read } = await setUp(connected);
    // While its control group is being killed, the shell reports that it cannot fork.
    const script = `setsid sh -c 'exec 2>&-; echo $$ > "$0"; until test -e "$0.go"; do sleep 0.01; done; echo late' "$0" & until test -s "$0"; do :; done`;
    const file = join(tempDataDir(), 'away');
    const key = node.start({ command: ['sh', '-c', script, file] });
    await node.ended(key);
    const away = await pidIn(file);
    await forget(key);
    expect(spares()).toEqual([]);
    const next = node.start({ command: ['true'] });
    await node.ended(next);
    writeFileSync(`${file}.go`, '');
    await until(() => !runs(away));
    expect(await read(next)).toBe('');
    expect(await read(key)).toBe('');
    await forget(next);
    await run({ command: ['true'] });
    expect(spares()).toHaveLength(1);
  });
});

describe('a reader that follows an attempt without output', () => {
  test('sees nothing of the next attempt in the same folder', async () => {
    const { dataDir, layout, node, spares } = await setUp();
    const key = node.start(sh('until test -e "$TMPDIR/go"; do sleep 0.01; done; rm "$TMPDIR/go"'));
    const next = { job: randomJob(), attempt: 1 };
    await until(() => existsSync(node.layout(key).stdout));
    const seen = { text: '', over: false };
    const events = createLogReader(dataDir).read(key, { ...all, follow: true }, never);
    void (async () => {
      for await (const { data } of events) seen.text += Buffer.from(data).toString();
      seen.over = true;
    })();
    await until(() => openedBy(process.pid, node.layout(key).stdout));
    // The runner does the same. Both renames are in one turn of this event loop, so the reader cannot run in between.
    renameSync(node.layout(key).root, join(layout.attempts, 'spare-9'));
    renameSync(join(layout.attempts, 'spare-9'), node.layout(next).root);
    appendFileSync(node.layout(next).stdout, 'secret');
    await until(() => seen.over);
    expect(seen.text).toBe('');
    expect(spares()).toEqual([]);
    mkdirSync(node.layout(key).tmp, { recursive: true });
    writeFileSync(join(node.layout(key).tmp, 'go'), '');
    await node.ended(key);
  });
});

function openedBy(pid: number, path: string): boolean {
  const inode = statSync(path).ino;
  return readdirSync(`/proc/${pid}/fd`).some((fd) => {
    try {
      return statSync(`/proc/${pid}/fd/${fd}`).ino === inode;
    } catch {
      return false;
    }
  });
}

describe('the list of attempts without output', () => {
  const name = (at: number) => `01890000-0000-7000-8000-${String(at).padStart(12, '0')}-1`;

  test('keeps the newest entries, also after restarts and an incomplete line', () => {
    const path = join(tempDataDir(), 'silent');
    let list = openSilentList(path, { linesMax: 4 });
    for (let at = 1; at <= 5; at++) list.add({ name: name(at), endedAt: at });
    appendFileSync(path, name(77));
    list = openSilentList(path, { linesMax: 4 });
    list.add({ name: name(6), endedAt: 6 });
    expect(readSilentList(path)).toEqual([1, 2, 3, 4, 5, 6].map((at) => ({ name: name(at), endedAt: at })));
    for (let at = 7; at <= 9; at++) list.add({ name: name(at), endedAt: at });
    expect(readSilentList(path).map(({ endedAt }) => endedAt)).toEqual([5, 6, 7, 8, 9]);
  });

  test('loses only the line for which there was no space', () => {
    const path = join(tempDataDir(), 'silent');
    const script = `
      import { execFileSync } from 'node:child_process';
      import { openSilentList } from '${import.meta.resolve('../../../../node/runner/folders/silent-list.ts')}';
      const list = openSilentList('${path}', { linesMax: 100 });
      const refused = [];
      for (const [at, name] of ${JSON.stringify([1, 2, 3, 4].map(name))}.entries()) {
        if (at === 3) execFileSync('prlimit', ['--pid', String(process.pid), '--fsize=unlimited']);
        try { list.add({ name, endedAt: at + 1 }); } catch { refused.push(at + 1); }
      }
      console.log(JSON.stringify(refused));`;
    // There is space for one line and part of the next.
    const limited = ['--fsize=60:unlimited', process.execPath, '--input-type=module', '--eval', script];
    expect(JSON.parse(execFileSync('prlimit', limited, { encoding: 'utf8' }))).toEqual([2, 3]);
    expect(readSilentList(path).map(({ endedAt }) => endedAt)).toEqual([1, 4]);
  });

  test('continues after its file was removed, and after a new one could not be started', () => {
    const path = join(tempDataDir(), 'silent');
    const list = openSilentList(path, { linesMax: 1 });
    list.add({ name: name(1), endedAt: 1 });
    mkdirSync(join(`${path}.1`, 'in the way'), { recursive: true });
    for (const at of [2, 3]) expect(() => list.add({ name: name(at), endedAt: at })).toThrow(/EISDIR|ENOTEMPTY/);
    rmSync(`${path}.1`, { recursive: true });
    list.add({ name: name(4), endedAt: 4 });
    rmSync(path);
    list.add({ name: name(5), endedAt: 5 });
    expect(readSilentList(path).map(({ endedAt }) => endedAt)).toEqual([1, 5]);
  });
});
