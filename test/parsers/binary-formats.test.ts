import { createHash } from 'node:crypto';
import { crc32, gzipSync } from 'node:zlib';
import { packTar } from 'modern-tar';
import { z } from 'zod';
import { decodeManifest, encodeManifest } from '../../node/backups/format/manifest.ts';
import { decodeIndex, encodeIndex } from '../../node/backups/format/pack-index.ts';
import { blobKey, decodeTotals, encodeTotals, readName } from '../../node/blobs/local/index-format.ts';
import { decodePackTable, encodePackTable } from '../../node/blobs/local/pack-files.ts';
import { BLOB_HEAD, BULK_PROTOCOL, COPY_PROGRESS, SHORT_PROTOCOL } from '../../node/blobs/peers/bulk-messages.ts';
import { jsonWithChecksum, parseWithChecksum } from '../../node/platform/fs/json-checksum.ts';
import { decodeError, encodeError } from '../../node/platform/libp2p/error-codec.ts';
import { BadFrame, PeerFrameDecoder, prefixLength } from '../../node/platform/libp2p/framing.ts';
import { decodeRpcFrame, encodeRpcFrame } from '../../node/platform/libp2p/rpc-channel.ts';
import { singleChunk } from '../../node/platform/streams/single-chunk.ts';
import { createFrameDecoder, encodeFrame } from '../../node/runner/protocol/frames.ts';
import { parsePlaces } from '../../node/worker/protocol/places.ts';
import { decodeGrowth } from '../../node/server/logs/log-mirror.ts';
import { DISPATCH } from '../../node/server/p2p/dispatch-messages.ts';
import { decodeJoinToken, encodeJoinToken, JOIN_TOKEN_PREFIX } from '../../node/server/p2p/join-token.ts';
import { decodeLogPieces, encodeLogFrame, encodeLogPiece, OPEN } from '../../node/server/p2p/open-messages.ts';
import { decodeMessage, encodeMessage } from '../../node/server/p2p/raft-codec.ts';
import { CONTROL, SNAPSHOT_META } from '../../node/server/replica/control-messages.ts';
import { type BackupHead, encodeBackup, readBackup } from '../../node/server/storage/backup-codec.ts';
import { decodeBlock, decodeEntries, encodeBlock, encodeEntries } from '../../node/server/storage/block-codec.ts';
import { encodeDump, readDump } from '../../node/server/storage/dump-codec.ts';
import {
  decodeHead,
  decodeSnapshot,
  EMPTY_HEAD,
  encodeHead,
  encodeSnapshot,
} from '../../node/server/storage/log-layout.ts';
import { seal, unseal } from '../../node/server/storage/sealed.ts';
import type { DatabaseRow } from '../../node/server/storage/state-database.ts';
import { decodeSegment, encodeSegment } from '../../layers/test-runs/run/history/segment.ts';
import { EXEC } from '../../node/worker/exec/exec-here.ts';
import { decodeFrame, encodeFrame as encodeSessionFrame } from '../../node/worker/protocol/frames.ts';
import type { NodeId } from '../../raft/types.ts';
import { SYSTEM } from '../../src/access/auth.ts';
import { Fault } from '../../src/base/errors.ts';
import type { TokenId } from '../../src/base/ids.ts';
import { decodeDirectory, encodeDirectory } from '../../src/content/cas/directory.ts';
import {
  decodeEntry,
  decodeProposal,
  decodeRecord,
  encodeEntry,
  encodeProposal,
  encodeRecord,
} from '../../src/state/codec.ts';
import { bufferedBlobs } from '../node/blobs/support.ts';
import { FakeBlobs } from '../node/server/http/fake-blobs.ts';
import { configuration, data, meta } from '../node/server/storage/log-builders.ts';
import { jobId, job } from '../node/server/storage/state-builders.ts';
import { describeParsers, inPieces } from './describe-parsers.ts';

