import { expect, it } from 'vitest';
import { judgeEvent, type RefFacts } from '../../../../../layers/gitlab/rules/forges/judge-event.ts';
import type { RepositoryEvent } from '../../../../../layers/gitlab/rules/forges/repository-event.ts';
import type { RepositoryHead } from '../../../../../layers/gitlab/rules/forges/repository.ts';
import { commitId } from '../../../../src/repository-builders.ts';

function judge(commit: number, facts: Partial<RefFacts>, fields: Partial<RepositoryEvent> = {}) {
  const event = { id: 'new', cause: 'delivery', ref: 'refs/heads/main', commit: commitId(commit), ...fields };
  const head = { commit: commitId(2), event: 'earlier' } as RepositoryHead;
  const known = {
    current: { commit: commitId(commit) },
    head,
    isRepeated: false,
  };
  return judgeEvent(event as RepositoryEvent & { ref: string }, { ...known, ...facts });
}

it('starts nothing for a repeated, late or invented delivery', () => {
  expect(judge(2, {})).toMatchObject({ stage: { kind: 'ignored' } });
  expect(judge(1, { current: { commit: commitId(2) } })).toMatchObject({ stage: { kind: 'superseded' } });
  expect(judge(3, { current: null })).toMatchObject({ kind: 'end', isRefGone: true });
});

it('leaves a branch that is back after its deletion to the delivery of its new push', () => {
  expect(judge(3, {}, { commit: null, isDeletion: true })).toMatchObject({
    stage: { kind: 'ignored' },
    isRefGone: false,
  });
  expect(judge(3, {}, { commit: null, cause: 'poll' })).toMatchObject({ kind: 'accept' });
});

it('runs a push that has waited for approval only because its delivery was late', () => {
  const head = { commit: commitId(2), event: 'earlier', isDoubted: true } as RepositoryHead;
  const pushedFrom = commitId(0);
  expect(judge(2, { head }, { pushedFrom })).toMatchObject({ kind: 'accept' });
  for (const fields of [{ commit: null }, { restartedBy: 'token:dev' }, { cause: 'poll' }] as const)
    expect(judge(2, { head }, { pushedFrom, ...fields })).toMatchObject({ stage: { kind: 'ignored' } });
});

it('takes neither a test of the webhook nor a replay for the push that has set a branch back', () => {
  const head = { commit: commitId(2), event: 'earlier', isDoubted: true } as RepositoryHead;
  const kindFor = (from: number, fields: object) =>
    judge(2, { head: { ...head, ...fields } }, { pushedFrom: commitId(from) }).kind;
  expect([1, 2, 3].map((from) => kindFor(from, { movedFrom: commitId(3) }))).toEqual(['end', 'end', 'accept']);
  expect([0, 1, 2].map((from) => kindFor(from, {}))).toEqual(['accept', 'end', 'end']);
  expect(judge(2, { head }, { ref: 'refs/tags/v1', commit: null }).kind).toBe('end');
});

it.each(['web', 'schedule'] as const)('fails a run by %s of a protected branch that nobody has pushed', (cause) => {
  const doubted = { commit: commitId(2), event: 'earlier', isDoubted: true } as RepositoryHead;
  for (const head of [undefined, doubted])
    expect(judge(2, { head, isProtected: true }, { cause })).toMatchObject({ stage: { kind: 'failed' } });
  expect(judge(2, { isProtected: true }, { cause })).toMatchObject({ kind: 'accept' });
  const ofTag = { cause, ref: 'refs/tags/v1' };
  expect(judge(2, { head: doubted, isProtected: true }, ofTag)).toMatchObject({ stage: { kind: 'failed' } });
  expect(judge(2, { head: undefined }, { cause })).toMatchObject({ kind: 'accept' });
});

it('runs a draft again once it is ready', () => {
  const head = { commit: commitId(2), event: 'earlier', isDraft: true } as RepositoryHead;
  expect(judge(2, { head })).toMatchObject({ kind: 'accept' });
  expect(judge(2, { head, current: { commit: commitId(2), isDraft: true } })).toMatchObject({ kind: 'end' });
});

it('runs a pull request again whose branch was renamed, but not one whose branch is gone', () => {
  const from = (source: string | null) => ({ commit: commitId(2), branches: { source, target: 'main' } });
  const head = { ...from('old'), event: 'earlier' } as RepositoryHead;
  expect(judge(2, { head, current: from('new') })).toMatchObject({ kind: 'accept' });
  expect(judge(2, { head, current: from(null) })).toMatchObject({ stage: { kind: 'ignored' } });
});

it('starts an old commit of a branch only for its pull request', () => {
  const head = { commit: commitId(2), event: null } as RepositoryHead;
  expect(judge(2, { head })).toMatchObject({ stage: { kind: 'ignored' } });
  expect(judge(2, { head, isSourceOfRequest: true })).toMatchObject({ kind: 'accept' });
});
