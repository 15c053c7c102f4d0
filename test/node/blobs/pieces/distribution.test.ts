import { describe, expect, test } from 'vitest';
import { BLOB_LIMITS } from '../../../../node/blobs/bytes/limits.ts';
import { Distribution } from '../../../../node/blobs/pieces/distribution.ts';
import type { NodeId } from '../../../../src/base/ids.ts';
import { simulate } from './simulated-distribution.ts';

const [holder, first, second] = ['holder', 'first', 'second'] as unknown as readonly [NodeId, NodeId, NodeId];
const LIMITS = { ...BLOB_LIMITS, piecesSent: 2, receiverGoneMs: 1000 };
const ALL = new Set([holder, first, second]);

function report(have: readonly number[], avoid: readonly NodeId[] = []) {
  return { have: Uint8Array.from(have), underWay: [], avoid };
}

describe('a simulated distribution of 64 pieces', () => {
  test.each([
    { holders: 1, receivers: 10 },
    { holders: 2, receivers: 10 },
    { holders: 2, receivers: 40 },
  ])(
    'from $holders to $receivers members takes hardly longer than one copy, and readers get bytes all the time',
    (members) => {
      const { time, sent, pause } = simulate({ ...members, pieces: 64 });
      expect(time).toBeLessThan(1.5);
      expect(Math.max(...sent)).toBeLessThan(1.5);
      expect(pause).toBeLessThan(0.6);
    },
  );

  test('does not assign all pieces to the fastest holder', () => {
    const { sent } = simulate({ holders: 1, receivers: 10, pieces: 64, speed: 0.25 });
    expect(sent[0]).toBeLessThan(2);
  });

  test('does not wait for a member that sends slowly', () => {
    expect(simulate({ holders: 2, receivers: 10, pieces: 64, lastSpeed: 0.01 }).time).toBeLessThan(2);
  });

  test('to one member uses both holders', () => {
    expect(simulate({ holders: 2, receivers: 1, pieces: 64 }).sent).toEqual([0.5, 0.5, 0]);
  });
});

describe('a distribution', () => {
  test('assigns different pieces to members, which then exchange them', () => {
    const distribution = new Distribution(3, { ...LIMITS, piecesSent: 3 });
    distribution.setCopy(holder, 'complete');
    const now = { reachable: ALL, now: 0 };
    expect(distribution.assign(first, report([0, 0, 0]), { ...now, wanted: 1 })).toEqual([{ piece: 0, from: holder }]);
    expect(distribution.assign(second, report([0, 0, 0]), { ...now, wanted: 2 })).toEqual([
      { piece: 1, from: holder },
      { piece: 2, from: holder },
    ]);
    expect(distribution.assign(first, report([1, 0, 0]), { ...now, wanted: 0 })).toEqual([]);
    expect(distribution.assign(second, report([0, 1, 1]), { ...now, wanted: 1 })).toEqual([{ piece: 0, from: first }]);
  });

  test('limits the concurrent transfers of each member', () => {
    const distribution = new Distribution(8, LIMITS);
    distribution.setCopy(holder, 'complete');
    const order = { wanted: 8, reachable: ALL, now: 0 };
    expect(distribution.assign(first, report([0, 0, 0, 0, 0, 0, 0, 0]), order)).toHaveLength(2);
    expect(distribution.assign(second, report([0, 0, 0, 0, 0, 0, 0, 0]), order)).toEqual([]);
    // A repeated report without transfers means that the earlier ones have ended.
    expect(distribution.assign(first, report([0, 0, 0, 0, 0, 0, 0, 0]), order)).toHaveLength(2);
  });

  test('uses no member that failed, cannot be reached, or has lost its copy', () => {
    const distribution = new Distribution(1, LIMITS);
    distribution.assign(first, report([1]), { wanted: 0, reachable: ALL, now: 0 });
    distribution.assign(holder, report([0]), { wanted: 0, reachable: ALL, now: 0 });
    const order = { wanted: 1, reachable: ALL, now: 0 };
    expect(distribution.assign(second, report([0], [first]), order)).toEqual([]);
    expect(distribution.assign(second, report([0]), { ...order, reachable: new Set([holder]) })).toEqual([]);
    expect(distribution.assign(second, report([0]), order)).toEqual([{ piece: 0, from: first }]);
    distribution.setCopy(first, 'none');
    expect(distribution.assign(second, report([0]), order)).toEqual([]);
  });

  test('forgets a receiver that has not reported for long', () => {
    const distribution = new Distribution(2, LIMITS);
    distribution.assign(first, report([1, 0]), { wanted: 0, reachable: ALL, now: 0 });
    expect(distribution.assign(second, report([0, 0]), { wanted: 1, reachable: ALL, now: 1001 })).toEqual([]);
  });
});
