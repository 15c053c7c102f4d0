import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { attemptLayout } from '../../../../node/platform/attempts/attempt-layout.ts';
import { AttemptOutputPipes } from '../../../../node/runner/output/attempt-output-pipes.ts';
import { chooseMakePipe, makeNamedPipe } from '../../../../node/runner/system/make-pipe.ts';
import { connectNode, pidIn, randomJob, runs, silent, tempDataDir, until, useSharedNode } from '../support.ts';

const sh = (script: string) => ({ command: ['sh', '-c', script] });
const TOKEN = 'correct-horse-battery';
const secrets = { TOKEN };

describe.each(['posixSpawn', 'node'] as const)('a job with secrets started by %s', (launcher) => {
  const connect = (options = {}) => connectNode(tempDataDir(), { launcher, ...options });
  const shared = useSharedNode({ launcher, openOutputMs: 100 });

  test('has them in its environment, and masked in its log, also when written in two parts', async () => {
    const node = shared();
    const script = `[ "$TOKEN" = "$(printf 'correct-%s-battery' horse)" ] || exit 9
      echo "to stdout: $TOKEN"; echo "to stderr: $TOKEN" >&2
      printf correct-; sleep 0.3; echo horse-battery; echo through a name >/dev/stdout`;
    const key = node.start(sh(script), { secrets });
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'succeeded', exitCode: 0 });
    expect(node.output(key)).toBe('to stdout: ***\n***\nthrough a name\n');
    expect(node.output(key, 'stderr')).toBe('to stderr: ***\n');
    expect(readdirSync(node.layout(key).tmp)).toEqual([]);
    const found = execFileSync('sh', ['-c', `grep -rlF ${TOKEN} "$1" || true`, 'sh', node.dataDir], {
      encoding: 'utf8',
    });
    expect(found).toBe('');
  });

  test('has its complete large output in the log when it ends', async () => {
    const node = shared();
    const key = node.start(sh(`head -c 3000000 /dev/zero | tr '\\0' x; printf "$TOKEN"; exit 3`), { secrets });
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'failed', exitCode: 3 });
    expect(node.output(key) === `${'x'.repeat(3_000_000)}***`).toBe(true);
  });

  // Only root has control groups on every machine, so the search for processes is tested explicitly.
  test.for(['groups', 'search'] as const)('ends a daemon that keeps its output open (%s)', async (processes) => {
    const node = await connect({ processes, openOutputMs: 100 });
    const script =
      'setsid sh -c \'echo $$ > "$QUORATE_OUTPUTS/pid"; sleep 600\' & while [ ! -s "$QUORATE_OUTPUTS/pid" ]; do sleep 0.01; done; echo done';
    const key = node.start(sh(script), { secrets });
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'succeeded' });
    expect(node.output(key)).toBe('done\n');
    const left = await pidIn(`${node.layout(key).outputs}/pid`);
    await until(() => !runs(left));
  });

  test('has its output truncated at the limit and ends when it is idle, like any other', async () => {
    const node = await connect({ logBytes: 1000 });
    const flood = node.start(sh('yes "$TOKEN" | head -c 5000000'), { secrets });
    expect((await node.ended(flood)).end.reason).toBe('stdout cut at 1000 bytes');
    expect(node.output(flood)).toBe('***\n'.repeat(250));
    const idle = await node.run(sh('echo once; sleep 600'), { secrets, idleTimeoutMs: 300 });
    expect(idle.end).toMatchObject({ outcome: 'timedOut', reason: expect.stringContaining('idleTimeout') });
  });

  test('dies with its runner process, and then has nothing unmasked in its log', async () => {
    const node = await connect();
    const script = 'echo $$ > "$QUORATE_OUTPUTS/pid"; while printf "$TOKEN, correct-"; do sleep 0.01; done';
    const key = node.start(sh(script), { secrets });
    const job = await pidIn(`${node.layout(key).outputs}/pid`);
    await until(() => node.output(key).includes('***'));
    process.kill(node.pid, 'SIGKILL');
    await until(() => !runs(job));
    expect(node.output(key)).toMatch(/^(\*\*\*, (correct-)?)+$/);
    expect(node.output(key)).not.toContain(TOKEN);
  });

  test('reports that it cannot start, and leaves no pipe', async () => {
    const node = shared();
    const key = node.start({ command: ['/etc/passwd'] }, { secrets });
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'failed', exitCode: 126 });
    const long = node.start({ command: ['true', 'x'.repeat(200_000)] }, { secrets });
    expect((await node.ended(long)).end).toMatchObject({ outcome: 'failed' });
    expect(readdirSync(node.layout(long).tmp)).toEqual([]);
  });
});

describe.each(['library', 'program'] as const)('the output of a job with pipes created by the %s', (kind) => {
  async function setUp() {
    const layout = attemptLayout(tempDataDir(), { job: randomJob(), attempt: 1 });
    mkdirSync(layout.tmp, { recursive: true });
    const makePipe = kind === 'library' ? await chooseMakePipe() : makeNamedPipe;
    const descriptors = readdirSync('/proc/self/fd').length;
    const output = new AttemptOutputPipes({ logger: silent, makePipe }, layout, { secrets });
    return { layout, descriptors, output };
  }

  test('ends when no process can write it any more', async () => {
    const { layout, descriptors, output } = await setUp();
    const writer = openSync(output.paths.stdout, 'a');
    output.opened();
    writeSync(writer, `it is ${TOKEN}`);
    expect(output.drain()).toBe('open');
    closeSync(writer);
    expect(output.drain()).toBe('closed');
    expect(output.end()).toBeNull();
    expect(readFileSync(layout.stdout, 'utf8')).toBe('it is ***');
    expect(readdirSync(layout.tmp)).toEqual([]);
    expect(readdirSync('/proc/self/fd').length).toBe(descriptors);
  });

  test('ends after that of further processes, whose secrets are masked, too', async () => {
    const { layout, output } = await setUp();
    output.opened();
    const joined = output.join();
    expect(output.drain()).toBe('open');
    for (const part of [TOKEN.slice(0, 5), TOKEN.slice(5)]) joined.write('stdout', Buffer.from(part));
    joined.end();
    expect(output.drain()).toBe('closed');
    output.end();
    joined.write('stdout', Buffer.from('late'));
    expect(readFileSync(layout.stdout, 'utf8')).toBe('***');
  });

  test('is reported as incomplete when it cannot be stored', async () => {
    const { layout, descriptors, output } = await setUp();
    mkdirSync(layout.stdout);
    writeFileSync(output.paths.stdout, 'lost');
    output.opened();
    expect(output.end()).toBe('its stdout is incomplete, because this machine could not store it: EISDIR');
    expect(readdirSync('/proc/self/fd').length).toBe(descriptors);
  });
});
