import { appendFileSync, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { runnerLayout, runnerRoot } from '../../../../node/platform/attempts/attempt-layout.ts';
import type { Ending } from '../../../../node/runner/folders/outcome-file.ts';
import { OutcomeSlots } from '../../../../node/runner/folders/outcome-slots.ts';
import { createLogReader } from '../../../../node/worker/logs/log-reader.ts';
import type { Incarnation } from '../../../../src/base/ids.ts';
import { type ConnectedNode, connectNode, randomJob, tempDataDir, until, useSharedNode } from '../support.ts';

const sh = (script: string) => ({ command: ['sh', '-c', script] });
const NOTHING = { leavesNothing: true } as const;
const newKey = () => ({ job: randomJob(), attempt: 1 });
const ending = (reason: string | null): Ending => ({
  startedAt: 1,
  endedAt: 2,
  end: { outcome: 'failed', exitCode: 1, signal: null, reason, usage: null },
  incarnation: 'i' as Incarnation,
});

test('slots keep outcomes until they are freed, and are used again', () => {
  const path = join(tempDataDir(), 'outcomes');
  const slots = new OutcomeSlots(path);
  const a = newKey();
  const b = newKey();
  const c = newKey();
  expect(slots.write(a, ending('x'.repeat(500)))).toBe(0);
  expect(slots.write(b, ending('ä'))).toBe(1);
  expect(slots.write(c, ending('ä'.repeat(500)))).toBeNull();
  slots.free(0);
  expect(new OutcomeSlots(path).recovered).toEqual([{ slot: 1, key: b, ending: ending('ä') }]);
  expect(slots.write(c, ending(null))).toBe(0);
  appendFileSync(path, `${JSON.stringify({ key: { job: '..', attempt: 1 }, ending: ending(null) }).padEnd(1024)}{"key`);
  const next = new OutcomeSlots(path);
  expect(next.recovered.map(({ key }) => key)).toEqual([b, c]);
  expect(next.write(a, ending(null))).toBe(2);
  expect(next.write(a, ending(null))).toBe(3);
});

/** What the runner process tries at its start may leave processes for a moment. No folder is given up until they ended. */
async function settle(node: ConnectedNode): Promise<ConnectedNode> {
  await node.offered;
  for (;;) {
    const end = await node.run({ command: ['true'] }, NOTHING);
    const hasFolder = existsSync(node.layout(end).outcome);
    node.supervisor.forget(end);
    if (!hasFolder) return node;
  }
}

describe('an attempt from whose folder the node needs nothing', () => {
  const shared = useSharedNode();

  test.each([
    ['a log', 'echo text', 'stdout'],
    ['a log that it wrote by its path', 'echo text > ../stdout', 'stdout'],
    ['outputs', 'touch $QUORATE_OUTPUTS/file', 'outputs/file'],
    ['temporary files', 'touch $TMPDIR/file', 'tmp/file'],
  ])('keeps it if it leaves %s', async (_, script, left) => {
    const node = await settle(shared());
    const { root, outcome } = node.layout(await node.run(sh(script), NOTHING));
    expect(existsSync(join(root, left))).toBe(true);
    expect(existsSync(outcome)).toBe(true);
  });

  test('ends the readers of its log, and leaves no files to the next one', async () => {
    const node = await settle(shared());
    const key = node.start(sh('touch file; sleep 0.1'), NOTHING);
    await until(() => node.events.some((event) => 'job' in event && event.job === key.job));
    const query = { stream: 'both', follow: true, tail: null } as const;
    const read = () => Array.fromAsync(createLogReader(node.dataDir).read(key, query, new AbortController().signal));
    expect(await read()).toEqual([]);
    expect(await read()).toEqual([]);
    expect(await node.ended(key)).toMatchObject({ end: { outcome: 'succeeded', silent: true } });
    expect(node.output(await node.run(sh('ls -A'))).trim()).toBe('');
  });

  test('has its outcome reported by the next runner process until it is confirmed, and does not run again', async () => {
    const node = await settle(await connectNode(tempDataDir()));
    const confirmed = await node.run(sh('exit 2'), NOTHING);
    const open = await node.run(sh('exit 3'), NOTHING);
    node.supervisor.forget(confirmed);
    await node.run({ command: ['true'] });
    await node.supervisor.close('keep');
    process.kill(node.pid, 'SIGKILL');
    const next = await connectNode(node.dataDir);
    expect(next.held.map(({ job }) => job)).not.toContain(confirmed.job);
    expect(await next.ended(open)).toEqual(open);
    for (const { job } of [confirmed, open]) next.start(sh('echo again'), { job });
    await next.run({ command: ['true'] });
    expect([confirmed, open].map((key) => existsSync(next.layout(key).root))).toEqual([false, false]);
  });

  describe('costs', () => {
    test('a chain of them creates no folder, and its slots are used again', async () => {
      const node = await settle(shared());
      const { attempts, outcomes } = runnerLayout(runnerRoot(node.dataDir));
      async function runChain(): Promise<readonly number[]> {
        const keys = Array.from({ length: 20 }, newKey);
        const rest = { spec: { command: ['true'] }, timeoutMs: null, idleTimeoutMs: null, env: {}, ...NOTHING };
        for (const [at, key] of keys.entries()) node.supervisor.start({ ...key, ...rest }, keys[at - 1]);
        for (const end of await Promise.all(keys.map((key) => node.ended(key)))) node.supervisor.forget(end);
        return [readdirSync(attempts).length, statSync(outcomes).size];
      }
      const folders = readdirSync(attempts).length;
      const [, bytes] = await runChain();
      expect(await runChain()).toEqual([folders, bytes]);
    });
  });
});
