import { expect, test } from 'vitest';
import { type Facts, type Keeping, verdictOn } from '../../../src/space/verdict.ts';

const NOW = 1000;
const LIMITS = {
  surplusAfterMs: 10,
  spareCopyBytes: 5,
  bucketUseEveryMs: 20,
  bucketIdleMs: 100,
  bucketGraceMs: 50,
  bucketUploadMs: 30,
};
const IDLE: Keeping = { project: 'a', kind: 'buildCache', lastUse: NOW - 100, keepUntil: null };
const RETAINED: Keeping = { project: 'a', kind: 'outputs', lastUse: NOW, keepUntil: NOW + 1 };
const LISTED = { keeping: IDLE, condemnedAt: null, isDamaged: false };

/** For each remover, facts on which the blob goes, and the changes that each make it stay. */
const CASES: readonly (readonly [Facts, string, Readonly<Record<string, readonly object[]>>])[] = [
  [
    { remover: 'eviction', need: 'overShare', areOtherCopiesPlaced: true, wasJustUsed: false },
    'givesWay',
    {
      needed: [{ need: 'needed' }],
      needsUnknown: [{ need: 'unknown' }],
      justUsed: [{ wasJustUsed: true }],
      unconfirmed: [{ areOtherCopiesPlaced: false }],
    },
  ],
  [
    {
      remover: 'surplus',
      keeping: IDLE,
      size: 6,
      need: 'none',
      hasBucket: true,
      areHoldersConfirmed: true,
      isPinned: false,
    },
    'heldByOthers',
    {
      inUse: [{ keeping: { ...IDLE, lastUse: NOW - 9 } }],
      spare: [{ size: 5 }],
      unrecordedRetention: [{ keeping: RETAINED }],
      pinned: [{ isPinned: true }],
      unconfirmed: [{ areHoldersConfirmed: false }],
    },
  ],
  [
    { remover: 'diskCache', keeping: IDLE, listing: LISTED, isSettled: true, evidence: 'seen', wasJustUsed: false },
    'inBucket',
    {
      notInBucket: [{ listing: null }, { listing: null, evidence: 'none' }],
      damagedInBucket: [{ listing: { ...LISTED, isDamaged: true } }],
      unrecordedUse: [{ listing: { ...LISTED, condemnedAt: NOW - 80 } }],
      unrecordedRetention: [{ keeping: RETAINED }],
      unsettled: [{ isSettled: false }],
      justUsed: [{ wasJustUsed: true }],
      unconfirmed: [{ evidence: 'none' }],
    },
  ],
  [
    { remover: 'expiry', keeping: IDLE, need: 'none' },
    'expired',
    {
      retained: [{ keeping: RETAINED }],
      inUse: [{ keeping: { ...IDLE, lastUse: NOW - 99 } }],
      needed: [{ need: 'needed' }, { need: 'overShare' }],
      needsUnknown: [{ need: 'unknown' }],
    },
  ],
  [
    { remover: 'condemned', condemnedAt: NOW - 50, need: 'overShare', isRetentionKnown: true },
    'graceOver',
    {
      needed: [{ need: 'needed' }],
      wrongClock: [{ condemnedAt: NOW + 21 }],
      inGrace: [{ condemnedAt: NOW - 49 }],
      needsUnknown: [{ need: 'unknown' }, { isRetentionKnown: false }],
    },
  ],
  [
    { remover: 'dropped', keeping: IDLE, condemnedAt: NOW - 79, wasJustUsed: false },
    'dropped',
    { unrecordedUse: [{ condemnedAt: NOW - 80 }, { keeping: RETAINED }], justUsed: [{ wasJustUsed: true }] },
  ],
  [
    { remover: 'object', isReferenced: false, round: NOW - 31 },
    'garbage',
    { referenced: [{ isReferenced: true }], uploadOpen: [{ round: NOW - 30 }] },
  ],
];

test.each(CASES.map(([facts, ...rest]) => [facts.remover, facts, ...rest] as const))(
  'the remover %s gets a reason for each verdict',
  (_, facts, reasonToGo, reasonsToStay) => {
    expect(verdictOn(facts, NOW, LIMITS)).toEqual({ stays: false, reason: reasonToGo });
    for (const [reason, changes] of Object.entries(reasonsToStay)) {
      for (const change of changes)
        expect(verdictOn({ ...facts, ...change }, NOW, LIMITS)).toEqual({ stays: true, reason });
    }
  },
);