const NODE = 'node-a' as NodeId;
const BLOB = { function: 'sha256', hash: 'ab'.repeat(32) } as const;
const entries = [data(7), { kind: 'noop', index: 8, term: 2 } as const, changeAt(9)];
function changeAt(index: number) {
  return { kind: 'configuration', index, term: 2, configuration: configuration('a', 'b') } as const;
}
const proposal = {
  principal: SYSTEM,
  origin: 'o',
  sequence: 1,
  commands: [{ kind: 'cancel', job: jobId(1), mode: 'any' } as const, { kind: 'clock' } as const],
};
const joinToken = encodeJoinToken({
  clusterId: 'c',
  key: Buffer.alloc(32, 7),
  addresses: ['127.0.0.1:8751'],
  id: 'i' as TokenId,
  secret: 's',
  expiresAt: 1,
});
const head: BackupHead = {
  level: 2,
  clusterId: 'c',
  node: 'n',
  version: '1',
  madeAt: '2030-01-01T00:00:00Z',
  snapshot: meta(9),
};

async function bytesOf(chunks: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const all: Uint8Array[] = [];
  for await (const chunk of chunks) all.push(chunk);
  return Buffer.concat(all);
}

async function* rows(): AsyncGenerator<DatabaseRow> {
  for (let at = 0; at < 5; at++) yield [`j${jobId(at)}`, Buffer.from(`value ${at}`)];
}

async function drain(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}

const crcOverRest = (bytes: Buffer): Uint8Array => {
  if (bytes.length >= 5) bytes.writeUInt32LE(crc32(bytes.subarray(5)), 1);
  return bytes;
};

const dump = await bytesOf(encodeDump(9, rows()));
const TAR = await packTar([
  { header: { name: `folder/${'long'.repeat(30)}`, size: 4 }, body: 'text' },
  { header: { name: 'link', type: 'symlink', linkname: 'folder', size: 0 } },
]);

