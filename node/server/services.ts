import { join } from 'node:path';
import type { Identity } from '../../src/access/auth.ts';
import { isWorkerId } from '../../src/access/worker-credential.ts';
import type { NodeId } from '../../src/base/ids.ts';
import type { LoadOf } from '../../src/scheduling/index.ts';
import { LATEST_LEVEL } from '../../src/state/tables/cluster-level.ts';
import { ExecHere, hasRootJobs, InputWaits, type RunnerHost } from '../worker/index.ts';
import { BucketCredentials } from './blobs/bucket-credentials.ts';
import { MirroredImages } from './blobs/mirrored-images.ts';
import { openBlobs } from './blobs/open-blobs.ts';
import { formatJoinToken } from './cluster/founding.ts';
import { MemberInquiry } from './cluster/member-inquiry.ts';
import { MemberSearch } from './cluster/member-search.ts';
import { Membership } from './cluster/membership.ts';
import { RemovalWatch } from './cluster/removal.ts';
import { compareSettings, sharedSettings } from './cluster/setting-comparison.ts';
import { StateComparison } from './cluster/state-comparison.ts';
import type { Foundation } from './foundation.ts';
import { HostedFiles } from './hosted/hosted-files.ts';
import { HostedRunners } from './hosted/hosted-runners.ts';
import { AccessNotes } from './identity/access-notes.ts';
import { JobIdentities } from './identity/job-identities.ts';
import { JobTokens } from './identity/job-tokens.ts';
import { TokenExchanges } from './identity/token-exchanges.ts';
import { TokenService } from './identity/token-service.ts';
import { MachineTokens, WorkerCredentials } from './identity/worker-credentials.ts';
import type { MemberLayer } from './layer.ts';
import { ClockComparison } from './leader/clock-comparison.ts';
import { CronLines } from './leader/cron-line.ts';
import { LeaderDuties } from './leader/duties.ts';
import { LeaseBatcher } from './leader/lease-batcher.ts';
import { SessionLocator } from './leader/session-locator.ts';
import { issuingKeys, openKeys } from './open-keys.ts';
import { openLogs } from './open-logs.ts';
import { openPools } from './open-pools.ts';
import { nodeReadiness } from './readiness.ts';
import type { WrongState } from './recovery/wrong-state.ts';
import { imageNamesIn } from './replica-control.ts';
import { NameUses } from './replica/name-uses.ts';
import { QuorumContact } from './replica/quorum-contact.ts';
import { openLookUps } from './reuse/open-look-ups.ts';
import { SecretSealer } from './secrets/sealer.ts';
import { AuditLog } from './service/access/audit-log.ts';
import { JobTokenAccess } from './service/access/job-token-access.ts';
import { ProjectAccess } from './service/access/project-access.ts';
import { RequestRates } from './service/access/request-rates.ts';
import { TokenRecovery } from './service/access/token-recovery.ts';
import { CapacityView } from './service/cluster/capacity.ts';
import { ClusterService } from './service/cluster/cluster-service.ts';
import { heapFill, HeapRoom } from './service/cluster/heap-room.ts';
import { MEMBER_SERVICE_TIMES, MemberService } from './service/cluster/member-service.ts';
import { watchQuorum } from './service/cluster/quorum-watch.ts';
import { registerStateMetrics } from './service/cluster/state-metrics.ts';
import { StateService } from './service/cluster/state-service.ts';
import { UpgradeService } from './service/cluster/upgrade-service.ts';
import type { CoreServices } from './service/core.ts';
import { DebugService } from './service/jobs/debug/debug-service.ts';
import { EventFeed } from './service/jobs/event-feed.ts';
import { ExecService } from './service/jobs/exec-service.ts';
import { GroupService } from './service/jobs/group-service.ts';
import { JobMetrics } from './service/jobs/job-metrics.ts';
import { JobService } from './service/jobs/job-service.ts';
import { JobStore } from './service/jobs/job-store.ts';
import { JobWatch } from './service/jobs/job-watch.ts';
import { ScheduleService } from './service/jobs/schedule-service.ts';
import { Submitter } from './service/jobs/submitter.ts';
import { LoadFiles } from './service/load/load-files.ts';
import { LoadHistory } from './service/load/load-history.ts';
import { LogService } from './service/logs/log-service.ts';
import { BucketService } from './service/storage/bucket-service.ts';
import { registerLimitMetrics } from './service/storage/limit-metrics.ts';
import { LimitWatch } from './service/storage/limit-watch.ts';
import { StorageService } from './service/storage/storage-service.ts';
import type { Tracer } from './traces/tracer.ts';
import { WorkerAttempts } from './workers/worker-attempts.ts';

