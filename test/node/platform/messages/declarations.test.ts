import { describe, expect, it } from 'vitest';
import { BLOB_HEAD, BULK_PROTOCOL } from '../../../../node/blobs/peers/bulk-messages.ts';
import { defineStream, noFields } from '../../../../node/platform/messages/declarations.ts';
import { encodeVersioned, MemberProtocol } from '../../../../node/platform/messages/member-protocol.ts';
import { DISPATCH } from '../../../../node/server/p2p/dispatch-messages.ts';
import { OPEN } from '../../../../node/server/p2p/open-messages.ts';
import { CONTROL, SNAPSHOT_META } from '../../../../node/server/replica/control-messages.ts';

const NONSENSE = [null, 7, 'x', [], {}, { kind: 'unheardOf' }, { kind: 'toString' }];
const FROM = { stdout: 0, stderr: 0 };
const HASH = 'a'.repeat(64);

const REQUESTS = {
  control: [
    CONTROL.decode,
    { kind: 'propose' },
    { kind: 'propose', proposals: 'all' },
    { kind: 'propose', proposals: [Buffer.from('x'), 'y'] },
    { kind: 'propose', proposals: [Buffer.alloc(17 * 1024 * 1024)] },
    { kind: 'changeMembership', node: 7, role: 'voter' },
    { kind: 'changeMembership', node: 'a', role: 'leader' },
    { kind: 'transfer', to: '' },
    { kind: 'fetchSnapshot', term: -1 },
  ],
  dispatch: [DISPATCH.decode, { kind: 'renewLease', runner: 'a' }, { kind: 'renewLease', incarnation: {} }],
  open: [
    OPEN.decode,
    { kind: 'log', job: '../../etc', attempt: 1, stream: 'both', follow: false, from: FROM, maxBytes: null },
    { kind: 'logTail', job: '../../etc', attempt: 1, lines: 1 },
  ],
  bulk: [
    BULK_PROTOCOL.decode,
    { kind: 'read', name: `sha256:../${HASH.slice(3)}`, start: 0, end: 1 },
    { kind: 'read', name: `sha256:${HASH}`, start: -1, end: 1 },
    { kind: 'read', name: `md5:${HASH}`, start: 0, end: 1 },
    { kind: 'have', names: Array.from({ length: 1025 }, () => `sha256:${HASH}`), keepMs: 0 },
    { kind: 'take', name: `sha256:${HASH}`, size: 1, keepUntil: 'ever' },
    { kind: 'take', name: `sha256:${HASH}`, size: 1.5, pins: [] },
  ],
} as const;

const ANSWERS = {
  control: [
    (bytes: Uint8Array) => CONTROL.decodeAnswer('members', bytes),
    { kind: 'changed', index: 'x' },
    { kind: 'members', members: [['a', 'b']] },
  ],
  renewal: [(bytes: Uint8Array) => DISPATCH.decodeAnswer('renewLease', bytes), 'never'],
  report: [
    (bytes: Uint8Array) => DISPATCH.decodeAnswer('reportMembers', bytes),
    { term: 1, lastIndex: 1, commitIndex: 1, members: [{ id: 'a' }] },
  ],
  blob: [BLOB_HEAD.decode, { size: -1 }],
  snapshot: [SNAPSHOT_META.decode, { index: 1, term: 1, configuration: { voters: 'a' } }],
} as const;

it.each(['tellPosition', 'tellWhereabouts', 'reportMembers'] as const)('sends %s as released versions do', (kind) => {
  expect(DISPATCH.encode({ kind })).toEqual(encodeVersioned({ kind }));
  expect(DISPATCH.decode(encodeVersioned({ kind }))).toEqual({ kind });
});

it('drops the fields of later versions, and completes the messages of earlier ones', () => {
  const request = encodeVersioned({ kind: 'propose', proposals: [], later: 1 });
  expect(CONTROL.decode(request)).toEqual({ kind: 'propose', proposals: [], tokens: [] });
  const indexes = { commitIndex: 2, appliedIndex: 1 };
  const answer = encodeVersioned({ ...indexes, later: 1 });
  expect(DISPATCH.decodeAnswer('tellPosition', answer)).toEqual({ ...indexes, rootJobs: false, warnings: [] });
});

it('a protocol cannot use a name twice', () => {
  expect(() => new MemberProtocol([defineStream('a', noFields), defineStream('a', noFields)])).toThrow(
    /name of its own/,
  );
});

describe('a malformed message of a member', () => {
  it.each(Object.entries(REQUESTS))('is refused with a code as a request on %s', (_name, [decode, ...some]) => {
    for (const message of [...NONSENSE, ...some]) {
      expect(() => decode(encodeVersioned(message))).toThrow(expect.objectContaining({ code: 'invalidRequest' }));
    }
  });

  it.each(Object.entries(ANSWERS))('counts as no answer (%s)', (_name, [decode, ...some]) => {
    for (const message of [7, [], {}, ...some]) {
      expect(() => decode(encodeVersioned(message))).toThrow(expect.objectContaining({ code: 'peerUnreachable' }));
    }
  });
});
