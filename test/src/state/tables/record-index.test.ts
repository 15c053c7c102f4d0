import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Table } from '../../../../src/state/tables/table.ts';

interface Row {
  readonly key: string;
  readonly term: number | null;
  readonly rank: number;
}

function newTable() {
  return new Table<'pool', string, Row>('pool').withIndexes({
    rank: { termOf: ({ term }) => term, compare: (a, b) => a.rank - b.rank },
  });
}

function expectIndexed(table: ReturnType<typeof newTable>, rank: number): void {
  const sorted = [...table.values()].toSorted((a, b) => a.rank - b.rank || (a.key < b.key ? -1 : 1));
  const place = (row: Row): boolean => row.rank < rank;
  expect(new Set(table.by.rank.terms())).toEqual(new Set(sorted.flatMap(({ term }) => term ?? [])));
  for (const term of [0, 1]) {
    const rows = sorted.filter((row) => row.term === term);
    const selection = table.by.rank.of(term);
    expect(selection.size).toBe(rows.length);
    expect([...selection.from()]).toEqual(rows);
    expect([...selection.from(place)]).toEqual(rows.filter((row) => !place(row)));
    expect([...selection.before(place)]).toEqual(rows.filter(place).toReversed());
  }
}

it('finds what a search through the table finds, whatever the order of the changes was', async () => {
  const row = fc.record({
    key: fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'),
    term: fc.constantFrom(null, 0, 1),
    rank: fc.nat(3),
  });
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.constantFrom('set', 'delete'), row), { size: 'medium' }), (changes) => {
      const table = newTable();
      for (const [change, one] of changes) {
        if (change === 'set') table.set(one.key, one);
        else table.delete(one.key);
        expectIndexed(table, one.rank);
      }
    }),
  );
});

it.each([1, 7919])('keeps the order of records that fill several chunks, added in steps of %i', (step) => {
  const table = newTable();
  for (let n = 0; n < 3000; n += 1) table.set(`k${n}`, { key: `k${n}`, term: 0, rank: (n * step) % 3000 });
  expectIndexed(table, 1536);
  for (const { key, rank } of table.values()) if (rank < 1100 || rank % 3 === 0) table.delete(key);
  expectIndexed(table, 2048);
  table.clear();
  expectIndexed(table, 0);
});
