import { pino } from 'pino';
import { describe, expect, it } from 'vitest';
import { BLOB_LIMITS, type BlobLimits } from '../../../../node/blobs/bytes/limits.ts';
import { NeededBlobs } from '../../../../node/blobs/local/needed-blobs.ts';
import { digestOf } from '../../../support/digest-of.ts';
import { type BlobName, type Digest, formatName } from '../../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../../src/content/cas/directory.ts';
import { Fault, Rejection } from '../../../../src/base/errors.ts';

const treesOf = (trees: readonly string[]) => ({ trees, blobs: [] });
const textOf = (text: string): Digest => digestOf(Buffer.from(text));

/** Folders in memory that record how often each was read. */
class Folders {
  readonly stored = new Map<string, Uint8Array>();
  readonly reads: string[] = [];
  away = false;

  add(files: readonly string[], folders: readonly Digest[] = [], where: 'here' | 'nowhere' = 'here'): Digest {
    const bytes = encodeDirectory({
      files: files.map((name) => ({ name, digest: textOf(name), executable: false, mode: null })),
      directories: folders.map((digest, at) => ({ name: `folder${at}`, digest })),
      symlinks: [],
    });
    const digest = digestOf(bytes);
    if (where === 'here') this.stored.set(digest.hash, bytes);
    return digest;
  }

  async read({ hash }: BlobName): Promise<Uint8Array> {
    this.reads.push(hash);
    if (this.away) throw new Fault('peerUnreachable', 'a member is unreachable');
    const bytes = this.stored.get(hash);
    if (bytes === undefined) throw new Rejection('notFound', 'no member has it');
    return bytes;
  }
}

function setUp(limits: Partial<BlobLimits> = {}) {
  const folders = new Folders();
  const clock = { now: 0 };
  const needed = new NeededBlobs(
    { read: (name) => folders.read(name), logger: pino({ level: 'silent' }), clock: () => clock.now },
    { ...BLOB_LIMITS, ...limits },
  );
  return { folders, clock, needed };
}

describe('what jobs need', () => {
  it('is everything in their trees and nothing else', async () => {
    const { folders, needed } = setUp();
    const inner = folders.add(['deep']);
    const root = folders.add(['top'], [inner]);
    needed.change({ kind: 'all', needed: treesOf([formatName(root)]) });
    expect(await needed.mark()).toBe(true);
    for (const name of [root, inner, textOf('top'), textOf('deep')]) expect(needed.has(name)).toBe(true);
    for (let number = 0; number < 1000; number += 1) expect(needed.has(textOf(`other ${number}`))).toBe(false);
  });

  it('is unknown before the first report, and while a folder cannot be read', async () => {
    const { folders, needed } = setUp();
    expect(await needed.mark()).toBe(false);
    const root = folders.add(['top'], [folders.add(['deep'])]);
    needed.change({ kind: 'all', needed: treesOf([formatName(root)]) });
    folders.away = true;
    expect(await needed.mark()).toBe(false);
    folders.away = false;
    expect(await needed.mark()).toBe(true);
    expect(needed.has(textOf('deep'))).toBe(true);
  });

  it('is read once, although many trees contain the same folder repeatedly', async () => {
    const { folders, needed } = setUp();
    let folder = folders.add(['leaf']);
    for (let depth = 0; depth < 60; depth += 1) folder = folders.add([], [folder, folder]);
    const trees = [folder, folders.add(['a'], [folder]), folders.add(['b'], [folder])].map(formatName);
    needed.change({ kind: 'all', needed: treesOf(trees) });
    expect(await needed.mark()).toBe(true);
    expect(await needed.mark()).toBe(true);
    expect(folders.reads).toHaveLength(63);
    expect(needed.has(textOf('leaf'))).toBe(true);
  });

  it('grows immediately, and shrinks when space is required', async () => {
    const { folders, needed } = setUp();
    const [one, other] = [folders.add(['one']), folders.add(['other'])].map(formatName) as [string, string];
    needed.change({ kind: 'all', needed: treesOf([one]) });
    await needed.mark();
    needed.change({ kind: 'some', added: treesOf([other]), dropped: treesOf([one]) });
    await needed.mark();
    expect([needed.has(textOf('one')), needed.has(textOf('other'))]).toEqual([true, true]);
    expect(needed.forgetStale()).toBe(true);
    await needed.mark();
    expect([needed.has(textOf('one')), needed.has(textOf('other'))]).toEqual([false, true]);
    expect(needed.forgetStale()).toBe(false);
  });

  it('does not include the trees of jobs that ended before space was required', async () => {
    const { folders, needed } = setUp();
    needed.change({ kind: 'all', needed: treesOf([]) });
    const shared = folders.add(['shared']);
    const kept = folders.add(['kept'], [shared]);
    needed.change({ kind: 'some', added: treesOf([kept, shared].map(formatName)), dropped: treesOf([]) });
    for (let job = 0; job < 100; job += 1) {
      const tree = formatName(folders.add([`file${job}`]));
      needed.change({ kind: 'some', added: treesOf([tree]), dropped: treesOf([]) });
      needed.change({ kind: 'some', added: treesOf([]), dropped: treesOf([tree]) });
    }
    needed.change({ kind: 'some', added: treesOf([]), dropped: treesOf([formatName(shared)]) });
    expect(await needed.mark()).toBe(true);
    expect(folders.reads).toEqual([kept.hash, shared.hash]);
    expect(needed.has(textOf('shared'))).toBe(true);
  });

  it('may be uploaded later: a missing folder is looked up again after a while', async () => {
    const { folders, clock, needed } = setUp({ neededRetryMs: 100 });
    const late = folders.add(['late'], [], 'nowhere');
    needed.change({ kind: 'all', needed: treesOf([formatName(folders.add([], [late]))]) });
    expect(await needed.mark()).toBe(true);
    expect([needed.has(late), needed.has(textOf('late'))]).toEqual([true, false]);
    folders.add(['late']);
    clock.now = 100;
    await needed.mark();
    expect(needed.has(textOf('late'))).toBe(true);
  });

  it('includes single blobs, of which none is read', async () => {
    const { folders, needed } = setUp();
    const [layer, other] = [textOf('layer'), textOf('other')];
    needed.change({ kind: 'all', needed: { trees: [], blobs: [formatName(layer)] } });
    await needed.mark();
    expect([needed.has(layer), needed.has(other), folders.reads]).toEqual([true, false, []]);
    const none = treesOf([]);
    needed.change({ kind: 'some', added: { trees: [], blobs: [formatName(other)] }, dropped: none });
    needed.change({ kind: 'some', added: none, dropped: { trees: [], blobs: [formatName(layer)] } });
    await needed.mark();
    expect([needed.has(layer), needed.has(other)]).toEqual([true, true]);
    expect(needed.forgetStale()).toBe(true);
    expect([needed.has(layer), needed.has(other)]).toEqual([false, true]);
  });

  it('is unknown while there are too many folders', async () => {
    const { folders, needed } = setUp({ neededFolders: 8 });
    const trees = Array.from({ length: 20 }, (_, at) => formatName(folders.add([`file${at}`])));
    needed.change({ kind: 'all', needed: treesOf(trees) });
    expect(await needed.mark()).toBe(false);
    needed.change({ kind: 'some', added: treesOf([]), dropped: treesOf(trees.slice(2)) });
    expect(await needed.mark()).toBe(true);
  });
});
