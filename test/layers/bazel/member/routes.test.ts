import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { describe, expect, it } from 'vitest';
import { type ResultQuery, resultsPage } from '../../../../layers/bazel/member/routes.ts';
import type { InvocationView } from '../../../../layers/bazel/api/invocation-view.ts';
import { BazelTables } from '../../../../layers/bazel/state/tables.ts';
import type { TokenId } from '../../../../src/base/ids.ts';
import { formatName } from '../../../../src/content/cas/digest.ts';
import { NO_EVENTS } from '../../../../layers/bazel/rules/invocation.ts';
import { jobId } from '../../../src/builders.ts';
import { at, bytesOf } from '../rules/event-bytes.ts';
import { abortedEvent, failedActionEvent, outputEvent, targetEvent, testEvent } from '../rules/result-events.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { FakeBlobs } from '../../../node/server/http/fake-blobs.ts';
import { FakeCore } from '../../../node/server/http/fake-core.ts';
import { serve } from '../../../node/server/http/serving.ts';

const READER = { headers: { authorization: 'Bearer reader' } };

function events(value: string): Buffer {
  const writer = new BinaryWriter();
  for (let n = 0; n < 2000; n += 1) writer.bytes(bytesOf(at([12, 1], `--test_env=KEY_${n}=${value}`)));
  return Buffer.from(writer.finish());
}

/** A build that began at a level, in a cluster that has level 3 now. Its first pack ends inside an event. */
async function serveBuild(level: 2 | 3) {
  const core = new FakeCore();
  const blobs = new FakeBlobs();
  const stored = events('hunter2');
  const packs = [stored.subarray(0, 1001), stored.subarray(1001)].map((bytes) => {
    blobs.add(bytes);
    return { blob: formatName(digestOf(bytes)), bytes: bytes.length };
  });
  const note = { kind: 'noteInvocation', id: 'b', project: 'default' } as const;
  core.replica.system({ kind: 'raiseLevel', level });
  core.replica.local({ ...note, after: 0, events: { last: 1, packs: [] }, facts: { command: 'build :a hunter2' } });
  core.replica.system({ kind: 'raiseLevel', level: 3 });
  core.replica.local({ ...note, after: 1, events: { last: 2000, packs }, facts: {} });
  const principal = { id: 'token:reader', token: 'reader' as TokenId, kind: 'token' } as const;
  core.tokensByText.set('reader', { principal, scopes: ['jobs:read'] });
  return await serve(core, { blobs });
}

describe('a build that began before level 3', () => {
  it('is filtered when its events are read, except for administrators', async () => {
    const { ask } = await serveBuild(2);
    expect((await ask('GET', '/v1/invocations/b/events')).text).toBe(events('hunter2').toString());
    expect((await ask('GET', '/v1/invocations/b/events', READER)).text).toBe(events('***').toString());
  });

  it('names its blobs only to administrators', async () => {
    const { ask } = await serveBuild(2);
    const hidden = { command: 'build :a ***', events: { count: 2000, blobs: [] } };
    expect((await ask('GET', '/v1/invocations/b', READER)).json()).toMatchObject(hidden);
    expect((await ask('GET', '/v1/invocations', READER)).json()).toMatchObject({ items: [hidden] });
    expect((await ask('GET', '/v1/invocations/b')).json<InvocationView>().events.blobs).toHaveLength(2);
  });
});

it('a later build is served as it was stored', async () => {
  const { ask } = await serveBuild(3);
  expect((await ask('GET', '/v1/invocations/b/events', READER)).text).toBe(events('hunter2').toString());
  expect((await ask('GET', '/v1/invocations/b', READER)).json<InvocationView>().events.blobs).toHaveLength(2);
});

it('links a build to the job whose token has reported it', async () => {
  const core = new FakeCore();
  const build = { project: 'default', events: NO_EVENTS, createdAt: 0, changedAt: 0 };
  for (const [id, owner] of Object.entries({ a: `job:${jobId(1)}`, b: `job:${jobId(2)}`, c: 'token:ci' })) {
    core.replica.state.of(BazelTables).invocations.set(id, { ...build, id, owner });
  }
  const { ask } = await serve(core);
  const listed = (await ask('GET', `/v1/invocations?job=${jobId(1)}`)).json();
  expect(listed).toMatchObject({ items: [{ id: 'a', job: jobId(1) }] });
  expect((await ask('GET', '/v1/invocations/c')).json()).toMatchObject({ job: null });
});