describeParsers([
  {
    name: "a frame of a worker's session",
    samples: [encodeSessionFrame({ kind: 'call', id: 3, name: 'ended', body: { ends: [{ at: 1.5, data: dump }] } })],
    parse: (bytes) => decodeFrame(bytes, 1000),
  },
  { name: 'entries', samples: [encodeEntries(entries)], parse: decodeEntries },
  {
    name: 'a block of the log',
    samples: [encodeBlock(entries, { sequence: 3, previous: 2 })],
    parse: decodeBlock,
    repair: crcOverRest,
  },
  { name: "the log's head", samples: [encodeHead(EMPTY_HEAD)], parse: decodeHead, repair: crcOverRest },
  { name: "the log's snapshot record", samples: [encodeSnapshot(meta(3))], parse: decodeSnapshot, repair: crcOverRest },
  {
    name: 'a sealed record',
    samples: [seal({ term: 3, vote: 'x' })],
    parse: (bytes) => unseal(bytes, z.strictObject({ term: z.int(), vote: z.string() }), 'it'),
    repair: crcOverRest,
  },
  {
    name: 'a snapshot',
    samples: [dump],
    parse: async (bytes) => drain((await readDump(inPieces(bytes))).frames),
    repair: (bytes) => {
      if (bytes.length >= 4) bytes.writeUInt32LE(crc32(bytes.subarray(0, -4)), bytes.length - 4);
      return bytes;
    },
  },
  {
    name: 'a backup',
    samples: [await bytesOf(encodeBackup(head, inPieces(dump)))],
    parse: async (bytes) => drain((await readDump((await readBackup(inPieces(bytes))).dump)).frames),
    repair: (bytes) => Buffer.concat([bytes, createHash('sha256').update(bytes).digest()]),
  },
  {
    name: 'the index of a pack in a backup',
    samples: [
      encodeIndex(
        [
          { ...BLOB, size: 3 },
          { function: 'sha512', hash: 'cd'.repeat(64), size: 0 },
        ],
        Buffer.alloc(16),
      ).bytes,
    ],
    parse: decodeIndex,
  },
  {
    name: 'the manifest of a backup',
    samples: [
      encodeManifest({
        ...head,
        format: 1,
        state: { sha256: BLOB.hash, bytes: 1, index: 1, records: 1 },
        content: { blobs: 1, bytes: 1 },
        packs: [{ id: BLOB.hash, used: 'AQ==' }],
        missing: null,
        missingLogs: 0,
        keys: null,
      }).bytes,
    ],
    parse: (bytes) => decodeManifest(`-${createHash('sha256').update(bytes).digest('hex').slice(0, 16)}`, bytes),
  },
  {
    name: 'a Raft message',
    samples: [
      encodeMessage({
        kind: 'appendEntries',
        from: NODE,
        to: NODE,
        term: 3,
        prevLogIndex: 6,
        prevLogTerm: 1,
        entries,
        leaderCommit: 5,
        session: 's',
      }),
    ],
    parse: decodeMessage,
  },
  {
    name: 'a Raft snapshot message',
    samples: [encodeMessage({ kind: 'installSnapshot', from: NODE, to: NODE, term: 3, snapshot: meta(9) })],
    parse: decodeMessage,
  },
  {
    name: 'a join token',
    samples: [Buffer.from(joinToken.slice(JOIN_TOKEN_PREFIX.length), 'base64url')],
    parse: (bytes) => decodeJoinToken(JOIN_TOKEN_PREFIX + Buffer.from(bytes).toString('base64url')),
    repair: (bytes) => {
      createHash('sha256').update(bytes.subarray(6)).digest().copy(bytes, 0, 0, 6);
      return bytes;
    },
  },
  {
    name: 'a control request',
    samples: [
      CONTROL.encode({
        kind: 'propose',
        proposals: [Buffer.from('abc')],
        tokens: [{ id: 'a' as TokenId, secret: 'b' }],
      }),
    ],
    parse: CONTROL.decode,
  },
  {
    name: 'a control answer',
    samples: [CONTROL.encodeAnswer('members', { kind: 'members', members: [[NODE, ['/a']]] })],
    parse: (bytes) => CONTROL.decodeAnswer('members', bytes),
  },
  { name: 'the meta of a snapshot on its way', samples: [SNAPSHOT_META.encode(meta(9))], parse: SNAPSHOT_META.decode },
  {
    name: 'a dispatch answer',
    samples: [DISPATCH.encodeAnswer('renewLease', 'renewed')],
    parse: (bytes) => DISPATCH.decodeAnswer('renewLease', bytes),
  },
  {
    name: 'a request to start a process in a job',
    samples: [EXEC.encode({ kind: 'exec', by: 'a', job: jobId(1), attempt: 1, command: ['ls'], terminal: null })],
    parse: EXEC.decode,
  },
  { name: 'a request of a stream', samples: [OPEN.encode({ kind: 'snapshot' })], parse: OPEN.decode },
  {
    name: 'a request of the bulk network',
    samples: [BULK_PROTOCOL.encode({ kind: 'have', names: [`sha256:${BLOB.hash}`], keepMs: 5 })],
    parse: BULK_PROTOCOL.decode,
  },
  { name: 'the table of a pack', samples: [encodePackTable(bufferedBlobs(3, 10)).start], parse: decodePackTable },
  { name: 'the head of a blob', samples: [BLOB_HEAD.encode({ size: 7 })], parse: BLOB_HEAD.decode },
  {
    name: 'a part of a log',
    samples: [encodeLogPiece({ stream: 'stdout', at: '2030-01-01T00:00:00Z', data: Buffer.from('x'), offset: 7 })],
    parse: (bytes) => drain(decodeLogPieces(inPieces(bytes))),
  },
  { name: 'an error of a peer', samples: [encodeError(new Fault('noLeader', 'none'))], parse: decodeError },
  { name: 'a proposal', samples: [encodeProposal(proposal)], parse: decodeProposal },
  {
    name: 'an entry of the log',
    samples: [encodeEntry({ at: 1, proposals: [proposal, proposal] })],
    parse: decodeEntry,
  },
  {
    name: 'a record of the state',
    samples: [encodeRecord('job', job(jobId(1), 'running'))],
    parse: (bytes) => decodeRecord('job', bytes),
  },
  {
    name: 'a dispatch request',
    samples: [DISPATCH.encode({ kind: 'getAttemptWait', job: jobId(1), attempt: 1 })],
    parse: DISPATCH.decode,
  },
  {
    name: 'offsets in a log',
    samples: [OPEN.encodeAnswer('logTail', { stdout: 1, stderr: 2 })],
    parse: (bytes) => OPEN.decodeAnswer('logTail', bytes),
  },
  {
    name: 'the growth of logs',
    samples: [encodeLogFrame([0, 'stdout', '2030-01-01T00:00:00Z', Buffer.from('x'), 7])],
    parse: (bytes) => drain(decodeGrowth(inPieces(bytes))),
  },
  {
    name: 'a short request for a blob',
    samples: [SHORT_PROTOCOL.encode({ kind: 'read', name: `sha256:${BLOB.hash}`, start: 0, end: 9 })],
    parse: SHORT_PROTOCOL.decode,
  },
  {
    name: 'a short blob',
    samples: [SHORT_PROTOCOL.encodeAnswer('read', { size: 1, bytes: Buffer.from('x') })],
    parse: (bytes) => SHORT_PROTOCOL.decodeAnswer('read', bytes),
  },
  {
    name: 'short blobs',
    samples: [SHORT_PROTOCOL.encodeAnswer('readMany', { blobs: [Buffer.from('x'), null] })],
    parse: (bytes) => SHORT_PROTOCOL.decodeAnswer('readMany', bytes),
  },
  {
    name: 'a cached result',
    samples: [SHORT_PROTOCOL.encodeAnswer('readResult', { bytes: Buffer.from('x') })],
    parse: (bytes) => SHORT_PROTOCOL.decodeAnswer('readResult', bytes),
  },
  {
    name: 'holdings of blobs',
    samples: [
      BULK_PROTOCOL.encodeAnswer('have', {
        holdings: Buffer.of(0),
        disagrees: false,
        nearlyFull: false,
        leaving: false,
        leastCopies: 2,
      }),
    ],
    parse: (bytes) => BULK_PROTOCOL.decodeAnswer('have', bytes),
  },
  {
    name: 'the position of an upload',
    samples: [SHORT_PROTOCOL.encodeAnswer('append', { upload: { offset: 7, stored: false } })],
    parse: (bytes) => SHORT_PROTOCOL.decodeAnswer('append', bytes),
  },
  {
    name: 'the progress of a copy',
    samples: [COPY_PROGRESS.encode({ state: 'durable' })],
    parse: COPY_PROGRESS.decode,
  },
  { name: 'a key of the blob index', samples: [blobKey(BLOB).subarray(1)], parse: readName },
  { name: 'the totals of the blob index', samples: [encodeTotals({ blobs: 2, bytes: 300 })], parse: decodeTotals },
  {
    name: 'JSON with a checksum',
    samples: [jsonWithChecksum({ level: 5, names: ['a'] })],
    parse: (bytes) => parseWithChecksum(bytes.toString()),
    refusal: SyntaxError,
  },
  {
    name: 'the places of a worker',
    samples: ['0123456789abcdef,fedcba9876543210'],
    parse: (bytes) => parsePlaces(bytes.toString()),
  },
  { name: 'a frame of a request', samples: [encodeRpcFrame('request', 7, Buffer.from('x'))], parse: decodeRpcFrame },
  {
    name: 'frames between members',
    samples: [Buffer.concat([Buffer.from('one'), Buffer.from('two')].map(prefixLength))],
    parse: (bytes) => new PeerFrameDecoder(() => {}, { maxFrameBytes: 1024 }).push(bytes),
    refusal: BadFrame,
  },
  {
    name: 'frames of the runner',
    samples: [encodeFrame({ kind: 'stop', jobs: [1, 'two'] })],
    parse: (bytes) => createFrameDecoder().push(bytes),
  },
  {
    name: 'a folder of a tree',
    samples: [
      encodeDirectory({
        files: [{ name: 'a', digest: { ...BLOB, size: 3 }, executable: true, mode: 0o700 }],
        directories: [{ name: 'b', digest: { ...BLOB, size: 9 } }],
        symlinks: [{ name: 'c', target: 'a' }],
      }),
    ],
    parse: (bytes) => decodeDirectory(bytes, 'sha256'),
  },
  {
    name: 'a tar archive',
    samples: [TAR, gzipSync(TAR)],
    parse: (bytes) => new FakeBlobs().putArchive(singleChunk(bytes), 'project'),
  },
  {
    name: 'a segment of a test history',
    samples: [encodeSegment({ runs: [{ id: 'r', at: 1, pool: 'p' }], series: new Map([['t', [0, 21]]]) })],
    parse: decodeSegment,
  },
]);
