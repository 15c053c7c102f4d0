import { join } from 'node:path';
import type { Identity } from '../../src/access/auth.ts';
import { isWorkerId } from '../../src/access/worker-credential.ts';
import type { Readiness } from '../../src/api/views/views.ts';
import type { JobId, NodeId } from '../../src/base/ids.ts';
import type { Job } from '../../src/jobs/job.ts';
import type { LoadOf } from '../../src/scheduling/measured-load.ts';
import { type Room, roomNow } from '../platform/fs/disk-room.ts';
import { VERSION } from '../platform/version.ts';
import { ExecHere, type ExecHereDependencies } from '../worker/exec/exec-here.ts';
import { InputWaits } from '../worker/files/input-waits.ts';
import { hasRootJobs } from '../worker/machine/machine.ts';
import type { BlobClient } from './blobs/blob-client.ts';
import { CacheTrimmer } from './blobs/cache-trimmer.ts';
import { MirroredImages } from './blobs/mirrored-images.ts';
import { openBlobs } from './blobs/open-blobs.ts';
import { formatJoinToken } from './cluster/founding.ts';
import { MemberInquiry } from './cluster/member-inquiry.ts';
import { MemberSearch } from './cluster/member-search.ts';
import { Membership } from './cluster/membership.ts';
import { RemovalWatch } from './cluster/removal.ts';
import { compareSettings, sharedSettings } from './cluster/setting-comparison.ts';
import { StateComparison } from './cluster/state-comparison.ts';
import { CronLines } from './cron/cron-line.ts';
import type { Foundation } from './foundation.ts';
import { HostedFiles } from './hosted/hosted-files.ts';
import { HostedRunners } from './hosted/hosted-runners.ts';
import { AccessNotes } from './identity/access-notes.ts';
import { JobIdentities } from './identity/job-identities.ts';
import { JobTokens } from './identity/job-tokens.ts';
import { TokenExchanges } from './identity/token-exchanges.ts';
import { TokenService } from './identity/token-service.ts';
import { MachineTokens, WorkerCredentials } from './identity/worker-credentials.ts';
import { ClockComparison } from './leader/clock-comparison.ts';
import { LeaderDuties, type LeaderDutiesDependencies } from './leader/duties.ts';
import { LeaseBatcher } from './leader/lease-batcher.ts';
import { SessionLocator } from './leader/session-locator.ts';
import { issuingKeys, type KeyService, openKeys } from './open-keys.ts';
import { type MemberLogs, openLogs } from './open-logs.ts';
import { openPools, type Pools } from './open-pools.ts';
import type { WrongState } from './recovery/wrong-state.ts';
import { QuorumContact } from './replica/quorum-contact.ts';
import type { Replica } from './replica/replica.ts';
import { SecretSealer } from './secrets/sealer.ts';
import { AuditLog } from './service/access/audit-log.ts';
import { JobTokenAccess } from './service/access/job-token-access.ts';
import { ProjectAccess } from './service/access/project-access.ts';
import { RequestRates } from './service/access/request-rates.ts';
import { TokenRecovery } from './service/access/token-recovery.ts';
import { BackupService } from './service/cluster/backup-service.ts';
import { CapacityView } from './service/cluster/capacity.ts';
import { ClusterService } from './service/cluster/cluster-service.ts';
import { memberPicture } from './service/cluster/cluster-view.ts';
import { HeapRoom } from './service/cluster/heap-room.ts';
import { MEMBER_SERVICE_TIMES, MemberService } from './service/cluster/member-service.ts';
import { QuorumWatch } from './service/cluster/quorum-watch.ts';
import {
  registerClusterMetrics,
  registerPipelineMetrics,
  registerPoolMetrics,
  registerScheduleMetrics,
} from './service/cluster/state-metrics.ts';
import { StateService } from './service/cluster/state-service.ts';
import { UpgradeService } from './service/cluster/upgrade-service.ts';
import type { Core } from './service/core.ts';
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
import type { Tracer } from './traces/tracer.ts';
import { WorkerAttempts } from './workers/worker-attempts.ts';

/** The parts that serve the requests of clients, other members and jobs. */
export interface Services {
  readonly jobs: JobStore;
  readonly jobTokens: JobTokens;
  readonly tokens: TokenService;
  readonly sealer: SecretSealer;
  readonly core: Core;
  readonly blobs: BlobClient;
  readonly mirror: MirroredImages;
  readonly logs: MemberLogs;
  readonly execHere: ExecHere;
  readonly workerAttempts: WorkerAttempts;
  readonly membership: Membership;
  readonly duties: LeaderDuties;
  readonly renewals: LeaseBatcher;
  readonly locator: SessionLocator;
  readonly upgrades: UpgradeService;
  readonly keys: KeyService;
  readonly waits: InputWaits;
  readonly comparison: StateComparison;
  readonly pools: Pools;
  /** Null: traces are off. */
  readonly tracer: Tracer | null;
  /** Settles when this node finds that it was removed from the cluster. */
  readonly removed: Promise<void>;
  /** Settles when the state of this node differs from that of the majority. */
  readonly wrong: Promise<WrongState>;
}

