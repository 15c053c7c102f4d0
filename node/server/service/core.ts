import type { Readiness } from '../../../src/api/views/views.ts';
import type { StorageAdmission } from '../blobs/storage-admission.ts';
import type { Hosting } from '../hosted/hosted-runners.ts';
import type { AccessNotes } from '../identity/access-notes.ts';
import type { JobIdentities } from '../identity/job-identities.ts';
import type { TokenExchanges } from '../identity/token-exchanges.ts';
import type { TokenService } from '../identity/token-service.ts';
import type { WorkerCredentials } from '../identity/worker-credentials.ts';
import type { PoolChecks } from '../pools/pool-checks.ts';
import type { QuorumContact } from '../replica/quorum-contact.ts';
import type { StateAccess } from '../replica/state-access.ts';
import type { SecretSealer } from '../secrets/sealer.ts';
import type { AuditLog } from './access/audit-log.ts';
import type { JobTokenAccess } from './access/job-token-access.ts';
import type { ProjectAccess } from './access/project-access.ts';
import type { RequestRates } from './access/request-rates.ts';
import type { TokenRecovery } from './access/token-recovery.ts';
import type { ClusterService } from './cluster/cluster-service.ts';
import type { EventFeed } from './jobs/event-feed.ts';
import type { DebugService } from './jobs/debug/debug-service.ts';
import type { ExecService } from './jobs/exec-service.ts';
import type { GroupService } from './jobs/group-service.ts';
import type { JobService } from './jobs/job-service.ts';
import type { ScheduleService } from './jobs/schedule-service.ts';
import type { Submitter } from './jobs/submitter.ts';
import type { LoadHistory } from './load/load-history.ts';
import type { LogService } from './logs/log-service.ts';
import type { BucketService } from './storage/bucket-service.ts';
import type { StorageService } from './storage/storage-service.ts';

/** The public methods of a class, which a test can implement. */
type Methods<Service> = Pick<Service, keyof Service>;

/**
 * The services that HTTP, gRPC and the layers use. Input is validated before it reaches them. Their methods throw a
 * `Rejection` if the caller can act on the error, and otherwise a `Fault`.
 */
export interface CoreServices {
  readonly state: StateAccess;
  readonly submitter: Methods<Submitter>;
  readonly jobs: Methods<JobService>;
  readonly groups: Methods<GroupService>;
  readonly schedules: Methods<ScheduleService>;
  readonly pools: Pick<PoolChecks, 'check'>;
  readonly load: Pick<LoadHistory, 'read'>;
  readonly logs: Pick<LogService, 'read' | 'find'>;
  readonly exec: Methods<ExecService>;
  readonly debug: Methods<DebugService>;
  readonly events: Pick<EventFeed, 'follow'>;
  readonly storage: Pick<StorageAdmission, 'inputsOf'>;
  readonly storageUse: Pick<StorageService, 'view' | 'warnings'>;
  readonly bucket: Methods<BucketService>;
  readonly cluster: Methods<ClusterService>;
  /** The hosted runners, for layers whose clients run jobs without being members. */
  readonly hosted: Hosting;

  readonly tokens: Pick<TokenService, 'authenticate' | 'create' | 'rotate' | 'createJoinToken'>;
  readonly workerCredentials: Methods<WorkerCredentials>;
  readonly tokenRecovery: Methods<TokenRecovery>;
  readonly tokenExchanges: Methods<TokenExchanges>;
  /** The identity of jobs towards other systems. */
  readonly identities: Pick<JobIdentities, 'issue' | 'configuration' | 'keys' | 'createKey'>;
  readonly jobTokenAccess: Methods<JobTokenAccess>;
  readonly projectAccess: Methods<ProjectAccess>;
  readonly rates: Methods<RequestRates>;
  readonly audit: Pick<AuditLog, 'list' | 'follow'>;
  readonly accessNotes: Pick<AccessNotes, 'refused'>;
  readonly sealer: Pick<SecretSealer, 'seal'>;

  readonly quorum: Pick<QuorumContact, 'loss'>;
  readonly readiness: () => Readiness;
  /** Returns the last log index that this node has applied, for the header `Quorate-Index`. */
  readonly appliedIndex: () => number;
}
