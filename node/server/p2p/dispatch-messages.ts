import { z } from 'zod';
import type { MemberReport, ReportedDigest } from './member-messages.ts';
import type { HandOver, BulkAddresses } from '../../blobs/api/blob-store.ts';
import { count, incarnation, jobId, nodeId, text } from '../../platform/messages/message-shapes.ts';
import { decodeAnswer, decodeRequest, encodeVersioned } from '../../platform/messages/versioned.ts';

/** Members of released versions send and expect these names. */
const SENT_KINDS = { getPosition: 'tellPosition', getBulkAddresses: 'tellWhereabouts' } as const;

function renamed<Kind extends keyof typeof SENT_KINDS>(kind: Kind) {
  return z.literal(SENT_KINDS[kind]).transform(() => kind);
}

/** Digests by table. */
const tableDigests = z.record(text, text).readonly();

/** Requests on the `dispatch` stream between members. */
const request = z.discriminatedUnion('kind', [
  /**
   * To the leader, from a node that runs jobs or has heard from a hosted runner, with the jobs that this one reported
   * about; answered by a `DispatchAnswer`.
   */
  z.object({ kind: z.literal('renewLease'), runner: nodeId, incarnation, jobs: z.array(jobId).optional() }),
  /** To the leader; answered by its `MemberReport`, or null when it does not lead. */
  z.object({ kind: z.literal('reportMembers') }),
  /** To any member; answered by its `MemberPosition`. */
  z.object({ kind: renamed('getPosition') }),
  /** To any member: the addresses at which it accepts blobs; answered by its `BulkAddresses`. */
  z.object({ kind: renamed('getBulkAddresses') }),
  /** To a member that is to be removed: it hands over its blobs; answered by its `HandOver`. */
  z.object({ kind: z.literal('handOverBlobs') }),
  /** To any member: whether it can accept data of this level, or to accept it for good; answered by `Prepared`. */
  z.object({ kind: z.literal('prepareLevel'), level: count, mode: z.enum(['check', 'prepare']) }),
  /** To the member that runs an attempt: what keeps it from starting; answered by its `AttemptWait`. */
  z.object({ kind: z.literal('getAttemptWait'), job: text, attempt: count }),
  /** To the leader: it raises the level of the cluster; answered by null. */
  z.object({ kind: z.literal('raiseLevel') }),
  /** To any member: the digest of its state at a log index; answered by its `ReportedDigest`. */
  z.object({ kind: z.literal('getStateDigest'), index: count }),
  /** To a member whose digests at `index` differ from these, which the majority has; answered by null. */
  z.object({ kind: z.literal('reportWrongState'), index: count, majority: tableDigests }),
]);
export type DispatchRequest = z.output<typeof request>;

/** `unknown`: the leader's state does not hold this incarnation as alive; it must register again. */
const renewal = z.enum(['renewed', 'notLeader', 'unknown']);
export type DispatchAnswer = z.output<typeof renewal>;

const position = z.object({
  commitIndex: count,
  appliedIndex: count,
  /** The time of its system clock. Absent in answers of older versions. */
  date: z.number().optional(),
  /** Whether its jobs run as root without a choice of its operator. Absent in answers of older versions. */
  rootJobs: z.boolean().optional(),
});
export type PositionAnswer = z.output<typeof position>;

const reportedMember = z.object({
  id: nodeId,
  matchIndex: count,
  isAlive: z.boolean(),
  isCaughtUp: z.boolean(),
  heardMsAgo: z.number().nullable(),
});
const report = z.object({
  term: count,
  lastIndex: count,
  commitIndex: count,
  members: z.array(reportedMember).readonly(),
  /** Absent in reports of older versions. */
  upgradeInMs: z.number().nullable().default(null),
  /** Absent in reports of older versions. */
  stateDifference: z
    .object({
      index: count,
      tables: z.array(text).readonly(),
      groups: z.array(z.array(nodeId).readonly()).readonly(),
    })
    .nullable()
    .default(null),
});

const BULK_ADDRESSES_MAX = 64;
/** Why a member does not accept data of a level; null: it does. */
const prepared = z.object({ obstacle: z.string().nullable() });
type Prepared = z.output<typeof prepared>;
const attemptWait = z.object({ reason: z.string().nullable() });
type AttemptWait = z.output<typeof attemptWait>;
const handOver = z.object({ left: count });
const reportedDigest = z.object({
  version: text,
  digest: z.union([z.enum(['computing', 'none']), tableDigests]),
});
const bulkAddresses = z.object({ addresses: z.array(text).max(BULK_ADDRESSES_MAX).readonly(), store: text });

export function encodeDispatchRequest(request: DispatchRequest): Uint8Array {
  const { kind } = request;
  return encodeVersioned(kind in SENT_KINDS ? { kind: SENT_KINDS[kind as keyof typeof SENT_KINDS] } : request);
}

export function encodeDispatchAnswer(
  message:
    | DispatchAnswer
    | MemberReport
    | PositionAnswer
    | BulkAddresses
    | HandOver
    | Prepared
    | AttemptWait
    | ReportedDigest
    | null,
): Uint8Array {
  return encodeVersioned(message);
}

/** @throws as `decodeRequest` */
export function decodeDispatchRequest(bytes: Uint8Array): DispatchRequest {
  return decodeRequest(request, bytes);
}

/** @throws as `decodeAnswer`, and so do the others */
export function decodeDispatchAnswer(bytes: Uint8Array): DispatchAnswer {
  return decodeAnswer(renewal, bytes);
}

export function decodeMemberReport(bytes: Uint8Array): MemberReport | null {
  return decodeAnswer(report.nullable(), bytes);
}

export function decodeMemberPosition(bytes: Uint8Array): PositionAnswer {
  return decodeAnswer(position, bytes);
}

export function decodeBulkAddresses(bytes: Uint8Array): BulkAddresses {
  return decodeAnswer(bulkAddresses, bytes);
}

export function decodePrepared(bytes: Uint8Array): Prepared {
  return decodeAnswer(prepared, bytes);
}

export function decodeAttemptWait(bytes: Uint8Array): AttemptWait {
  return decodeAnswer(attemptWait, bytes);
}

export function decodeReportedDigest(bytes: Uint8Array): ReportedDigest {
  return decodeAnswer(reportedDigest, bytes);
}

export function decodeHandOver(bytes: Uint8Array): HandOver {
  return decodeAnswer(handOver, bytes);
}
