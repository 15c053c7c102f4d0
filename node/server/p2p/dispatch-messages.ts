import type { Logger } from 'pino';
import { z } from 'zod';
import type { NodeId } from '../../../src/base/ids.ts';
import { poolName } from '../../../src/pools/settings.ts';
import { count, defineCall, incarnation, jobId, nodeId, noFields, text } from '../../platform/messages/declarations.ts';
import { MemberProtocol } from '../../platform/messages/member-protocol.ts';
import type { PeerNetwork } from './network.ts';
import { storageReport } from './storage-report.ts';

const BULK_ADDRESSES_MAX = 64;

const lease = z.object({
  runner: nodeId,
  incarnation,
  /** At a hosted runner: those that it has reported about. */
  jobs: z.array(jobId).readonly().optional(),
});
const renewalRequest = lease.extend({
  /** At a member: the silence after which its jobs have stopped. */
  lostAfterMs: count.optional(),
});
export type RenewalRequest = z.output<typeof renewalRequest>;

/** `unknown`: this incarnation is not alive in the leader's state; it must register again. */
const renewal = z.enum(['renewed', 'notLeader', 'unknown']);
export type Renewal = z.output<typeof renewal>;

/** What a member reports about itself. Older versions send only the indexes. */
const position = z.object({
  commitIndex: count,
  appliedIndex: count,
  /** The time of its system clock. */
  date: z.number().optional(),
  /** Whether its jobs run as root because its operator configured no user. */
  rootJobs: z.boolean().default(false),
  /** Those that should be the same on all members, by their flags. */
  settings: z.record(text, text).readonly().optional(),
  warnings: z
    .array(z.object({ code: text, detail: z.string() }))
    .readonly()
    .default([]),
});

export interface MemberPosition extends Omit<z.output<typeof position>, 'date'> {
  /** `date` minus the monotonic time of the receiver when it read that, so that clocks can be compared. Null: no `date`. */
  readonly clock: number | null;
}

const reportedMember = z.object({
  id: nodeId,
  /** The member has durably stored the log up to this index. */
  matchIndex: count,
  /** Whether it has responded within an election timeout. */
  isAlive: z.boolean(),
  /** Whether its log is close enough to the leader's to vote. */
  isCaughtUp: z.boolean(),
  /** Time since its last response; null if it has not responded since this leader was elected. */
  heardMsAgo: z.number().nullable(),
});

/** The members have different states, and no majority has the same. */
const stateDifference = z.object({
  /** The log index at which they were compared. */
  index: count,
  /** The tables whose records differ. */
  tables: z.array(text).readonly(),
  /** Members with equal states. */
  groups: z.array(z.array(nodeId).readonly()).readonly(),
});
export type StateDifference = z.output<typeof stateDifference>;

/** What the leader knows about the other members. Older versions omit the fields that have defaults. */
const report = z.object({
  term: count,
  lastIndex: count,
  commitIndex: count,
  members: z.array(reportedMember).readonly(),
  /** Time until the level of the cluster is raised without a request; null when that is not planned. */
  upgradeInMs: z.number().nullable().default(null),
  /** Null: there is none, or a majority agreed and the others had to stop. */
  stateDifference: stateDifference.nullable().default(null),
});
export type MemberReport = z.output<typeof report>;

/** `check`: whether a member could accept data of a level. `prepare`: it commits to that level permanently. */
const levelRequest = z.enum(['check', 'prepare']);
export type LevelRequest = z.output<typeof levelRequest>;

/** Digests by table. */
const tableDigests = z.record(text, text).readonly();
const reportedDigest = z.object({
  /** Of the program: only equal versions are compared. */
  version: text,
  /** `computing`: ask again. `none`: the member did not compute it at this index. */
  digest: z.union([z.enum(['computing', 'none']), tableDigests]),
});
export type ReportedDigest = z.output<typeof reportedDigest>;