/** The parts that serve the requests of clients, other members and jobs. */
export interface Services extends Parts {
  readonly core: CoreServices;
}

type Parts = Awaited<ReturnType<typeof createParts>>;

export interface ServiceProgram {
  readonly layers: readonly MemberLayer[];
  /** The entry file of the blob thread, which also runs the gRPC services of the layers. */
  readonly blobThread: URL;
}

/** The runner of this member starts after the services. Its host is null until then, and if there is no runner. */
interface OwnRunner {
  readonly host: RunnerHost | null;
}

/** Builds the services and starts the blob thread. The caller starts their duties. */
export async function createServices(
  member: Foundation,
  runner: OwnRunner,
  program: ServiceProgram,
  shutdown: AsyncDisposableStack,
): Promise<Services> {
  const parts = await createParts(member, runner, program, shutdown);
  registerStateMetrics(member.registry, () => member.replica.state);
  registerLimitMetrics(member.registry, () => parts.limits.uses);
  return { ...parts, core: createCore(member, parts, runner) };
}

async function createParts(
  member: Foundation,
  runner: OwnRunner,
  program: ServiceProgram,
  shutdown: AsyncDisposableStack,
) {
  const { replica, network, config, folder, founding, registry, warnings, logger } = member;

  // Jobs, blobs and logs.
  const membership = new Membership(member, member.introduced);
  const jobs = new JobStore(replica);
  const sealer = new SecretSealer(founding.keys);
  const bucketCredentials = new BucketCredentials(sealer, process.env);
  const blobParts = await openBlobs(member, { membership, jobs, bucketCredentials }, program, shutdown);
  const { blobs, blobMembers } = blobParts;
  const logs = openLogs(member, { archives: blobs.logs, jobs });

  // The load of the members.
  const capacity = new CapacityView(member, config);
  const loadOf: LoadOf = (id) => capacity.loadBeyondJobs(replica.state, id);
  const room = new HeapRoom(
    () => capacity.heaps(),
    () => replica.state.holdings.liveJobs,
  );

  // Finding and asking the other members.
  const search = new MemberSearch(member, (members) => {
    membership.setReportedMembers(members);
    blobMembers.refresh();
  });
  const waits = new InputWaits();
  const inquiry = new MemberInquiry(member, () => leader.memberReport(), waits);
  const clocks = new ClockComparison(member, inquiry, (others) =>
    compareSettings(warnings, sharedSettings(config), others),
  );

  // Noticing that this member must stop.
  const removed = Promise.withResolvers<void>();
  const removal = new RemovalWatch(member, () => [...membership.members().values()].flat(), removed.resolve);
  const wrong = Promise.withResolvers<WrongState>();
  const comparison = new StateComparison(member, wrong.resolve);

  // The work of the leader, and the part that every member has in it.
  const runnerLevel = (): number => (config.runner === null ? LATEST_LEVEL : (runner.host?.level ?? 0));
  const upgrades = new UpgradeService(member, folder, runnerLevel);
  const keys = openKeys(member, { inquiry, search, blobs: blobs.membership });
  const mirror = new MirroredImages(member, blobs, config.mirrors);
  const state = new StateService(member, capacity, room);
  const images = imageNamesIn(replica, new NameUses(state, logger));
  const lookUps = openLookUps(member, { jobs, sealer, images, mirror, content: blobs.reuse, store: blobs.results });
  const leader: LeaderDuties = new LeaderDuties(
    member,
    { clocks, loadOf, room, upgrades, comparison, keys, lookUps },
    config.timing,
  );
  const limits = new LimitWatch(member, { blobs: blobs.space, heap: heapFill, finalJobs: () => leader.finalJobs() });

  // Credentials.
  const jobTokens = new JobTokens(issuingKeys(member, replica));
  const tokens = new TokenService({ replica, jobTokens }, (token, expiresAt) =>
    formatJoinToken(founding, network, token, expiresAt),
  );

  // Attempts at workers and hosted runners.
  const renewals = new LeaseBatcher(member, leader.leases);
  const files = new HostedFiles({ trees: blobs.trees, findJob: (id) => jobs.find(id) }, config);
  const hosting = { renewals, tokens: jobTokens, sealer, logs: logs.pushed, ends: logs.pushedEnds, files };

  return {
    ...blobParts,
    state,
    membership,
    jobs,
    logs,
    capacity,
    loadOf,
    room,
    search,
    waits,
    inquiry,
    clocks,
    removal,
    comparison,
    upgrades,
    keys,
    leader,
    limits,
    jobTokens,
    tokens,
    sealer,
    renewals,
    mirror,
    watch: new JobWatch(),
    events: new EventFeed(replica.applier.applied),
    audit: new AuditLog(replica),
    accessNotes: new AccessNotes(member),
    jobMetrics: new JobMetrics(registry, () => replica.state),
    load: new LoadHistory(member, new LoadFiles(join(config.dataDir, 'load'))),
    contact: new QuorumContact(replica, config.timing),
    quorumWatch: watchQuorum(member, () => leader.memberReport()),
    storageUse: new StorageService(member, { limits, bucket: blobParts.bucketWatch }),
    bucket: new BucketService(member, {
      credentials: bucketCredentials,
      blobs: blobParts.blobs.bucket,
      // A cluster without a bucket does not load the client for S3.
      connect: async (access) => await (await import('../blobs/bucket/connect-bucket.ts')).connectBucket(access),
    }),
    execHere: new ExecHere({ logger, supervisor: () => runner.host?.supervisor ?? null }, { mode: config.exec }),
    workerAttempts: new WorkerAttempts(member, new SessionLocator(member, leader.leases)),
    hosted: new HostedRunners(member, hosting),
    pools: openPools(member, sealer),
    /** The tracer, or null if traces are off. */
    tracer: await openTracer(member, program, shutdown),
    /** Settles when this member finds that it was removed from the cluster. */
    removed: removed.promise,
    /** Settles when the state of this member differs from that of the majority. */
    wrong: wrong.promise,
  };
}

