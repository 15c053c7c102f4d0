import { hash } from 'node:crypto';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { BlobHost } from '../../../../node/blobs/blob-host.ts';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { Fault } from '../../../../src/base/errors.ts';
import { FEATURES } from '../../../../src/base/features.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { CacheDiscardRecord } from '../../../../src/state/tables/records.ts';
import { IDS, startMembers } from './start-members.ts';

const KEY = hash('sha256', 'an action');
const DAY_MS = 24 * 60 * 60_000;

async function put(member: BlobHost, text: string, project = 'web'): Promise<void> {
  await member.results.put({ project, key: hash('sha256', project + KEY) }, Buffer.from(text));
}

async function get(member: BlobHost, project = 'web'): Promise<string | null> {
  const bytes = await member.results.get({ project, key: hash('sha256', project + KEY) });
  return bytes === null ? null : Buffer.from(bytes).toString();
}

/** Three members that all have the result `bad`. Their monotonic clock moves only with `pass`. */
async function startWithResult(level: number = FEATURES.missedResults) {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const members = await startMembers(undefined, level);
  await put(members.a, 'bad');
  for (const member of [members.a, members.b, members.c]) expect(await get(member)).toBe('bad');
  return {
    ...members,
    pass: (ms: number) => void clock.mockReturnValue(performance.now() + ms),
    /** Fails the requests on these links, such as `ac`, although the members still count as connected. */
    cut(...links: readonly string[]) {
      members.network.intercept = (from, to) => {
        if (links.includes([from, to].toSorted().join(''))) throw new Fault('peerUnreachable', 'the link is cut');
      };
    },
  };
}

describe.each([FEATURES.missedResults - 1, FEATURES.missedResults])('at level %i, a replaced result', (level) => {
  test.each([0, -DAY_MS, DAY_MS])('does not return from a restart with a clock that moved by %i ms', async (ms) => {
    const { a, c, start } = await startWithResult(level);
    await c.close();
    await put(a, 'good');
    using _ = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + ms);
    expect(await get(await start('c' as NodeId))).toBe('good');
  });

  test('does not return from a member that connects again', async () => {
    const { a, c, cut } = await startWithResult(level);
    const report = (connected: boolean) => {
      const members = IDS.slice(0, 2).map((id) => ({ id, addresses: [id], store: null, connected, leaving: false }));
      return c.membership.setMembers({ members, selfLeaves: false });
    };
    cut('ac', 'bc');
    await report(false);
    await put(a, 'good');
    cut();
    await report(true);
    expect(await get(c)).toBe('good');
  });

  test('is a miss while only one other member can be asked', async () => {
    const { a, c, start } = await startWithResult(level);
    await c.close();
    await put(a, 'good');
    await a.close();
    expect(await get(await start('c' as NodeId))).toBeNull();
  });
});

describe('a member that has not noticed that it was cut off', () => {
  test('has a miss once its lease has ended, and the new result when it reaches the others', async () => {
    const { a, c, cut, pass } = await startWithResult();
    cut('ac', 'bc');
    await put(a, 'good');
    pass(BLOB_LIMITS.resultLeaseMs);
    expect(await get(c)).toBeNull();
    cut();
    expect(await get(c)).toBe('good');
  });

  test('learns of the write from a third member', async () => {
    const { a, c, cut, pass } = await startWithResult();
    cut('ac');
    await put(a, 'good');
    pass(BLOB_LIMITS.resultLeaseMs);
    expect(await get(c)).toBeNull();
  });

  test('learns of the write although the others have restarted since', async () => {
    const { a, b, c, cut, pass, start } = await startWithResult();
    cut('ac', 'bc');
    await put(a, 'good');
    await Promise.all([a.close(), b.close()]);
    await Promise.all([start('a' as NodeId), start('b' as NodeId)]);
    cut();
    pass(BLOB_LIMITS.resultLeaseMs);
    expect(await get(c)).toBe('good');
  });
});

describe('a hit', () => {
  test('needs the other members only once after a restart', async () => {
    const { c, start, sent } = await startWithResult();
    await c.close();
    const restarted = await start('c' as NodeId);
    expect(await get(restarted)).toBe('bad');
    sent.length = 0;
    expect(await get(restarted)).toBe('bad');
    expect(sent).toEqual([]);
  });

  test('needs only the lease while another member is down', async () => {
    const { a, b, c, sent, pass } = await startWithResult();
    await c.close();
    await put(a, 'good');
    pass(BLOB_LIMITS.resultLeaseMs);
    sent.length = 0;
    for (const member of [a, b, a, b]) expect(await get(member)).toBe('good');
    expect(sent).toEqual(['readMissedMark', 'readMissedMark']);
  });
});

describe('a discard', () => {
  test('hides the earlier results of its project at every member, and no others', async () => {
    const { a, b, c, pass } = await startWithResult();
    await put(a, 'other', 'web/shop');
    const discards: CacheDiscardRecord[] = [];
    for (const { results } of [a, b, c])
      results.readDiscardsWith(async (after) => discards.filter(({ index }) => index > after));
    for (const index of [7, 9]) {
      discards[0] = { project: 'web', index };
      pass(LIMITS.cacheDiscardMs);
      for (const member of [a, b, c]) expect(await get(member)).toBeNull();
      await put(b, 'new');
      expect(await get(c)).toBe('new');
    }
    expect(await get(c, 'web/shop')).toBe('other');
  });

  test('may be unknown to a member without a leader, which therefore has a miss', async () => {
    const { c, pass } = await startWithResult();
    c.results.readDiscardsWith(() => Promise.reject(new Fault('noLeader', 'there is no leader')));
    pass(LIMITS.cacheDiscardMs);
    expect(await get(c)).toBeNull();
  });
});
