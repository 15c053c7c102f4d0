import type { Readiness } from '../../src/api/views/views.ts';
import type { Identity } from '../../src/access/auth.ts';
import type { NodeId } from '../../src/base/ids.ts';
import type { Core } from './service/core.ts';
import type { HostedRunners } from './hosted/hosted-runners.ts';
import type { Replica } from './replica/replica.ts';
import type { SecretSealer } from './secrets/sealer.ts';
import type { AccessNotes } from './identity/access-notes.ts';
import type { AuditLog } from './service/access/audit-log.ts';
import type { BackupService } from './service/cluster/backup-service.ts';
import type { ClusterService } from './service/cluster/cluster-service.ts';
import { withoutSelf } from './service/cluster/cluster-view.ts';
import type { EventFeed } from './service/jobs/event-feed.ts';
import type { ExecService } from './service/jobs/exec-service.ts';
import type { GroupService } from './service/jobs/group-service.ts';
import type { JobService } from './service/jobs/job-service.ts';
import type { LogService } from './service/logs/log-service.ts';
import type { MemberService } from './service/cluster/member-service.ts';
import type { JobTokenAccess } from './service/access/job-token-access.ts';
import type { RequestRates } from './service/access/request-rates.ts';
import type { ProjectAccess } from './service/access/project-access.ts';
import type { ScheduleService } from './service/jobs/schedule-service.ts';
import type { StateService } from './service/cluster/state-service.ts';
import type { JobIdentities } from './identity/job-identities.ts';
import type { TokenExchanges } from './identity/token-exchanges.ts';
import type { TokenRecovery } from './service/access/token-recovery.ts';
import type { TokenService } from './identity/token-service.ts';

export interface NodeCoreParts {
  readonly self: NodeId;
  readonly replica: Replica;
  readonly own: JobTokenAccess;
  readonly projects: ProjectAccess;
  readonly rates: Pick<RequestRates, 'count'>;
  readonly state: StateService;
  readonly jobs: JobService;
  readonly groups: GroupService;
  readonly schedules: ScheduleService;
  readonly logs: LogService;
  readonly exec: ExecService;
  readonly events: EventFeed;
  readonly cluster: ClusterService;
  readonly members: MemberService;
  /** Raises the level of the cluster. */
  readonly upgrade: (identity: Identity) => Promise<void>;
  readonly backups: BackupService;
  readonly audit: AuditLog;
  readonly access: AccessNotes;
  readonly tokens: TokenService;
  readonly exchanges: TokenExchanges;
  readonly identities: JobIdentities;
  readonly recovery: TokenRecovery;
  readonly hosted: HostedRunners;
  readonly sealer: Pick<SecretSealer, 'seal'>;
  readonly readiness: () => Readiness;
}

const WHOLE_CLUSTER = { kind: 'cluster', objects: [], project: null };

/** Combines the services into the port that HTTP and gRPC use. */
export function createCore(parts: NodeCoreParts): Core {
  const {
    self,
    replica,
    own,
    state,
    jobs,
    groups,
    schedules,
    logs,
    events,
    cluster,
    members,
    backups,
    audit,
    access,
    tokens,
    sealer,
  } = parts;
  return {
    authenticate: (bearer) => tokens.authenticate(bearer),
    checkOwn: (identity, thing) => own.check(identity, thing),
    checkProject: (identity, scope, thing) => parts.projects.check(identity, scope, thing),
    countRequest: (identity) => parts.rates.count(identity),
    read: (consistency, view) => state.read(consistency, view),
    propose: (identity, command, view) => state.propose(identity, command, view),
    batchBase: (identity, key) => jobs.batchBase(identity, key),
    submit: (identity, items) => jobs.submit(identity, items),
    job: (id, consistency) => jobs.get(id, consistency),
    jobs: (query, consistency) => jobs.list(query, consistency),
    waitForJob: (id, timeoutMs, signal) => jobs.wait(id, timeoutMs, signal),
    changedJob: (id, from, lastingMs, signal) => jobs.changed(id, from, lastingMs, signal),
    addWaiter: (identity, id) => jobs.addWaiter(identity, id),
    removeWaiter: (identity, id) => jobs.removeWaiter(identity, id),
    cancelJob: (identity, id, mode) => jobs.cancel(identity, id, mode),
    retryJob: (identity, id) => jobs.retry(identity, id),
    explainJob: (id, consistency) => jobs.explain(id, consistency),
    waitForGroup: (id, timeoutMs, signal) => groups.wait(id, timeoutMs, signal),
    createSchedule: (identity, name, settings) => schedules.create(identity, name, settings),
    schedule: (name, consistency) => schedules.get(name, consistency),
    schedules: (query, consistency) => schedules.list(query, consistency),
    setSchedule: (identity, name, change) => schedules.set(identity, name, change),
    triggerSchedule: (identity, name, idempotency) => schedules.trigger(identity, name, idempotency),
    logs: (id, query, signal) => logs.read(id, query, signal),
    exec: (identity, id, command, signal) => parts.exec.open(identity, id, command, signal),
    events: ({ after, filter }, signal) => events.follow(after, filter, signal),
    audit: (query, consistency) => audit.list(query, consistency),
    followAudit: (after, filter, signal) => audit.follow(after, filter, signal),
    noteRefusal: (request) => access.refused(request),
    cluster: (consistency) => cluster.view(consistency),
    async setMemberRole(identity, id, role, mode) {
      await members.setRole(identity, id, role, mode);
      return cluster.view('linearizable');
    },
    async removeMember(identity, id, mode) {
      await members.remove(identity, id, mode);
      return id === self ? withoutSelf(await cluster.view('stale')) : await cluster.view('linearizable');
    },
    async transferLeadership(identity, to) {
      const noted = { action: 'transferLeadership', kind: 'member', objects: [to], project: null };
      await access.record(identity.principal, noted);
      await members.transfer(identity, to);
      return cluster.view('linearizable');
    },
    async upgradeCluster(identity) {
      await access.record(identity.principal, { action: 'upgradeCluster', ...WHOLE_CLUSTER });
      await parts.upgrade(identity);
      return cluster.view('linearizable');
    },
    async backup(identity) {
      await access.record(identity.principal, { action: 'makeBackup', ...WHOLE_CLUSTER });
      return backups.make();
    },
    createToken: (identity, request) => tokens.create(identity, request),
    recoverToken: (identity, request) => parts.recovery.recover(identity, request),
    identities: parts.identities,
    exchangeToken: (identity, identityToken) => parts.exchanges.exchange(identity, identityToken),
    createJoinToken: (identity, request) => tokens.createJoinToken(identity, request),
    hosted: parts.hosted,
    seal: (secret, value) => sealer.seal(secret, value),
    readiness: parts.readiness,
    appliedIndex: () => replica.applier.applied,
  };
}