async function openTracer(
  member: Foundation,
  program: ServiceProgram,
  shutdown: AsyncDisposableStack,
): Promise<Tracer | null> {
  const { config, founding } = member;
  if (config.traces === null) return null;
  const { startTraces } = await import('./traces/start-traces.ts');
  return startTraces(member, program.layers, { clusterId: founding.clusterId, variables: config.traces }, shutdown);
}

function createCore(member: Foundation, parts: Parts, runner: OwnRunner): CoreServices {
  const { replica, founding } = member;
  const { jobs, blobs, watch, room, loadOf, inquiry, tokens, accessNotes: access, workerAttempts, tracer } = parts;
  const attemptWait: MemberInquiry['attemptWait'] = (id, attempt) =>
    isWorkerId(id) ? workerAttempts.waitOf(id, attempt) : inquiry.attemptWait(id, attempt);
  const submitter = new Submitter(member, { jobs, room, loadOf, tracer, content: blobs.reuse });
  return {
    state: parts.state,
    submitter,
    debug: new DebugService(member, { jobs, submitter, access }),
    jobs: new JobService(member, { jobs, watch, inquiry: { attemptWait } }),
    groups: new GroupService(member, { watch, leases: parts.leader.groupLeases }),
    schedules: new ScheduleService(member, { lines: new CronLines(), room, content: blobs.reuse }),
    pools: parts.pools.checks,
    load: parts.load,
    logs: new LogService(member, { jobs, watch, reader: parts.logs.reader, blobs: blobs.store }),
    exec: new ExecService(member, { jobs, here: parts.execHere, workers: workerAttempts, access }),
    events: parts.events,
    storage: parts.storage,
    storageUse: parts.storageUse,
    bucket: parts.bucket,
    cluster: createClusterService(member, parts),
    hosted: parts.hosted,

    tokens,
    workerCredentials: new WorkerCredentials(replica, new MachineTokens(issuingKeys(member, replica))),
    tokenRecovery: new TokenRecovery(member),
    tokenExchanges: new TokenExchanges(member, () => tokens.catchUp(), founding.keys),
    identities: new JobIdentities(member, access, founding.keys),
    jobTokenAccess: new JobTokenAccess({ replica, jobs }),
    projectAccess: new ProjectAccess({ replica, jobs }),
    rates: new RequestRates(() => replica.state),
    audit: parts.audit,
    accessNotes: access,
    sealer: parts.sealer,

    quorum: parts.contact,
    readiness: () => nodeReadiness(member, parts.firstContact, runner.host),
    appliedIndex: () => replica.applier.applied,
  };
}

function createClusterService(member: Foundation, parts: Parts): ClusterService {
  const { blobs, inquiry, removed, upgrades, leader, sealer, keys, accessNotes: access } = parts;
  const handOver = async (id: NodeId): Promise<number | null> =>
    id === member.self ? (await blobs.membership.handOver()).left : await inquiry.handOver(id);
  const members = new MemberService(member, { inquiry, handOver, removed }, MEMBER_SERVICE_TIMES);
  const upgrade = (identity: Identity) => upgrades.upgrade(identity, leader.upgrader);
  const rootJobs = hasRootJobs(member.config);
  return new ClusterService(member, { inquiry, rootJobs, members, sealer, upgrade, keys, access });
}
