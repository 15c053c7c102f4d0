import { hash } from 'node:crypto';
import { create, toBinary } from '@bufbuild/protobuf';
import { expect, it, vi } from 'vitest';
import {
  ActionResultSchema,
  DirectorySchema,
  TreeSchema,
} from '../../../../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import {
  resultKey,
  ResultCache,
} from '../../../../../../layers/bazel/grpc/remote-execution/action-cache/result-cache.ts';
import { toDigestMessage } from '../../../../../../layers/bazel/grpc/translation/digests.ts';
import { Fault } from '../../../../../../src/base/errors.ts';
import type { ResultName } from '../../../../../../node/blobs/index.ts';
import { ProjectResults } from '../../../../../../node/blobs/results/project-results.ts';
import { formatDigest } from '../../../../../../src/content/cas/digest.ts';
import { digestOf } from '../../../../../support/digest-of.ts';
import { MemoryStore } from '../memory-store.ts';

const ACTION = digestOf(Buffer.from('an action'));
const TRUSTED = { instance: '', section: 'protected' } as const;
const BRANCH = { instance: '', section: 'unprotected' } as const;

const DISCARD_INDEX = 100;

function setUp({ isDisputed = false, lastDiscard = DISCARD_INDEX } = {}) {
  const stored = new Map<string, Uint8Array>();
  const ofProjects = new ProjectResults({ results: { get: async () => null, put: async () => {} }, clock: () => 0 });
  ofProjects.readDiscardsWith(async () => [{ project: 'default', index: lastDiscard }]);
  const results = {
    get: async ({ key }: ResultName, lookUp?: string) =>
      isDisputed && lookUp !== 'any' ? null : (stored.get(key) ?? null),
    put: async ({ key }: ResultName, bytes: Uint8Array) => void stored.set(key, bytes),
    lastDiscard: (project: string) => ofProjects.lastDiscard(project),
    keyOf: (name: ResultName) => ofProjects.keyOf(name),
  };
  const store = new MemoryStore();
  return { stored, store, cache: new ResultCache({ storeOf: () => store, results }) };
}

it('does not trust a result without outputs that version 0.1.0 cached', async () => {
  const { stored, cache } = setUp();
  stored.set(resultKey(TRUSTED, ACTION), toBinary(ActionResultSchema, create(ActionResultSchema, { exitCode: 0 })));
  expect(await cache.get(TRUSTED, ACTION)).toBeNull();
  await cache.put(TRUSTED, ACTION, create(ActionResultSchema, { stdoutRaw: Buffer.from('checked') }));
  const found = await cache.get(TRUSTED, ACTION);
  expect(Buffer.from(found?.stdoutRaw ?? []).toString()).toBe('checked');
  expect(toBinary(ActionResultSchema, found!)).toEqual(
    toBinary(ActionResultSchema, create(ActionResultSchema, { stdoutRaw: Buffer.from('checked') })),
  );
});

it('does not cache the result of a job that ended before a discard', async () => {
  const { cache } = setUp();
  const result = create(ActionResultSchema, { exitCode: 1 });
  await cache.putExecuted(TRUSTED, ACTION, result, { index: DISCARD_INDEX - 1, readAt: 0, arrival: 'late' });
  expect(await cache.get(TRUSTED, ACTION)).toBeNull();
  await cache.putExecuted(TRUSTED, ACTION, result, { index: DISCARD_INDEX + 1, readAt: 0, arrival: 'late' });
  expect(await cache.get(TRUSTED, ACTION)).toMatchObject({ exitCode: 1 });
});

it('shares no execution across a discard', async () => {
  const keyAfter = (lastDiscard: number) => setUp({ lastDiscard }).cache.shareKey(TRUSTED, ACTION);
  expect(await keyAfter(0)).toBe(resultKey(TRUSTED, ACTION));
  expect(new Set(await Promise.all([0, 7, 7, 9].map(keyAfter))).size).toBe(3);
});

const resultWith = (text: string) => create(ActionResultSchema, { stdoutRaw: Buffer.from(text) });

const INDEX = DISCARD_INDEX + 10;
const EXECUTED_AT = { uploaded: undefined, earlier: INDEX - 1, later: INDEX + 1 };

it.each([
  { arrival: 'replacing', cached: 'uploaded', served: 'executed' },
  { arrival: 'replacing', cached: 'earlier', served: 'executed' },
  { arrival: 'replacing', cached: 'later', served: 'later' },
  { arrival: 'waiting', cached: 'uploaded', served: 'uploaded' },
  { arrival: 'waiting', cached: 'later', served: 'later' },
  { arrival: 'reconnected', cached: 'uploaded', served: undefined },
  { arrival: 'reconnected', cached: 'earlier', served: 'executed' },
  { arrival: 'reconnected', cached: 'later', served: 'later' },
  { arrival: 'late', cached: 'earlier', served: 'executed' },
  { arrival: 'late', cached: 'later', served: 'later' },
  { arrival: 'late', cached: 'uploaded', served: 'uploaded' },
] as const)('serves $served after a $arrival client has found $cached', async ({ arrival, cached, served }) => {
  const { cache } = setUp();
  await cache.put(TRUSTED, ACTION, resultWith(cached), EXECUTED_AT[cached]);
  await cache.putExecuted(TRUSTED, ACTION, resultWith('executed'), { index: INDEX, readAt: 0, arrival });
  const found = await cache.get(TRUSTED, ACTION);
  expect(found === null ? undefined : Buffer.from(found.stdoutRaw).toString()).toBe(served);
});

