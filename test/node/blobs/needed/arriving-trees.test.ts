import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFinished, test } from 'vitest';
import { BlobHost } from '../../../../node/blobs/blob-host.ts';
import { DiskJobTrees } from '../../../../node/worker/trees/job-trees.ts';
import type { ContentNeed } from '../../../../node/blobs/needed/needs.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { tempFolder } from '../../server/storage/temp-folder.ts';
import { sample } from '../support.ts';

const FILE_BYTES = 512 * 1024;
const DAY_MS = 24 * 60 * 60 * 1000;

/** A single member with room for 16 files. */
async function setUp() {
  const folder = await tempFolder();
  const keys = { privateKey: new Uint8Array(), clusterKey: new Uint8Array(), clusterId: 'test' };
  const host = await BlobHost.open(
    {
      folder: join(folder, 'blobs'),
      capacityBytes: 16 * FILE_BYTES,
      copies: 1,
      network: { self: 'a' as NodeId, ...keys, listen: { host: '127.0.0.1', port: 0 }, advertise: [] },
    },
    pino({ level: 'silent' }),
    () => expect.fail('a single member needs no network'),
  );
  onTestFinished(() => host.close());
  await host.membership.setMembers({ members: [], selfLeaves: false });
  host.space.needed.change({ kind: 'all', needed: [] });
  const places = { filesFolder: join(folder, 'inputs'), filesBytes: 0, outputBytes: 16 * FILE_BYTES };
  const trees = await DiskJobTrees.open(host.treeBlobs, places);
  let seed = 0;
  /** Stores the outputs of a job, and returns the digests of their files. */
  const keep = async (project: string, files: number): Promise<readonly Digest[]> => {
    const work = join(folder, project);
    await mkdir(work);
    const contents = Array.from({ length: files }, () => sample((seed += 1), FILE_BYTES));
    for (const [at, bytes] of contents.entries()) await writeFile(join(work, `file${at}`), bytes);
    const keepUntil = Date.now() + DAY_MS;
    await trees.keep({ work, outputs: null, patterns: ['*'], project, keepUntil, acknowledge: 'written' });
    return contents.map((bytes) => digestOf(bytes));
  };
  return { host, keep };
}

test('the outputs of a job do not evict each other, even if their project has the most new content', async () => {
  const { host, keep } = await setUp();
  for (const project of ['a', 'b', 'c']) await keep(project, 4);
  const outputs = await keep('shop', 7);
  expect(await host.store.missing(outputs)).toEqual([]);
});

test('outputs that do not fit beside what must stay are refused', async () => {
  const { host, keep } = await setUp();
  const lasting = await keep('images', 12);
  const needs = lasting.map((blob): ContentNeed => ({
    project: 'images',
    use: 'names',
    content: 'blob',
    digest: formatName(blob),
  }));
  host.space.needed.change({ kind: 'all', needed: needs });
  await expect(keep('shop', 7)).rejects.toMatchObject({ code: 'diskFull' });
});
