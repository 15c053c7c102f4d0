import { describe, expect, it } from 'vitest';
import { FEATURES } from '../../../src/base/features.ts';
import type { NamedContent } from '../../../src/content/content-name.ts';
import { storageOf } from '../../../src/state/index.ts';
import { changeNames, setProject, TestReplica } from '../builders.ts';
import { layered } from '../image-builders.ts';

const FULL = { ok: false, code: 'storageFull' };

/** The project `team` and those below it may store 150 bytes. */
function setUp(level: number) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level });
  replica.local(setProject('team', { limits: { storageBytes: 150 } }));
  return {
    set: (project: string, name: string, content: Partial<NamedContent>) =>
      replica.local(changeNames(['release', project, name], { digest: `d:${name}`, ...content }))[0],
    remove: (project: string, name: string) =>
      replica.local({ kind: 'changeNames', set: [], deleted: [{ space: 'release', project, name }], owner: null }),
    bytesOf: (project: string): number => storageOf(replica.state, project).files,
  };
}

describe('a blob that names share', () => {
  it('is charged once, until its last name is deleted', () => {
    const { set, remove, bytesOf } = setUp(FEATURES.blobSizesOfNames);
    set('team', '1', layered({ base: 100, one: 9 }));
    set('team', '2', layered({ base: 100, two: 19 }));
    expect(bytesOf('team')).toBe(130);
    expect(set('team', '3', layered({ base: 100, three: 20 }))).toMatchObject(FULL);
    remove('team', '1');
    expect(bytesOf('team')).toBe(120);
    remove('team', '2');
    expect(bytesOf('team')).toBe(0);
  });

  it('is charged for each size that its names give it, in whatever order they are deleted', () => {
    const { set, remove, bytesOf } = setUp(FEATURES.blobSizesOfNames);
    set('team', '1', layered({ base: 0 }));
    set('team', '2', layered({ base: 100 }));
    expect(bytesOf('team')).toBe(102);
    remove('team', '1');
    set('team', '3', layered({ base: 100 }));
    expect(bytesOf('team')).toBe(102);
  });

  it('is charged to each subproject, and once to the project above them', () => {
    const { set, bytesOf } = setUp(FEATURES.blobSizesOfNames);
    set('team/web', '1', layered({ base: 100 }));
    set('team/api', '2', layered({ base: 100 }));
    expect(bytesOf('team/api')).toBe(101);
    expect(bytesOf('team')).toBe(102);
  });

  it('is charged for each name and project at a lower level, as earlier versions do', () => {
    const { set, bytesOf } = setUp(FEATURES.blobSizesOfNames - 1);
    const content = { parts: ['d:base'], bytes: 60 };
    set('team/web', '1', content);
    set('team/api', '1', content);
    expect(bytesOf('team')).toBe(120);
    expect(set('team/web', '2', content)).toMatchObject(FULL);
    expect(set('other', '1', layered({ base: 1 }))).toMatchObject({ ok: false, code: 'needsUpgrade' });
  });
});
