import { describe, expect, it } from 'vitest';
import type { NewName } from '../../../../src/state/commands/names.ts';
import { changeNames, TestReplica } from '../../builders.ts';

function manifest(digest: string, some: Partial<NewName> = {}, ...tags: readonly string[]) {
  const content = { digest, ...some };
  return [`app@${digest}`, ...tags.map((tag) => `app:${tag}`)].map((name) =>
    changeNames(['image', 'team', name], content),
  );
}

const index = (...parts: readonly string[]) => ({ parts, attributes: { lists: 'manifests' } });
const DELETE = { kind: 'deleteManifest', project: 'team', path: 'app' } as const;

/** The images of two indexes, of which one is signed. */
function withImages(): TestReplica {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  replica.local(
    ...['d:1', 'd:2', 'd:3'].flatMap((digest) => manifest(digest)),
    ...manifest('d:tagged', {}, '1'),
    ...manifest('d:first', index('d:1', 'd:2', 'd:tagged'), 'first', 'latest'),
    ...manifest('d:second', index('d:2', 'd:3'), 'second'),
    ...manifest('d:signature', { attributes: { subject: 'd:first' } }),
    changeNames(['image', 'team', 'app:latest'], { digest: 'd:second' }),
  );
  return replica;
}

const names = (replica: TestReplica) => [...replica.state.names.values()].map(({ name }) => name).toSorted();

describe('the deletion of a manifest', () => {
  it('does the same on members that have loaded the state', () => {
    const applied = withImages();
    const loaded = withImages();
    loaded.reload();
    for (const replica of [applied, loaded]) {
      expect(replica.local({ ...DELETE, digest: 'd:2' })).toMatchObject([{ code: 'conflict' }]);
      expect(replica.local({ ...DELETE, digest: 'd:first' })).toEqual([{ ok: true }]);
      const left = ['app:1', 'app:latest', 'app:second', 'app@d:2', 'app@d:3', 'app@d:second', 'app@d:tagged'];
      expect(names(replica)).toEqual(left);
    }
    expect(loaded.last).toEqual(applied.last);
    expect(applied.local({ ...DELETE, digest: 'd:second' })).toEqual([{ ok: true }]);
    expect(names(applied)).toEqual(['app:1', 'app@d:tagged']);
  });

  it('does not go through all images of the project', () => {
    const replica = withImages();
    const images = replica.state.names.in('image', 'team');
    const iterate = (): never => {
      throw new Error('a search through all images');
    };
    Object.assign(images, { keys: iterate, values: iterate, entries: iterate, [Symbol.iterator]: iterate });
    expect(replica.local({ ...DELETE, digest: 'd:first' })).toEqual([{ ok: true }]);
  });
});
