import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { needs } from '../../../support/needs/needs.ts';
import { ExecClient } from '../exec/exec-client.ts';
import { pidIn, until, useSharedNode } from '../support.ts';

describe('a job as another user', needs('root'), () => {
  const shared = useSharedNode({ graceMs: 300 });
  const user = 'daemon';

  test('has its folders, its files and its standard streams, and nothing else of the node', async () => {
    const node = shared();
    const secret = join(node.dataDir, 'secret');
    writeFileSync(secret, 'token', { mode: 0o644 });
    const inputs = join(node.dataDir, 'inputs');
    mkdirSync(join(inputs, 'folder'), { recursive: true });
    writeFileSync(join(inputs, 'folder/key'), 'key\n', { mode: 0o400 });
    const text = `id -un; id -gn; echo $USER "$ODD"; cat folder/key /dev/stdin; echo > folder/new; echo > $TMPDIR/x
      echo > $QUORATE_OUTPUTS/out; echo error > /dev/stderr
      for path in "$0" "$0/secret" "$0/runner/attempts"; do ls "$path" 2>&1 | grep -c "Permission denied"; done; cat "$0/secret"; kill $$`;
    const spec = { command: ['sh', '-c', text, node.dataDir], stdin: 'in\n', inputs: {}, env: { ODD: "a 'b' $c" } };
    const key = node.start(spec, { inputs, user });
    const { end } = await node.ended(key);
    expect(node.output(key).split('\n')).toEqual([user, user, `${user} a 'b' $c`, 'key', 'in', '1', '0', '1', '']);
    expect(node.output(key, 'stderr')).toBe(`error\ncat: ${secret}: Permission denied\n`);
    expect(end).toMatchObject({ exitCode: null, signal: 'SIGTERM' });
    const { root, outputs } = node.layout(key);
    expect(readFileSync(join(outputs, 'out'), 'utf8')).toBe('\n');
    expect(statSync(root).mode & 0o777).toBe(0o700);
  });

  test('can be entered by commands of the same user, who may open their streams again', async () => {
    const node = shared();
    const key = node.start({ command: ['sh', '-c', 'echo $$ > $QUORATE_OUTPUTS/pid; exec sleep 1000'] }, { user });
    await pidIn(join(node.layout(key).outputs, 'pid'));
    const command = ['sh', '-c', 'id -un; echo error > /dev/stderr; cat /dev/stdin'];
    const piped = new ExecClient(node.supervisor.openExec({ key, command, terminal: null }));
    piped.send({ kind: 'endOfInput' });
    await piped.end();
    expect(piped.text()).toBe(`${user}\n`);
    expect(piped.text('stderr')).toBe('error\n');
    const terminal = { columns: 80, rows: 24, type: 'dumb' };
    const typed = new ExecClient(
      node.supervisor.openExec({ key, command: ['sh', '-c', 'id -un; echo more > $(tty)'], terminal }),
    );
    await typed.end();
    expect(typed.text()).toBe(`${user}\r\nmore\r\n`);
    node.supervisor.stop(key, 'lost');
  });

  test('can be entered at once, while its inputs still get their owner', async () => {
    const node = shared();
    const inputs = join(node.dataDir, 'many');
    for (let at = 0; at < 2000; at += 1) mkdirSync(join(inputs, String(at)), { recursive: true });
    const key = node.start({ command: ['sleep', '1000'], inputs: {} }, { inputs, user });
    await until(() => node.events.find((event) => event.kind === 'started' && event.job === key.job));
    const command = ['sh', '-c', `find "$(pwd)" -user ${user} | wc -l`];
    const early = new ExecClient(node.supervisor.openExec({ key, command, terminal: null }));
    await early.end();
    expect(early.text()).toBe('2001\n');
    node.supervisor.stop(key, 'lost');
  });

  test('cannot reach the files of jobs that have ended, and gives none of its own to jobs of the node', async () => {
    const node = shared();
    const before = node.start({ command: ['sh', '-c', 'echo > $QUORATE_OUTPUTS/file'] }, { user });
    await node.ended(before);
    const { outputs } = node.layout(before);
    expect(existsSync(join(outputs, 'file'))).toBe(true);
    const { end } = await node.run({ command: ['ls', outputs] }, { user });
    expect(end.exitCode).toBe(2);
    const silent = node.start({ command: ['true'] }, { user });
    await node.ended(silent);
    node.supervisor.forget(silent);
    const next = node.start({ command: ['stat', '-c', '%U', '.'] });
    await node.ended(next);
    expect(node.output(next)).toBe('root\n');
  });

  test('gets variables that would change programs of root only as that user', async () => {
    const node = shared();
    const library = 'no-such-library.so';
    const key = node.start({ command: ['true'], env: { LD_PRELOAD: library } }, { user });
    await node.ended(key);
    // One complaint of the loader, for `true` itself; `setpriv` and `env` would add theirs.
    expect(node.output(key, 'stderr').match(/no-such-library/g)).toHaveLength(1);
  });

  test('ends like other jobs, and its machine reports an unknown user', async () => {
    const node = shared();
    const key = node.start({ command: ['sh', '-c', 'echo $$ > $QUORATE_OUTPUTS/pid; exec sleep 1000'] }, { user });
    await pidIn(join(node.layout(key).outputs, 'pid'));
    node.supervisor.stop(key, 'cancelled');
    expect((await node.ended(key)).end).toMatchObject({ outcome: 'cancelled', signal: 'SIGTERM' });
    const { end } = await node.run({ command: ['true'] }, { user: 'no-such-user' });
    expect(end.reason).toContain('could not start it as the user no-such-user');
  });
});
