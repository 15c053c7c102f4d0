import { expect, it } from 'vitest';
import { FEATURES } from '../../../../src/base/features.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { TestReplica } from '../../builders.ts';
import { listing, manifestsIn, push, signing, untag } from '../../image-builders.ts';

function setUp(commands: readonly Command[], level: number = FEATURES.unusedImages) {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level });
  replica.local(...commands);
  return { replica, replaced: () => manifestsIn(replica, 'replaced') };
}

/** A signed index for two platforms. */
const SIGNED = [
  push('amd'),
  push('arm'),
  push('index', ['main'], listing('amd', 'arm')),
  push('sig', [], signing('index')),
];

it('marks a manifest when its last tag is moved or deleted, but none that never had a tag', () => {
  const { replica, replaced } = setUp([push('byDigest'), push('1', ['main', 'stable']), push('2', ['main'])]);
  expect(replaced()).toEqual([]);
  replica.local(push('3', ['main']), untag('stable'));
  expect(replaced()).toEqual(['1', '2']);
});

it('marks what only the replaced manifest needs, and takes all marks back when it gets a tag', () => {
  const { replica, replaced } = setUp([...SIGNED, push('next', ['main'], listing('amd'))]);
  expect(replaced()).toEqual(['arm', 'index', 'sig']);
  replica.local(push('index', ['previous'], listing('amd', 'arm')));
  expect(replaced()).toEqual([]);
});

it('marks a manifest that two indexes list once both are replaced or deleted', () => {
  const both = [push('amd'), push('1', ['a'], listing('amd')), push('2', ['b'], listing('amd')), untag('a')];
  expect(setUp(both).replaced()).toEqual(['1']);
  expect(setUp([...both, untag('b')]).replaced()).toEqual(['1', '2', 'amd']);
  const deletion = { kind: 'deleteManifest', project: 'team', path: 'app', digest: 'd:2' } as const;
  expect(setUp([...both, deletion]).replaced()).toEqual(['1', 'amd']);
});

it('takes the mark back when an index lists the manifest, or it is pushed by its digest', () => {
  const { replica, replaced } = setUp([push('1', ['main']), push('2', ['main']), untag('main')]);
  replica.local(push('index', [], listing('1')), push('2'));
  expect(replaced()).toEqual([]);
});

it('keeps a signature as long as its subject, and no longer', () => {
  const { replica, replaced } = setUp([push('1', ['main']), push('early', ['sig'], signing('1')), untag('sig')]);
  expect(replaced()).toEqual([]);
  replica.local(untag('main'), push('late', [], signing('1')));
  expect(replaced()).toEqual(['1', 'early', 'late']);
});

it('does the same on members that have loaded the state', () => {
  const commands = [...SIGNED, push('sbom', [], signing('index'))];
  const applied = setUp(commands).replica;
  const loaded = setUp(commands).replica;
  loaded.reload();
  for (const replica of [applied, loaded]) replica.local(untag('main'));
  expect(loaded.last).toEqual(applied.last);
});

it('marks nothing below its level', () => {
  expect(setUp([...SIGNED, untag('main')], FEATURES.unusedImages - 1).replaced()).toEqual([]);
});
