import { expect, it } from 'vitest';
import { TABLE_LETTERS } from '../../../../src/state/tables/tables.ts';

/** The letter of final jobs (state-keys.ts in node/server/storage). */
const FINAL_JOBS = 'f';

it('gives each table a letter of its own in the state database', () => {
  const letters = [...Object.values(TABLE_LETTERS), FINAL_JOBS];
  const taken = letters.filter((letter, i) => letters.indexOf(letter) !== i);
  expect(taken, 'letters that two tables have').toEqual([]);
  for (const letter of letters) expect(letter).toMatch(/^[a-z]$/);
});

it('keeps the letters of the tables, which stand in the databases of clusters', () => {
  expect(TABLE_LETTERS).toMatchObject({
    cluster: 'c',
    job: 'j',
    runner: 'r',
    node: 'n',
    token: 't',
    joinToken: 'o',
    idempotency: 'i',
    proposer: 'p',
    revived: 'v',
    removed: 'x',
    group: 'g',
    followUp: 'u',
    queue: 'q',
    schedule: 's',
    secret: 'k',
    log: 'e',
    invocation: 'b',
  });
});
