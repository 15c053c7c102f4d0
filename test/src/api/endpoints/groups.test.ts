import { expect, it } from 'vitest';
import { listGroups } from '../../../../src/api/endpoints/groups.ts';
import { createGroup, groupId, TestReplica } from '../../builders.ts';

function setUp(...made: readonly number[]) {
  const replica = TestReplica.founded();
  replica.local(...made.map((n) => createGroup(n)));
  return (limit: number, cursor?: string) => {
    const query = { limit, cursor, consistency: 'stale' } as const;
    const page = listGroups.answer?.(replica.state, { params: undefined, query, body: undefined }, NOW);
    if (page === undefined) throw new Error('the list answers nothing');
    return { ids: page.items.map(({ id }) => id), nextCursor: page.nextCursor };
  };
}

const NOW = { index: 1, loadOf: () => null, result: { ok: true }, sees: () => true } as const;

it('lists each group once on pages of any size, even if clock skew gave a newer one a smaller id', () => {
  const list = setUp(1, 4, 3, 2, 5);
  for (const limit of [1, 2, 3, 5, 9]) {
    const ids: string[] = [];
    let cursor: string | null = null;
    do {
      const page: ReturnType<typeof list> = list(limit, cursor ?? undefined);
      ids.push(...page.ids);
      cursor = page.nextCursor;
    } while (cursor !== null);
    expect(ids).toEqual([5, 4, 3, 2, 1].map(groupId));
  }
});

it('continues after a cursor whose group has been removed', () => {
  expect(setUp(1, 2)(5, groupId(3)).ids).toEqual([2, 1].map(groupId));
});
