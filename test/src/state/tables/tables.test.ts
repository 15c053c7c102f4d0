import { describe, expect, it } from 'vitest';
import { AssertionError } from '../../../../src/base/errors.ts';
import { ChangeSet } from '../../../../src/state/tables/change-set.ts';
import { Table } from '../../../../src/state/tables/table.ts';
import { prefixesOf, type StateTable, TABLE_PREFIXES } from '../../../../src/state/tables/tables.ts';
import { TestReplica } from '../../builders.ts';

it('keeps the prefixes that are stored in the databases of clusters', () => {
  expect(TABLE_PREFIXES).toMatchObject({
    contentName: 'a',
    invocation: 'b',
    cluster: 'c',
    identityProvider: 'd',
    log: 'e',
    group: 'g',
    storedBytes: 'h',
    idempotency: 'i',
    job: 'j',
    secret: 'k',
    signingKey: 'l',
    gitlab: 'm',
    node: 'n',
    joinToken: 'o',
    proposer: 'p',
    queue: 'q',
    runner: 'r',
    schedule: 's',
    token: 't',
    followUp: 'u',
    revived: 'v',
    project: 'w',
    removed: 'x',
    exchange: 'y',
    audit: 'z',
  });
});

describe('a new table', () => {
  it('has its name as its prefix', () => {
    expect(prefixesOf([new Table('note', { feature: 'pools' }), new Table('noteLink2', { feature: 'pools' })])).toEqual(
      {
        note: '{note}',
        noteLink2: '{noteLink2}',
      },
    );
  });

  it.each(['', 'Note', '2note', 'my-note', 'my note', 'note}', 'größe', 'n'.repeat(33)])(
    'cannot be named %j',
    (name) => {
      expect(() => new Table(name, { feature: 'pools' })).toThrow(/camel case/);
    },
  );

  it('cannot be older than named tables', () => {
    expect(() => new Table('note', { feature: 'auditLog' })).toThrow(/not older/);
  });

  it.each(['', 'A', '{', 'ab'])('cannot have the letter %j', (letter) => {
    expect(() => new Table('note', { letter })).toThrow(/one letter/);
  });

  it.each([
    ['the name of another', new Table('secret', { feature: 'pools' }), /name secret/],
    ['a reserved name', new Table('claim', { feature: 'pools' }), /name claim/],
    ['the letter of another', new Table('note', { letter: 'k' }), /prefix k/],
    ['the letter of final jobs', new Table('note', { letter: 'f' }), /prefix f/],
  ])('cannot have %s', (_, table, message) => {
    expect(() => prefixesOf([new Table('secret', { letter: 'k' }), table])).toThrow(message);
  });

  it('is written only from its level on', () => {
    const notes = new Table<StateTable, string, string>('note' as StateTable, { feature: 'pools' });
    const replica = TestReplica.founded();
    const put = (value: string | null) => new ChangeSet(replica.state, { at: 0, index: 9 }).put(notes, 'a', value);

    replica.system({ kind: 'raiseLevel', level: 2 });
    expect(() => put('text')).toThrow(AssertionError);
    expect(() => put(null)).toThrow(AssertionError);
    expect(notes.size).toBe(0);

    replica.system({ kind: 'raiseLevel', level: 3 });
    put('text');
    expect(notes.get('a')).toBe('text');
  });
});
