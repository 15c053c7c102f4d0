import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { AttemptKey } from '../../../../node/platform/attempts/attempt-layout.ts';
import {
  type ConnectedNode,
  connectNode,
  randomJob,
  sameAttempt,
  tempDataDir,
  until,
  useSharedNode,
} from '../support.ts';

/** A running attempt, and successors that add their names to a file. */
function chainOn(node: ConnectedNode) {
  const file = join(node.dataDir, randomJob());
  const first = node.start({ command: ['sh', '-c', `until [ -e ${file} ]; do sleep 0.01; done`] });
  function add(name: string, after: AttemptKey | undefined, key = { job: randomJob(), attempt: 1 }): AttemptKey {
    const spec = { command: ['sh', '-c', `echo ${name} >> ${file}`] };
    node.supervisor.start({ ...key, spec, timeoutMs: null, idleTimeoutMs: null, env: {} }, after);
    return key;
  }
  const ran = () => (existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : []);
  return { first, add, ran, release: () => writeFileSync(file, '', { flag: 'a' }) };
}

/** Resolves once the runner process has handled all earlier messages. */
const settle = (node: ConnectedNode) => node.run({ command: ['true'] });
const eventsOf = (node: ConnectedNode, key: AttemptKey) =>
  node.events.filter((event) => 'job' in event && sameAttempt(event, key)).map(({ kind }) => kind);

describe('successors in the runner process', () => {
  const shared = useSharedNode();

  test('start one after another, and at once if their predecessor has ended', async () => {
    const node = shared();
    const { first, add, ran, release } = chainOn(node);
    const last = add('c', add('b', add('a', first)));
    await settle(node);
    expect(ran()).toEqual([]);
    release();
    await node.ended(last);
    await node.ended(add('d', last));
    expect(ran()).toEqual(['a', 'b', 'c', 'd']);
  });

  test('get no capacity from one that was stopped while it waited, but start when the node says so', async () => {
    const node = shared();
    const { first, add, ran, release } = chainOn(node);
    const stopped = add('stopped', first);
    const next = add('next', stopped);
    node.supervisor.stop(stopped, 'cancelled');
    expect(await node.ended(stopped)).toMatchObject({ startedAt: null, end: { outcome: 'cancelled' } });
    release();
    await node.ended(first);
    await settle(node);
    expect(eventsOf(node, next)).toEqual([]);
    await node.ended(add('next', undefined, next));
    expect(ran()).toEqual(['next']);
  });

  test('can be withdrawn until they start', async () => {
    const node = shared();
    const { first, add, ran, release } = chainOn(node);
    const next = add('next', first);
    for (const key of [first, next]) node.supervisor.withdraw(key);
    await until(() => eventsOf(node, next).includes('withdrawn'));
    expect(node.supervisor.mayHaveStarted(next)).toBe(false);
    release();
    await node.ended(first);
    await settle(node);
    expect(eventsOf(node, first)).not.toContain('withdrawn');
    expect(ran()).toEqual([]);
  });

  test('are not reported as withdrawn if they were started again meanwhile', async () => {
    const node = shared();
    const { first, add, release } = chainOn(node);
    const next = add('next', first);
    node.supervisor.withdraw(next);
    await node.ended(add('next', undefined, next));
    expect(eventsOf(node, next)).not.toContain('withdrawn');
    release();
  });
});

test('a successor that has waited for too long is left to the node, which may know of its cancellation', async () => {
  const node = await connectNode(tempDataDir(), { successorWaitMs: 0 });
  const { first, add, ran, release } = chainOn(node);
  const next = add('next', first);
  await settle(node);
  release();
  await until(() => eventsOf(node, next).length > 0);
  expect(eventsOf(node, first).at(-1)).toBe('ended');
  expect(eventsOf(node, next)).toEqual(['withdrawn']);
  expect(ran()).toEqual([]);
  await node.ended(add('next', undefined, next));
  expect(ran()).toEqual(['next']);
});

test('a new node process finds no successors waiting, and a runner that stops ends them unstarted', async () => {
  const before = await connectNode(tempDataDir());
  const dropped = chainOn(before);
  dropped.add('dropped', dropped.first);
  await settle(before);
  await before.supervisor.close('keep');
  const node = await connectNode(before.dataDir);
  dropped.release();
  await node.ended(dropped.first);
  const stopped = chainOn(node);
  const next = stopped.add('stopped', stopped.first);
  await settle(node);
  await node.supervisor.close('killJobs');
  expect(await node.ended(next)).toMatchObject({ startedAt: null, end: { causedBy: 'stoppedRunner' } });
  expect(dropped.ran()).toEqual([]);
  expect(stopped.ran()).toEqual([]);
});