/** Requests on the `dispatch` stream between members. */
export const DISPATCH = new MemberProtocol([
  /** To the leader, from a node that runs jobs or serves a hosted runner. */
  defineCall('renewLease', renewalRequest, renewal),
  /** To the leader, for the workers and hosted runners that the sender has heard from. The answers have the same order. */
  defineCall('renewLeases', z.object({ renewals: z.array(lease).readonly() }), z.array(renewal).readonly()),
  /** To the leader, from level 5. False: it has not renewed the lease of the group. */
  defineCall('renewGroupLease', z.object({ group: text }), z.boolean()),
  /** To the leader: the member through which a worker last renewed its lease. */
  defineCall('locateSession', z.object({ worker: nodeId }), nodeId.nullable()),
  /** To the leader. Other members answer null. */
  defineCall('reportMembers', noFields, report.nullable()),
  /** To any member. */
  defineCall('tellPosition', noFields, position),
  /** To any member: the addresses at which it accepts blobs. */
  defineCall(
    'tellWhereabouts',
    noFields,
    z.object({ addresses: z.array(text).max(BULK_ADDRESSES_MAX).readonly(), store: text }),
  ),
  /** To any member: what its blobs are used for, and how full its own limits are. */
  defineCall('getStorage', noFields, storageReport),
  /** To a member that is to be removed: it hands over its blobs. */
  defineCall('handOverBlobs', noFields, z.object({ left: count })),
  /** To any member: `obstacle` says why it cannot accept data of this level. */
  defineCall(
    'prepareLevel',
    z.object({ level: count, mode: levelRequest }),
    z.object({ obstacle: z.string().nullable() }),
  ),
  /** To the member that runs an attempt: what keeps it from starting. */
  defineCall(
    'getAttemptWait',
    z.object({ job: text, attempt: count, worker: nodeId.optional() }),
    z.object({ reason: z.string().nullable() }),
  ),
  /** To any member: whether it has the session of a worker. */
  defineCall('hasSession', z.object({ worker: nodeId }), z.boolean()),
  /** To any member: the place of a worker that answers on a session there. */
  defineCall('probeWorker', z.object({ worker: nodeId }), text.nullable()),
  /** To a member with the engine: the dry run of a pool's file, which is JSON. */
  defineCall(
    'checkPool',
    z.object({ name: poolName, file: z.string() }),
    z.object({ isAccepted: z.boolean(), message: z.string() }),
  ),
  /** To the leader: it raises the level of the cluster. */
  defineCall('raiseLevel', noFields, z.null()),
  /** From the leader to any member: stores `key`, or without one makes its keys those of this phase of a rotation. */
  defineCall(
    'updateKeys',
    z.object({
      rotation: count,
      phase: z.enum(['distributing', 'switching', 'closing', 'done']),
      key: z.base64url().length(43).optional(),
    }),
    z.null(),
  ),
  /** To any member: the digest of its state at a log index. */
  defineCall('getStateDigest', z.object({ index: count }), reportedDigest),
  /** To a member whose digests at `index` differ from these, which the majority has. */
  defineCall('reportWrongState', z.object({ index: count, majority: tableDigests }), z.null()),
]);

export type DispatchRequest = ReturnType<typeof DISPATCH.decode>;
export type KeyRequest = Extract<DispatchRequest, { kind: 'updateKeys' }>;
type Kind = DispatchRequest['kind'];
export type DispatchAnswer<One extends Kind = Kind> = ReturnType<typeof DISPATCH.decodeAnswer<One>>;

/** Sends a request to a member and returns its answer. @throws as `PeerNetwork.request` and `decodeAnswer` */
export async function dispatch<Request extends DispatchRequest>(
  network: Pick<PeerNetwork, 'request'>,
  to: NodeId,
  request: Request,
  timeoutMs: number,
): Promise<DispatchAnswer<Request['kind']>> {
  const answer = await network.request(to, 'dispatch', DISPATCH.encode(request), { timeoutMs });
  return DISPATCH.decodeAnswer<Request['kind']>(request.kind, answer);
}

interface LeaderAccess {
  readonly self: NodeId;
  readonly network: Pick<PeerNetwork, 'request'>;
  readonly logger: Logger;
  readonly leader: NodeId | null;
  readonly renewHere: () => Renewal;
}

/** Renews the lease of a runner at the leader, which may be this node. `notLeader` also if it does not answer. */
export async function renewAtLeader(
  { self, network, logger, leader, renewHere }: LeaderAccess,
  { jobs, ...runner }: RenewalRequest,
  { timeoutMs }: { readonly timeoutMs: number },
): Promise<Renewal> {
  if (leader === null) return 'notLeader';
  if (leader === self) return renewHere();
  const request = { kind: 'renewLease' as const, ...runner, ...(jobs && { jobs }) };
  try {
    return await dispatch(network, leader, request, timeoutMs);
  } catch (error) {
    logger.debug({ err: error, leader }, 'the lease was not renewed');
    return 'notLeader';
  }
}
