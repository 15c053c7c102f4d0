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
  /** The jobs that a hosted runner has reported about. Absent for other runners. */
  jobs: z.array(jobId).readonly().optional(),
});
const renewalRequest = lease.extend({
  /** How long the runner of a member may be silent before its jobs have stopped. Absent for other runners. */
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
  /** The settings that should be the same on all members, keyed by their flags. */
  settings: z.record(text, text).readonly().optional(),
  warnings: z
    .array(z.object({ code: text, detail: z.string() }))
    .readonly()
    .default([]),
});

export interface MemberPosition extends Omit<z.output<typeof position>, 'date'> {
  /**
   * The member's `date` minus the receiver's monotonic time on receipt, so that clocks can be compared. Null if the
   * member sent no `date`.
   */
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
  /** The time since the member's last response, or null if it has not responded since this leader was elected. */
  heardMsAgo: z.number().nullable(),
});

/** A difference between the states of the members, where no majority has the same state. */
const stateDifference = z.object({
  /** The log index at which they were compared. */
  index: count,
  /** The tables whose records differ. */
  tables: z.array(text).readonly(),
  /** The members, grouped by equal states. */
  groups: z.array(z.array(nodeId).readonly()).readonly(),
});
export type StateDifference = z.output<typeof stateDifference>;

/** What the leader knows about the other members. Older versions omit the fields that have defaults. */
const report = z.object({
  term: count,
  lastIndex: count,
  commitIndex: count,
  members: z.array(reportedMember).readonly(),
  /** The time until the level of the cluster is raised automatically, or null if that is not planned. */
  upgradeInMs: z.number().nullable().default(null),
  /** Null if the states are equal, or if a majority agreed and the other members had to stop. */
  stateDifference: stateDifference.nullable().default(null),
});
export type MemberReport = z.output<typeof report>;

/** `check`: whether a member could accept data of a level. `prepare`: it commits to that level permanently. */
const levelRequest = z.enum(['check', 'prepare']);
export type LevelRequest = z.output<typeof levelRequest>;

/** Digests by table. */
const tableDigests = z.record(text, text).readonly();
const reportedDigest = z.object({
  /** The version of the program. Only the digests of equal versions are compared. */
  version: text,
  /** `computing`: ask again. `none`: the member did not compute it at this index. */
  digest: z.union([z.enum(['computing', 'none']), tableDigests]),
});
export type ReportedDigest = z.output<typeof reportedDigest>;

/** Requests on the `dispatch` stream between members. */
export const DISPATCH = new MemberProtocol([
  /** Renews a lease at the leader. The sender is a node that runs jobs or serves a hosted runner. */
  defineCall('renewLease', renewalRequest, renewal),
  /**
   * Renews at the leader the leases of the workers and hosted runners that the sender has heard from. The answers are
   * in the order of the requests.
   */
  defineCall('renewLeases', z.object({ renewals: z.array(lease).readonly() }), z.array(renewal).readonly()),
  /** Renews the lease of a group at the leader, from level 5. The answer says whether it was renewed. */
  defineCall('renewGroupLease', z.object({ group: text }), z.boolean()),
  /** Asks the leader through which member a worker last renewed its lease. */
  defineCall('locateSession', z.object({ worker: nodeId }), nodeId.nullable()),
  /** Asks the leader what it knows about the members. Any other member answers null. */
  defineCall('reportMembers', noFields, report.nullable()),
  /** Asks any member for its log position, clock, settings and warnings. */
  defineCall('tellPosition', noFields, position),
  /** Asks any member for the addresses at which it accepts blobs. */
  defineCall(
    'tellWhereabouts',
    noFields,
    z.object({ addresses: z.array(text).max(BULK_ADDRESSES_MAX).readonly(), store: text }),
  ),
  /** Asks any member what its blobs are used for, and how full its own limits are. */
  defineCall('getStorage', noFields, storageReport),
  /** Asks a member that is to be removed to hand over its blobs. */
  defineCall('handOverBlobs', noFields, z.object({ left: count })),
  /** Asks any member to check or prepare a level. `obstacle` says why it cannot accept data of that level. */
  defineCall(
    'prepareLevel',
    z.object({ level: count, mode: levelRequest }),
    z.object({ obstacle: z.string().nullable() }),
  ),
  /** Asks the member that runs an attempt what keeps the attempt from starting. */
  defineCall(
    'getAttemptWait',
    z.object({ job: text, attempt: count, worker: nodeId.optional() }),
    z.object({ reason: z.string().nullable() }),
  ),
  /** Asks any member whether it has the session of a worker. */
  defineCall('hasSession', z.object({ worker: nodeId }), z.boolean()),
  /** Asks any member for the place of a worker that answers on a session at that member. */
  defineCall('probeWorker', z.object({ worker: nodeId }), text.nullable()),
  /** Asks a member that has the engine for a dry run of a pool's file, which is sent as JSON. */
  defineCall(
    'checkPool',
    z.object({ name: poolName, file: z.string() }),
    z.object({ isAccepted: z.boolean(), message: z.string() }),
  ),
  /** Asks the leader to raise the level of the cluster. */
  defineCall('raiseLevel', noFields, z.null()),
  /**
   * Asks a member to store `key` or, without one, to use the keys of this phase of a rotation. The leader sends it.
   */
  defineCall(
    'updateKeys',
    z.object({
      rotation: count,
      phase: z.enum(['distributing', 'switching', 'closing', 'done']),
      key: z.base64url().length(43).optional(),
    }),
    z.null(),
  ),
  /** Asks any member for the digest of its state at a log index. */
  defineCall('getStateDigest', z.object({ index: count }), reportedDigest),
  /** Notifies a member that its digests at `index` differ from those of the majority. */
  defineCall('reportWrongState', z.object({ index: count, majority: tableDigests }), z.null()),
]);

export type DispatchRequest = ReturnType<typeof DISPATCH.decode>;
export type KeyRequest = Extract<DispatchRequest, { kind: 'updateKeys' }>;
type Kind = DispatchRequest['kind'];
export type DispatchAnswer<One extends Kind = Kind> = ReturnType<typeof DISPATCH.decodeAnswer<One>>;

/**
 * Sends a request to a member and returns its answer.
 * @throws as `PeerNetwork.request` and `decodeAnswer`
 */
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

/**
 * Renews the lease of a runner at the leader, which may be this node. Returns `notLeader` also if the leader does not
 * answer.
 */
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