const packOf = (...events: readonly Uint8Array[]): Buffer =>
  Buffer.from(events.reduce((writer, event) => writer.bytes(event), new BinaryWriter()).finish());

function read(stored: readonly Buffer[], query: Partial<ResultQuery> = {}, level: 2 | 3 = 3) {
  const blobs = new FakeBlobs();
  const packs = stored.map((bytes) => {
    blobs.add(bytes);
    return { blob: formatName(digestOf(bytes)), bytes: bytes.length };
  });
  const build = { id: 'b', project: 'shop', owner: 'local', createdAt: 0, changedAt: 0, events: { last: 1, packs } };
  return resultsPage(blobs, { ...build, ...(level === 3 && { filtered: true }) }, { limit: 100, ...query });
}

describe('the results of a build', () => {
  it.for([
    [targetEvent('//a'), { kind: 'target', state: 'succeeded' }],
    [targetEvent('//a', 0), { kind: 'target', state: 'failed' }],
    [testEvent('//a', 1, [1, 2], [6, 1], [9, 70]), { state: 'succeeded', runs: 2, cachedRuns: 1, durationMs: 70 }],
    [
      testEvent('//a', 2, [
        12,
        [
          [1, 3],
          [2, 5e6],
        ],
      ]),
      { kind: 'test', state: 'flaky', durationMs: 3005 },
    ],
    [testEvent('//a', 0), { state: 'incomplete' }],
    [testEvent('//a', 99), { state: 'incomplete' }],
    [failedActionEvent('//a', 'Javac'), { kind: 'action', state: 'failed', text: 'Javac action failed' }],
    [abortedEvent(16, '//a', 6), { kind: 'target', state: 'failed', text: 'analysis failed' }],
    [abortedEvent(7, '//a', 99), { kind: 'test', state: 'incomplete' }],
  ] as const)('include %$: an event with its label', async ([event, result]) => {
    expect((await read([packOf(event)])).items).toMatchObject([{ label: '//a', ...result }]);
  });

  it('are filtered, and continue at a cursor after their packs were merged', async () => {
    const events = [targetEvent('//a', 0), targetEvent('//b'), testEvent('//a', 4), targetEvent('//c', 0)];
    const query = { kind: ['target'], state: ['failed'], limit: 1 } as const;
    const first = await read(
      events.map((event) => packOf(event)),
      query,
    );
    expect(first.items).toMatchObject([{ label: '//a' }]);
    const second = await read([packOf(...events)], { ...query, cursor: first.nextCursor! });
    expect(second).toMatchObject({ items: [{ label: '//c' }], nextCursor: null });
    expect((await read([packOf(...events)], { search: 'b' })).items).toHaveLength(1);
  });

  it('name a target once if Bazel reports it as a failure and as its cause', async () => {
    expect((await read([packOf(abortedEvent(21, '//a', 6), abortedEvent(16, '//a', 6))])).items).toHaveLength(1);
  });

  it('are searched in parts of a limited size', async () => {
    const packs = [packOf(bytesOf(at([15, 2], 'x'.repeat(5 * 1024 * 1024)))), packOf(targetEvent('//a'))];
    const first = await read(packs);
    expect(first.items).toEqual([]);
    expect((await read(packs, { cursor: first.nextCursor! })).items).toHaveLength(1);
  });

  it('report an event that is cut off or malformed', async () => {
    const packs = [packOf(targetEvent('//a')).subarray(0, 5), packOf(Uint8Array.of(10, 9))];
    expect((await read(packs)).items).toMatchObject([{ state: 'incomplete' }, { state: 'incomplete' }]);
  });

  it('have only the harmless output of a build that began before level 3', async () => {
    const { items } = await read([packOf(outputEvent('KEY=hunter2\nINFO: Found 1 target...\n'))], {}, 2);
    expect(items).toEqual([{ kind: 'output', text: 'INFO: Found 1 target...\n' }]);
  });
});
