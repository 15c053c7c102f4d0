import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { Fault, Rejection } from '../../../src/base/errors.ts';
import {
  decodeEntry,
  decodeProposal,
  decodeRecord,
  encodeEntry,
  encodeProposal,
  encodeRecord,
  packEntry,
} from '../../../src/state/codec.ts';
import type { NodeId } from '../../../src/base/ids.ts';
import type { Command, Proposal } from '../../../src/state/proposal.ts';
import {
  assign,
  assignSuccessor,
  ended,
  I1,
  jobId,
  LOCAL,
  R1,
  register,
  START,
  submit,
  TestReplica,
} from '../builders.ts';

const proposal: Proposal = {
  principal: LOCAL,
  origin: 'node',
  sequence: 2 ** 40,
  commands: [
    submit(1, { spec: { env: { A: 'ä\n', B: '' }, resources: { cpu: 0.5, custom: { license: 2 } }, labels: {} } }),
    register(R1, I1),
    ended(1, 1),
    { kind: 'clock' },
  ],
};
const code = (wanted: string) => expect.objectContaining({ code: wanted });

/** What older versions store and send. */
function stored(bytes: Uint8Array): unknown {
  return new Packr({ useRecords: false }).unpack(bytes.subarray(1));
}

describe('commands that were renamed', () => {
  const node = 'n' as NodeId;
  const placement = { runner: R1, incarnation: I1 };
  const commands: readonly (readonly [Command, object])[] = [
    [
      { kind: 'addWaiter', job: jobId(1) },
      { kind: 'holdJob', job: jobId(1), change: 'hold' },
    ],
    [
      { kind: 'removeWaiter', job: jobId(1) },
      { kind: 'holdJob', job: jobId(1), change: 'letGo' },
    ],
    [
      { kind: 'setDesiredRole', node, role: 'leave' },
      { kind: 'wishMember', node, wish: 'leave' },
    ],
    [
      { kind: 'forkCluster', clusterId: 'c', keep: node },
      { kind: 'refoundCluster', clusterId: 'c', keep: node },
    ],
    [
      { kind: 'assign', job: jobId(2), attempt: 1, placement, takesOverFrom: jobId(1) },
      { kind: 'assign', job: jobId(2), attempt: 1, placement, behind: jobId(1) },
    ],
  ];

  it.each(commands)('are stored under their older names: %j', (command, older) => {
    const bytes = encodeProposal({ ...proposal, commands: [command] });
    expect(stored(bytes)).toMatchObject({ commands: [older] });
    expect(decodeProposal(bytes).commands).toEqual([command]);
  });
});

describe('proposals and entries', () => {
  it('are decoded to the original values', () => {
    expect(decodeProposal(encodeProposal(proposal))).toEqual(proposal);
    const entry = { at: START, proposals: [proposal, { ...proposal, commands: [] }] };
    expect(decodeEntry(encodeEntry(entry))).toEqual({ ...entry, malformed: 0 });
    expect(decodeEntry(packEntry(START, []))).toEqual({ at: START, proposals: [], malformed: 0 });
  });

  it('are packed as other nodes encoded them, without being decoded', () => {
    const bytes = encodeProposal(proposal);
    const view = new Uint8Array(bytes.length + 20).subarray(7, 7 + bytes.length);
    view.set(bytes);
    expect(decodeEntry(packEntry(START, [view])).proposals).toEqual([proposal]);
  });

  it('can be read from any offset of a larger buffer', () => {
    const entry = encodeEntry({ at: START, proposals: [proposal] });
    const larger = new Uint8Array(entry.length + 3);
    larger.set(entry, 3);
    expect(decodeEntry(larger.subarray(3)).proposals).toEqual([proposal]);
  });

  it('of another version are refused', () => {
    const entry = encodeEntry({ at: START, proposals: [proposal] });
    entry[0] = 2;
    expect(() => decodeEntry(entry)).toThrow(Rejection);
    expect(() => decodeEntry(entry)).toThrow(code('wrongVersion'));
    expect(() => decodeProposal(Uint8Array.of(9, 1))).toThrow(code('wrongVersion'));
    expect(() => decodeProposal(new Uint8Array(0))).toThrow(code('corrupt'));
  });

  it('leave out a proposal that cannot be read, count it, and keep its neighbours', () => {
    const good = encodeProposal(proposal);
    const old = Uint8Array.from(good);
    old[0] = 0;
    const garbage = Uint8Array.of(1, 0xc1, 0xff);
    const notOne = encodeProposal({ origin: 'x', commands: [] } as never);
    const decoded = decodeEntry(packEntry(START, [old, good, garbage, notOne, new Uint8Array(0), good]));
    expect(decoded).toEqual({ at: START, proposals: [proposal, proposal], malformed: 4 });
  });

  it('with a proposal of a newer program are refused: other members can read it', () => {
    const newer = Uint8Array.from(encodeProposal(proposal));
    newer[0] = 2;
    expect(() => decodeEntry(packEntry(START, [newer]))).toThrow(code('wrongVersion'));
  });

  it('are reported as corrupt if their framing is broken', () => {
    const entry = encodeEntry({ at: START, proposals: [proposal, proposal] });
    for (let length = 0; length < entry.length; length += 1) {
      expect(() => decodeEntry(entry.subarray(0, length))).toThrow(code('corrupt'));
    }
    expect(() => decodeEntry(Uint8Array.from([...entry, 0]))).toThrow(code('corrupt'));
  });

  it('are either read or refused, whatever the bytes', async () => {
    const entry = encodeEntry({ at: START, proposals: [proposal] });
    const flips = fc.array(fc.tuple(fc.nat({ max: entry.length - 1 }), fc.integer({ min: 0, max: 255 })), {
      minLength: 1,
    });
    await fc.assert(
      fc.property(flips, (changes) => {
        const bytes = Uint8Array.from(entry);
        for (const [at, value] of changes) bytes[at] = value;
        try {
          TestReplica.founded().apply(decodeEntry(bytes).proposals);
        } catch (error) {
          expect(error instanceof Fault || error instanceof Rejection).toBe(true);
        }
      }),
      { numRuns: 500 },
    );
  });
});

describe('records', () => {
  it('are decoded to the original values', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1, { placement: { runner: R1, incarnation: I1 }, spec: { constraints: ['os != x'] } }));
    replica.system(ended(1, 1));
    for (const { table, value } of replica.disk.values()) {
      if (value !== null) expect(decodeRecord(table, encodeRecord(table, value as never))).toEqual(value);
    }
  });

  it('keep the older names of their fields', () => {
    const replica = TestReplica.withRunner();
    replica.local(submit(1), submit(2));
    replica.system(assign(1, 1), assignSuccessor(2, 1));
    const job = encodeRecord('job', replica.job(2));
    expect(stored(job)).toMatchObject({ current: { behind: { job: jobId(1) } } });
    expect(decodeRecord('job', job)).toEqual(replica.job(2));
    const node = { id: R1, addresses: [], http: null, version: '1', desiredRole: 'leave' } as const;
    expect(stored(encodeRecord('node', node))).toMatchObject({ wish: 'leave' });
    expect(decodeRecord('node', encodeRecord('node', node))).toEqual(node);
  });

  it('of another version are refused', () => {
    const bytes = encodeRecord('revived', { index: 1 });
    bytes[0] = 7;
    expect(() => decodeRecord('revived', bytes)).toThrow(code('wrongVersion'));
    expect(() => decodeRecord('revived', bytes.subarray(0, 0))).toThrow(code('corrupt'));
  });
});
