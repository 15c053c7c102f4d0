import { expect, it, vi } from 'vitest';
import { BlobFinder } from '../../../../node/layers/registry/repository.ts';
import { repositoryOf } from '../../../../src/content/images/repository.ts';
import { changeNames, TestReplica } from '../../../src/builders.ts';

const APP = repositoryOf('team/app');

it('a blob is searched in the manifests of a repository once, and found as long as one of them lists it', () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 2 });
  const manifest = (name: string, ...parts: string[]) => changeNames(['image', 'team', name], { parts });
  replica.local(manifest('app@sha256:1', 'sha256:a', 'sha256:b'), manifest('other@sha256:2', 'sha256:c'));
  const { state } = replica;
  const search = vi.spyOn(state.names, 'in');
  const finder = new BlobFinder();
  /** Whether it is found, and whether all manifests were searched: two names are looked up first. */
  const has = (digest: string) => {
    search.mockClear();
    return [finder.has(state, APP, digest), search.mock.calls.length > 2];
  };
  expect([has('sha256:a'), has('sha256:a'), has('sha256:b')]).toEqual([
    [true, true],
    [true, false],
    [true, false],
  ]);
  expect([has('sha256:c'), has('sha256:new')]).toEqual([
    [false, true],
    [false, false],
  ]);
  replica.local(manifest('app@sha256:3', 'sha256:b'));
  const deleted = [{ space: 'image', project: 'team', name: 'app@sha256:1' }];
  replica.local({ kind: 'changeNames', set: [], deleted, owner: null });
  expect([has('sha256:a')[0], has('sha256:b')[0]]).toEqual([false, true]);
});