/** Makes the parts of a node that need its replica, and connects them to what the replica applies. */
export async function createServices(
  foundation: Foundation,
  replica: Replica,
  shutdown: AsyncDisposableStack,
  running: {
    readonly blobThread: URL;
    readonly readiness: () => Readiness;
    readonly pipelines: Core['pipelines'];
    readonly runnerLevel: () => number;
    readonly supervisor: ExecHereDependencies['supervisor'];
  },
): Promise<Services> {
  const { network, config, logger, folder, registry, reactions, founding, clock, warnings } = foundation;
  const self = network.self;
  const watch = new JobWatch();
  const feed = new EventFeed(replica.applier.applied);
  const jobs = new JobStore(replica);
  const isMember = (id: NodeId): boolean => replica.state.nodes.has(id);
  const capacity = new CapacityView({ network, self, isMember }, { dataDir: config.dataDir });
  const membership = new Membership({ self, replica, network, logger }, foundation.introduced);
  const search = new MemberSearch({ replica, network, logger }, (members): void => {
    membership.setReportedMembers(members);
    blobFeeds.blobMembers.refresh();
  });
  const loadOf: LoadOf = (runner) => capacity.loadBeyondJobs(replica.state, runner);
  const room = new HeapRoom(
    () => capacity.heaps(),
    () => replica.state.holdings.liveJobs,
  );
  const upgrades = new UpgradeService({ self, replica, network, folder, runnerLevel: running.runnerLevel });
  const prepareLevel: LeaderDutiesDependencies['prepareLevel'] = (...request) => upgrades.prepare(...request);
  const wrong = Promise.withResolvers<WrongState>();
  const comparison = new StateComparison({ self, replica, network, logger }, wrong.resolve);
  const waits = new InputWaits();
  const inquiry = new MemberInquiry({ self, replica, network, reportHere: () => duties.memberReport(), waits });
  const clocks = new ClockComparison({
    self,
    replica,
    inquiry,
    clock,
    logger,
    answered: (others) => compareSettings(warnings, sharedSettings(config), others),
  });
  const compareClocks = (): Promise<void> => clocks.compare();
  const keys = openKeys(foundation, replica, { inquiry, search, blobs: (): BlobClient => blobs });
  const leading = { self, replica, logger, registry, clock, compareClocks, loadOf, room, prepareLevel, comparison };
  const duties: LeaderDuties = new LeaderDuties({ ...leading, keys }, config.timing);
  const leasing = { self, replica, network, leases: duties.leases, logger };
  const renewals = new LeaseBatcher(leasing);
  const locator = new SessionLocator(leasing);
  const metrics = new JobMetrics(registry, () => replica.state);
  registerScheduleMetrics(registry, () => replica.state);
  registerPipelineMetrics(registry, () => replica.state);
  registerPoolMetrics(registry, () => replica.state);
  registerClusterMetrics(registry, () => replica.state);
  const issuing = issuingKeys(foundation, replica);
  const jobTokens = new JobTokens(issuing);
  const sealer = new SecretSealer(founding.keys);
  const tokens = new TokenService({ replica, jobTokens }, (token, expiresAt) =>
    formatJoinToken(founding, network, token, expiresAt),
  );
  const removed = Promise.withResolvers<void>();
  const isLeaving = (id: NodeId): boolean => replica.state.nodes.get(id)?.desiredRole === 'leave';
  const findJob = (id: JobId): Promise<Job | null> => jobs.find(id);
  const stores = { parts: folder.parts, membership, isLeaving, replica, findJob, onFatal: reactions.fatal };
  const { blobs, storage, ...blobFeeds } = await openBlobs(
    { ...foundation, ...founding, ...stores, blobThread: running.blobThread },
    shutdown,
  );
  const mirror = new MirroredImages({ blobs, replica, warnings, logger }, config.mirrors);
  const handOver = async (id: NodeId): Promise<number | null> =>
    id === self ? (await blobs.handOver()).left : await inquiry.handOver(id);
  const execHere = new ExecHere({ logger, supervisor: running.supervisor }, { mode: config.exec });
  const workerAttempts = new WorkerAttempts({ self, network, locator });
  const logs = openLogs(foundation, replica, { blobs, jobs });
  const attemptWait: MemberInquiry['attemptWait'] = (runner, attempt) =>
    isWorkerId(runner) ? workerAttempts.waitOf(runner, attempt) : inquiry.attemptWait(runner, attempt);
  const access = new AccessNotes({ replica, logger });
  const audit = new AuditLog(replica);
  const ofJobs = {
    tokens: jobTokens,
    sealer,
    logs: logs.pushed,
    ends: logs.pushedEnds,
    files: new HostedFiles({ trees: blobs, findJob }, config),
  };
  const hosted = new HostedRunners({ self, replica, renewals, ...ofJobs, logger, now: Date.now });
  const members = new MemberService(
    { self, replica, inquiry, handOver, removed: removed.promise },
    MEMBER_SERVICE_TIMES,
  );
  const backups = new BackupService({ self, replica, version: VERSION });
  const upgrade = (identity: Identity) => upgrades.upgrade(identity, duties.upgrader);
  const administration = { members, backups, sealer, upgrade, keys, access, warnings };
  const pools = openPools(foundation, replica, sealer);
  const load = new LoadHistory({ replica, files: new LoadFiles(join(config.dataDir, 'load')), logger, now: Date.now });
  const tracer = await openTracer(foundation, replica, shutdown);
  const contact = new QuorumContact(replica, config.timing);
  const core: Core = {
    jobTokenAccess: new JobTokenAccess({ replica, jobs }),
    projectAccess: new ProjectAccess({ replica, jobs }),
    rates: new RequestRates(() => replica.state),
    storage,
    state: new StateService({ replica, capacity }),
    submitter: new Submitter({ replica, jobs, room, loadOf, tracer }),
    jobs: new JobService({ replica, jobs, watch, inquiry: { attemptWait } }),
    groups: new GroupService({ replica, watch }),
    schedules: new ScheduleService({ replica, lines: new CronLines(), room, now: Date.now }),
    logs: new LogService({ self, replica, jobs, watch, network, reader: logs.reader, blobs }),
    exec: new ExecService({ self, replica, jobs, network, here: execHere, workers: workerAttempts, access }),
    pools: pools.checks,
    load,
    pipelines: running.pipelines,
    events: feed,
    cluster: new ClusterService({ self, replica, network, inquiry, rootJobs: hasRootJobs(config), ...administration }),
    audit,
    accessNotes: access,
    tokens,
    workerCredentials: new WorkerCredentials(replica, new MachineTokens(issuing)),
    tokenRecovery: new TokenRecovery({ self, replica, now: Date.now }),
    identities: new JobIdentities({ replica, now: Date.now, access }, founding.keys),
    tokenExchanges: new TokenExchanges(
      { replica, catchUp: () => tokens.catchUp(), now: Date.now, logger },
      founding.keys,
    ),
    hosted,
    sealer,
    quorum: contact,
    readiness: running.readiness,
    appliedIndex: () => replica.applier.applied,
  };
  const { removal, quorum } = watchMembers(foundation, replica, { membership, duties }, removed.resolve);
  const reporting = { tracer, hosted, pushedLogs: logs.pushed, feed, audit, watch, metrics, load, capacity, folder };
  reactions.connect({ replica, logger, duties, membership, removal, blobs, ...reporting, ...blobFeeds });
  const trimmer = trimCaches(foundation, replica, { core, blobs });
  const timed = [logs.pushed, capacity, clocks, search, logs.mirror, removal, quorum, contact, trimmer];
  for (const part of timed) part.start();
  shutdown.defer(() => {
    for (const part of [...timed, membership, duties, feed, audit]) part.stop();
  });
  shutdown.defer(() => access.stop());
  shutdown.adopt(load, () => load.stop()).start();
  const settling = { removed: removed.promise, wrong: wrong.promise };
  const others = {
    tracer,
    execHere,
    logs,
    membership,
    duties,
    renewals,
    locator,
    upgrades,
    waits,
    comparison,
    pools,
  };
  return {
    core,
    jobs,
    jobTokens,
    tokens,
    sealer,
    blobs,
    mirror,
    workerAttempts,
    keys,
    ...others,
    ...settling,
  };
}

