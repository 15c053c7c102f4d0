import type { Mutation } from './mutant.ts';

/** Mutations that single tests use. They are kept here so that planted-mistakes.test.ts can check their texts. */

/** Makes half of an even number of voters count as a quorum. */
export const HALF_IS_ENOUGH: Mutation = {
  file: 'raft/quorum.ts',
  find: 'values[Math.floor(values.length / 2)]',
  replace: 'values[Math.floor((values.length - 1) / 2)]',
};

/** Sorts the voters' values in the wrong direction before the quorum's value is chosen. */
export const ASCENDING_QUORUM: Mutation = { file: 'raft/quorum.ts', find: 'right - left', replace: 'left - right' };

/** Adds two tables to the state, as a later version might. */
export const TWO_MORE_TABLES: Mutation = {
  file: 'src/state/tables/table-names.ts',
  find: 'const NAMED = {',
  replace: "const NAMED = { note: 'namedTables', noteLink: 'namedTables',",
};
