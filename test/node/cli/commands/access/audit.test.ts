import { expect, it } from 'vitest';
import { hashAuditEntry } from '../../../../../src/access/audit/chain.ts';
import { type AuditEntry, NO_AUDIT } from '../../../../../src/access/audit/entry.ts';
import { listAudit } from '../../../../../src/api/endpoints/audit.ts';
import { toAuditView } from '../../../../../src/api/views/audit-view.ts';
import type { TokenId } from '../../../../../src/base/ids.ts';
import { answerJson } from '../../../../support/command-line/fake-api.ts';
import { useCommandLine } from '../../use-command-line.ts';

const cli = useCommandLine();

function chainOf(count: number): readonly AuditEntry[] {
  const entries: AuditEntry[] = [];
  for (let number = 1; number <= count; number += 1) {
    const who = { principal: 'token:ci\u001b[31m', token: 'ci-id' as TokenId, address: '10.0.0.7' };
    const what = { action: 'setQueue', kind: 'queue', objects: [`q${number}`], through: null, count: 1 };
    const where = { chain: 'settings', number, at: Date.UTC(2030, 0, 1), index: number } as const;
    const content = { ...where, ...who, ...what, project: null, refused: null };
    const linked = { ...content, previous: entries.at(-1)?.hash ?? '' };
    entries.push({ ...linked, hash: hashAuditEntry(linked) });
  }
  return entries;
}

/** Answers in pages of two. */
function serve(entries: readonly AuditEntry[]): void {
  const { number, hash } = entries.at(-1)!;
  const ends = { ...NO_AUDIT, settings: { number, hash } };
  cli.api.handler = ({ query }, response) => {
    const cursor = query.get('cursor');
    const from = cursor === null ? 0 : Number(cursor.split('.')[0]);
    const items = entries.toReversed().slice(from, from + 2);
    const isLast = from + 2 >= entries.length;
    answerJson(response, { items: items.map(toAuditView), nextCursor: isLast ? null : `${from + 2}.0`, ends });
  };
}

it('quorate audit shows who did what in a table, without control characters', async () => {
  serve(chainOf(3));
  const { stdout, stderr, code } = await cli.quorate(['audit', '--limit', '2']);
  expect(stdout.split('\n').slice(0, 3)).toEqual([
    'TIME                      WHO       FROM      ACTION    OBJECT    PROJECT  OUTCOME',
    '2030-01-01T00:00:00.000Z  token:ci  10.0.0.7  setQueue  queue q3           allowed',
    '2030-01-01T00:00:00.000Z  token:ci  10.0.0.7  setQueue  queue q2           allowed',
  ]);
  expect(code).toBe(0);
  expect(stderr).toBe('Showing the first 2; use --limit N to see more\n');
});

it('quorate audit verify names the first entry that was altered', async () => {
  const entries = chainOf(5);
  serve(entries);
  const sound = await cli.quorate(['audit', 'verify']);
  expect(sound.code).toBe(0);
  expect(sound.stdout).toMatch(/^settings: 5 entries, unaltered\naccess: 0 entries, unaltered\n/);
  serve(entries.map((entry) => (entry.number === 2 ? { ...entry, principal: 'token:eve' } : entry)));
  const altered = await cli.quorate(['audit', 'verify']);
  expect(altered).toMatchObject({ code: 1, stdout: expect.stringContaining('entry 2 is altered') });
});

it.each([
  ['1h', '2h', 2],
  ['1h', '1h', 2],
  ['2h', '1h', 0],
])('quorate audit --since %s --until %s exits with %i', async (since, until, code) => {
  serve(chainOf(1));
  expect((await cli.quorate(['audit', '--since', since, '--until', until])).code).toBe(code);
});

it.each(['2030-01-31T09:00:00+01', '2030-01-31 09:00 +0100'])(
  'the command and the API read the time %s',
  async (since) => {
    serve(chainOf(1));
    await cli.quorate(['audit', '--since', since]);
    expect(cli.api.requests[0]?.query.get('since')).toBe('2030-01-31T08:00:00.000Z');
    expect(listAudit.query?.parse({ since }).since).toBe(Date.UTC(2030, 0, 31, 8));
  },
);