it('lets no earlier execution follow a miss that has replaced an upload', async () => {
  const { cache } = setUp();
  await cache.put(TRUSTED, ACTION, resultWith('uploaded'));
  for (const index of [INDEX, INDEX + 1])
    await cache.putExecuted(TRUSTED, ACTION, resultWith('old'), { index, readAt: INDEX + 1, arrival: 'reconnected' });
  expect(await cache.get(TRUSTED, ACTION)).toBeNull();
});

it.each(['waiting', 'reconnected'] as const)(
  'lets a %s client replace a miss of an earlier execution',
  async (arrival) => {
    const { cache } = setUp();
    const index = DISCARD_INDEX + 1;
    await cache.put(TRUSTED, ACTION, resultWith('first'));
    await cache.putExecuted(TRUSTED, ACTION, resultWith('second'), { index, readAt: 0, arrival: 'reconnected' });
    await cache.putExecuted(TRUSTED, ACTION, resultWith('third'), { index: index + 1, readAt: 0, arrival });
    expect(Buffer.from((await cache.get(TRUSTED, ACTION))!.stdoutRaw).toString()).toBe('third');
  },
);

it.each(['waiting', 'reconnected', 'late'] as const)(
  'stores no result for a %s client while members disagree',
  async (arrival) => {
    const { cache, stored } = setUp({ isDisputed: true });
    await cache.put(TRUSTED, ACTION, create(ActionResultSchema, { stdoutRaw: Buffer.from('replacement') }));
    const earlier = create(ActionResultSchema, { stdoutRaw: Buffer.from('earlier') });
    await cache.putExecuted(TRUSTED, ACTION, earlier, { index: DISCARD_INDEX + 1, readAt: 0, arrival });
    expect(Buffer.concat([...stored.values()]).toString()).not.toContain('earlier');
  },
);

it('keeps protected results under the key of earlier versions', () => {
  expect(resultKey(TRUSTED, ACTION)).toBe(hash('sha256', `default\n${formatDigest(ACTION)}`));
});

it('gives an unprotected result only to unprotected callers, which prefer a protected one', async () => {
  const { cache } = setUp();
  await cache.put(BRANCH, ACTION, create(ActionResultSchema, { exitCode: 1 }));
  expect(await cache.get(TRUSTED, ACTION)).toBeNull();
  expect(await cache.get(BRANCH, ACTION)).toMatchObject({ exitCode: 1 });
  await cache.put(TRUSTED, ACTION, create(ActionResultSchema, { exitCode: 2 }));
  expect(await cache.get(BRANCH, ACTION)).toMatchObject({ exitCode: 2 });
});

it('returns a result with a directory only while all directories and files in it exist', async () => {
  const { store, cache } = setUp();
  const file = store.add(Buffer.from('content'));
  const inner = create(DirectorySchema, { files: [{ name: 'file', digest: toDigestMessage(file) }] });
  const innerDigest = store.add(toBinary(DirectorySchema, inner));
  const root = create(DirectorySchema, { directories: [{ name: 'inner', digest: toDigestMessage(innerDigest) }] });
  const rootDigest = store.add(toBinary(DirectorySchema, root));
  const tree = toBinary(TreeSchema, create(TreeSchema, { root, children: [inner] }));
  const treeDigest = toDigestMessage(store.add(tree));
  const rootDirectoryDigest = toDigestMessage(rootDigest);
  for (const directory of [{ treeDigest, rootDirectoryDigest }, { rootDirectoryDigest }]) {
    const outputDirectories = [{ path: 'out', ...directory }];
    await cache.put(TRUSTED, ACTION, create(ActionResultSchema, { outputDirectories }));
    expect(await cache.get(TRUSTED, ACTION)).not.toBeNull();
    for (const [name, bytes] of [
      ['file', Buffer.from('content')],
      ['inner', toBinary(DirectorySchema, inner)],
      ['root', toBinary(DirectorySchema, root)],
    ] as const) {
      store.lose(digestOf(bytes));
      expect(await cache.get(TRUSTED, ACTION), name).toBeNull();
      store.add(bytes);
    }
  }
});

it('counts a result as missing while the bucket with its tree fails, and keeps it', async () => {
  const { store, cache } = setUp();
  const treeDigest = toDigestMessage(store.add(toBinary(TreeSchema, create(TreeSchema, { root: {} }))));
  await cache.put(TRUSTED, ACTION, create(ActionResultSchema, { outputDirectories: [{ path: 'out', treeDigest }] }));
  vi.spyOn(store, 'readWhole').mockRejectedValueOnce(new Fault('bucketUnavailable', 'the bucket has failed'));
  expect(await cache.get(TRUSTED, ACTION)).toBeNull();
  expect(await cache.get(TRUSTED, ACTION)).not.toBeNull();
});