async function openTracer(
  { config, founding, registry, warnings }: Foundation,
  replica: Replica,
  shutdown: AsyncDisposableStack,
): Promise<Tracer | null> {
  if (config.traces === null) return null;
  const { startTraces } = await import('./traces/start-traces.ts');
  return startTraces({ replica, clusterId: founding.clusterId, registry, warnings }, config.traces, shutdown);
}

function trimCaches(
  { config, logger }: Foundation,
  replica: Replica,
  { core, blobs }: Pick<Services, 'core' | 'blobs'>,
): CacheTrimmer {
  const members = (): number => {
    const { voters, learners } = replica.consensus.configuration;
    return voters.length + learners.length;
  };
  const room = (): Room => roomNow(config.dataDir);
  return new CacheTrimmer({ state: core.state, blobs, members, room, logger }, config.blobs);
}

/** Watches whether this node is still a member, and whether enough others are alive. */
function watchMembers(
  { network, logger, registry, warnings }: Foundation,
  replica: Replica,
  { membership, duties }: Pick<Services, 'membership' | 'duties'>,
  onRemoved: () => void,
) {
  const { self } = network;
  const addresses = (): string[] => [...membership.members().values()].flat();
  const removal = new RemovalWatch({ self, replica, network, addresses, warnings, logger }, onRemoved);
  const quorum = new QuorumWatch({
    logger,
    registry,
    members: () => memberPicture({ self, replica, connected: network.connected(), report: duties.memberReport() }),
    role() {
      if (replica.isLeader) return 'leads';
      if (replica.state.nodes.get(self)?.desiredRole === 'leave') return 'leaves';
      return replica.leader === null ? 'leaderless' : 'follows';
    },
  });
  return { removal, quorum };
}
