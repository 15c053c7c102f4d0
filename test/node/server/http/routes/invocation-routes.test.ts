import { BinaryWriter } from '@bufbuild/protobuf/wire';
import { describe, expect, it } from 'vitest';
import type { InvocationView } from '../../../../../src/api/views/invocation-view.ts';
import type { TokenId } from '../../../../../src/base/ids.ts';
import { formatName } from '../../../../../src/content/cas/digest.ts';
import { NO_EVENTS } from '../../../../../src/invocations/invocation.ts';
import { jobId } from '../../../../src/builders.ts';
import { at, bytesOf } from '../../../../src/invocations/event-bytes.ts';
import { digestOf } from '../../../../support/digest-of.ts';
import { FakeBlobs } from '../fake-blobs.ts';
import { FakeCore } from '../fake-core.ts';
import { serve } from '../serving.ts';

const READER = { headers: { authorization: 'Bearer reader' } };

function events(value: string): Buffer {
  const writer = new BinaryWriter();
  for (let n = 0; n < 2000; n += 1) writer.bytes(bytesOf(at([12, 1], `--test_env=KEY_${n}=${value}`)));
  return Buffer.from(writer.finish());
}

/** A build that began at a level, in a cluster that has level 3 now. Its first pack ends inside an event. */
async function serveBuild(level: 2 | 3) {
  const [core, blobs] = [new FakeCore(), new FakeBlobs()];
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
    core.replica.state.invocations.set(id, { ...build, id, owner });
  }
  const { ask } = await serve(core);
  const listed = (await ask('GET', `/v1/invocations?job=${jobId(1)}`)).json();
  expect(listed).toMatchObject({ items: [{ id: 'a', job: jobId(1) }] });
  expect((await ask('GET', '/v1/invocations/c')).json()).toMatchObject({ job: null });
});
