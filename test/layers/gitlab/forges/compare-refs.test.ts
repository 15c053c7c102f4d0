import { expect, it } from 'vitest';
import { compareRefs, withPullRequests, inOrderOfRelease } from '../../../../layers/gitlab/forges/compare-refs.ts';
import { detach } from '../../../../layers/gitlab/state/restore.ts';
import { GitlabTables } from '../../../../layers/gitlab/state/tables.ts';
import type { Command } from '../../../../src/state/proposal.ts';
import { TestReplica } from '../../../src/builders.ts';
import { commitId, connectRepository, REPOSITORY_COMMANDS } from '../../../src/repository-builders.ts';

const { signal } = new AbortController();

it('starts no pipeline for a tag that is newer than a restored backup, but for branches and later tags', async () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  replica.local(connectRepository('app'));
  replica.system(REPOSITORY_COMMANDS.noteRepositoryRefs);
  const { state } = replica;
  const put = (table: { set(key: string, value: unknown): unknown }, key: string, value: unknown) =>
    table.set(key, value);
  detach({ state, put } as never, 'continue');

  const { repositories, repositoryEvents } = state.of(GitlabTables);
  const commits = new Map(['refs/heads/main', 'refs/tags/v1'].map((ref) => [ref, commitId(1)]));
  const forge = { openPullRequests: async () => [] };
  const propose = async (_by: unknown, commands: Command[]) => replica.system(...commands);
  const context = { replica: { state, propose } };
  const refsOfEvents = async () => {
    await compareRefs(
      context as never,
      repositories.get('app')!,
      await withPullRequests(forge as never, commits, signal),
      signal,
    );
    return Array.from(repositoryEvents.by.received.of('app').from(), ({ ref }) => ref);
  };
  expect(await refsOfEvents()).toEqual(['refs/heads/main']);
  commits.set('refs/tags/v2', commitId(1));
  // The branch gets no second event while its first one waits.
  expect(await refsOfEvents()).toEqual(['refs/heads/main', 'refs/tags/v2']);
});

it('records no green pull request after an interrupted connection', async () => {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 6 });
  replica.local(connectRepository('app'));
  const { repositories, repositoryHeads } = replica.state.of(GitlabTables);
  const statusesOf = async (commit: string) =>
    commit === commitId(1) ? [{ context: 'quorate', state: 'success' }] : [];
  const propose = async (_by: unknown, commands: Command[]) => replica.system(...commands);
  const context = { replica: { state: replica.state, propose }, forges: { clientOf: () => ({ statusesOf }) } };
  const branches = { source: null, target: 'main' };
  const refs = new Map([1, 2].map((number) => [`refs/pull/${number}/head`, { commit: commitId(number), branches }]));
  await compareRefs(context as never, repositories.get('app')!, refs, signal);
  expect([...repositoryHeads.keys()]).toEqual(['app refs/pull/2/head']);
});

it('starts the tags that it finds in the order of their versions', () => {
  const expected = ['heads/z', 'tags/v1.9.0', 'tags/v1.10', 'tags/v1.10.1-rc.2', 'tags/v1.10.1'].map(
    (ref) => `refs/${ref}`,
  );
  expect(inOrderOfRelease(expected.toReversed())).toEqual(expected);
});
