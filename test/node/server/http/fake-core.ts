import { HostedRunners } from '../../../../node/server/hosted/hosted-runners.ts';
import type { RefusedRequest } from '../../../../node/server/identity/access-notes.ts';
import { JobIdentities } from '../../../../node/server/identity/job-identities.ts';
import type { StateView } from '../../../../node/server/replica/state-access.ts';
import type { AuditLogQuery } from '../../../../node/server/service/access/audit-log.ts';
import type { RequestObject } from '../../../../node/server/service/access/job-token-access.ts';
import type { ProjectObject } from '../../../../node/server/service/access/project-access.ts';
import type { CoreServices } from '../../../../node/server/service/core.ts';
import type { ListQuery } from '../../../../node/server/service/jobs/job-store.ts';
import type { ScheduleQuery } from '../../../../node/server/service/jobs/schedule-service.ts';
import type { SubmitItem, SubmitResult } from '../../../../node/server/service/jobs/submitter.ts';
import { toLoadSeries } from '../../../../node/server/service/load/load-series.ts';
import type { JobLogQuery } from '../../../../node/server/service/logs/log-service.ts';
import { NO_AUDIT } from '../../../../src/access/audit/entry.ts';
import type { Identity } from '../../../../src/access/auth.ts';
import { allowsIn, type Grant, matchesAnyName, type Scope } from '../../../../src/access/grants.ts';
import type { Secret } from '../../../../src/access/secret.ts';
import type { StateMoment } from '../../../../src/api/endpoints/endpoint.ts';
import { findGroup } from '../../../../src/api/endpoints/groups.ts';
import type { AuditPageView } from '../../../../src/api/views/audit-view.ts';
import { toGroupView } from '../../../../src/api/views/group-view.ts';
import {
  type FiringView,
  type ScheduleView,
  toFiringView,
  toScheduleView,
} from '../../../../src/api/views/schedule-view.ts';
import type {
  ClusterView,
  ExplanationView,
  GroupView,
  JobView,
  LogEvent,
  Readiness,
} from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { GroupId, JobId, NodeId } from '../../../../src/base/ids.ts';
import type { JobState } from '../../../../src/jobs/job.ts';
import { nameOfSchedule, type ScheduleSettings } from '../../../../src/schedules/schedule.ts';
import type { Command, Idempotency } from '../../../../src/state/proposal.ts';
import { type FullName, nameAtLevel } from '../../../../src/state/tables/project-table.ts';
import { TestReplica } from '../../../src/builders.ts';
import { queuedExplanation } from '../../../support/command-line/fake-api.ts';
import { testMember } from '../../../support/test-member.ts';
import { type HostedTrees, hostingParts, hostingReplica } from '../hosted/hosting-replica.ts';

export const BASE = '018f0000-0000-7000-8000-0123456789ab' as JobId;
export const GROUP = '00000000-0000-7000-9000-000000000001' as GroupId;

type Mutable<Service> = { -readonly [Method in keyof Service]: Service[Method] };
type ServiceMethod = {
  [Service in keyof CoreServices]: `${Service}.${keyof CoreServices[Service] & string}`;
}[keyof CoreServices];

export interface Call {
  readonly method: ServiceMethod;
  readonly arguments: readonly unknown[];
}

const NOW = '2026-01-02T03:04:05.678Z';

/** A core that keeps jobs in a map and answers as the port says; tests replace the methods they want to fail. */
export class FakeCore implements CoreServices {
  readonly calls: Call[] = [];
  readonly refusals: RefusedRequest[] = [];
  readonly stored = new Map<JobId, JobView>();
  readonly tokensByText = new Map<string, Identity>([['admin', identity('admin', ['admin'])]]);
  anonymous: Identity | null = identity('local', ['admin']);
  ready: Readiness = { ready: true, missing: [] };
  logEvents: (query: JobLogQuery, signal: AbortSignal) => AsyncIterable<LogEvent> = async function* () {};
  feed: CoreServices['events']['follow'] = async function* () {};
  readonly #keys = new Map<string, { readonly id: JobId; readonly bodyHash: string }>();
  /** What is answered from the replicated state comes from here. */
  replica = TestReplica.founded();
  #count = 0;

  addToken(text: string, scopes: readonly Scope[], grants: readonly Grant[] = []): void {
    this.tokensByText.set(text, { ...identity(`token:${text}`, scopes), grants });
  }

  addJob(state: JobState = 'queued'): JobView {
    const job = jobView(this.#nextId(), { command: ['true'] }, state);
    this.stored.set(job.id as JobId, job);
    return job;
  }

  readonly tokens: Mutable<CoreServices['tokens']> = {
    authenticate: async (bearer: string | null): Promise<Identity> => {
      const found = bearer === null ? this.anonymous : this.tokensByText.get(bearer);
      if (found === null || found === undefined) throw new Rejection('unauthenticated', 'the token is not known');
      return found;
    },
    create: async (who: Identity, request: { name: string; scopes: readonly Scope[]; ttlMs: number | null }) => {
      this.calls.push({ method: 'tokens.create', arguments: [who, request] });
      return { id: 'token-2', name: request.name, scopes: request.scopes, expiresAt: null, token: 'secret-text' };
    },
    rotate: async (...given) => {
      this.calls.push({ method: 'tokens.rotate', arguments: given });
      return { id: 'token-3', name: 'rotated', scopes: [], expiresAt: null, token: 'rotated-text' };
    },
    createJoinToken: async (who: Identity, request: { uses: number; ttlMs: number }) => {
      this.calls.push({ method: 'tokens.createJoinToken', arguments: [who, request] });
      return { token: 'join-text', uses: request.uses, expiresAt: NOW };
    },
  };

  readonly jobTokenAccess: Mutable<CoreServices['jobTokenAccess']> = {
    identityFor: async (identity) => identity,
    /** The fake knows of no job's children: such a token is valid only for its own job. */
    check: async ({ principal }: Identity, named: RequestObject | null): Promise<void> => {
      this.calls.push({ method: 'jobTokenAccess.check', arguments: [principal, named] });
      if (principal.job === undefined || named?.kind === 'new') return;
      if (named?.kind !== 'job' || named.id !== principal.job.id) throw new Rejection('forbidden', 'not its own');
    },
  };

  readonly projectAccess: Mutable<CoreServices['projectAccess']> = {
    check: async (who: Identity, scope: Scope, thing: ProjectObject): Promise<void> => {
      this.calls.push({ method: 'projectAccess.check', arguments: [who.principal, thing] });
      if (!allowsIn(who, scope, 'default')) throw new Rejection('forbidden', 'not in this project');
    },
  };

  readonly storage: Mutable<CoreServices['storage']> = { inputsOf: async (projects) => projects.map(() => 0) };

  readonly storageUse: Mutable<CoreServices['storageUse']> = {
    view: async () => ({ bytes: 0, keptBytes: 0, projects: [], uncountedMembers: 0, members: [], limits: [] }),
    warnings: () => ({ limits: [] }),
  };

  readonly bucket: Mutable<CoreServices['bucket']> = {
    set: async (_, { address, credentials, spaceBytes }) => ({
      address,
      spaceBytes: spaceBytes ?? 1,
      hasCredentials: credentials !== undefined,
      state: 'active',
      isBackupTarget: false,
    }),
    expectBucket: async () => {},
    verify: async () => ({
      objects: 0,
      blobs: 0,
      recoveredBlobs: 0,
      blobsOnDisks: 0,
      lostBlobs: 0,
      unlistedObjects: 0,
      affected: [],
      affectedCount: 0,
      hasSecondWriter: false,
      awaitsContent: false,
      awaitsSpace: false,
      isMoving: false,
    }),
  };

  readonly rates: Mutable<CoreServices['rates']> = {
    /** The fake has jobs of the project `default` only. */
    count: (): void => {},
  };

  readonly state: Mutable<CoreServices['state']> = {
    read: async <Value>(consistency: string, view: StateView<Value>): Promise<Value> => {
      this.calls.push({ method: 'state.read', arguments: [consistency] });
      return view(this.replica.state, { index: 42, loadOf: () => null, result: { ok: true }, sees: () => true });
    },
    propose: async <Value>(who: Identity, command: Command, view: StateView<Value>): Promise<Value> => {
      this.calls.push({ method: 'state.propose', arguments: [who, command] });
      return view(this.replica.state, {
        index: 42,
        loadOf: () => null,
        result: this.#change(who, command),
        sees: () => true,
      });
    },
  };

  readonly submitter: Mutable<CoreServices['submitter']> = {
    batchBase: async (who: Identity, key: string): Promise<JobId> => {
      this.calls.push({ method: 'submitter.batchBase', arguments: [who, key] });
      return BASE;
    },
    submit: async (who: Identity, items: readonly SubmitItem[]): Promise<readonly SubmitResult[]> => {
      this.calls.push({ method: 'submitter.submit', arguments: [who, items] });
      return items.map((item) => this.#submitOne(item));
    },
  };

  readonly jobs: Mutable<CoreServices['jobs']> = {
    get: async (id: JobId, consistency: string): Promise<JobView> => {
      this.calls.push({ method: 'jobs.get', arguments: [id, consistency] });
      const found = this.stored.get(id);
      if (found === undefined) throw new Rejection('notFound', 'there is no such job');
      return found;
    },
    list: async (query: ListQuery, consistency: string) => {
      this.calls.push({ method: 'jobs.list', arguments: [query, consistency] });
      const { projects = ['*'], limit } = query;
      return {
        items: [...this.stored.values()].filter(({ project }) => matchesAnyName(projects, project)).slice(0, limit),
        nextCursor: 'next',
      };
    },
    wait: async (id: JobId, timeoutMs: number, signal: AbortSignal): Promise<JobView> => {
      this.calls.push({ method: 'jobs.wait', arguments: [id, timeoutMs, signal] });
      return await this.jobs.get(id, 'stale');
    },
    changed: async (id: JobId): Promise<JobView> => {
      return await this.jobs.get(id, 'stale');
    },
    addWaiter: async (who: Identity, id: JobId): Promise<void> => {
      this.calls.push({ method: 'jobs.addWaiter', arguments: [who, id] });
    },
    removeWaiter: async (who: Identity, id: JobId): Promise<void> => {
      this.calls.push({ method: 'jobs.removeWaiter', arguments: [who, id] });
    },
    cancel: async (who: Identity, id: JobId, mode: 'any' | 'queued'): Promise<JobView> => {
      this.calls.push({ method: 'jobs.cancel', arguments: [who, id, mode] });
      const job = await this.jobs.get(id, 'stale');
      if (job.finalAt !== null) throw new Rejection('alreadyFinal', 'the job is final');
      return { ...job, state: 'cancelled', finalAt: NOW };
    },
    cancelAll: async (who: Identity, search: Pick<ListQuery, 'filter' | 'projects'>, mode: string) => {
      this.calls.push({ method: 'jobs.cancelAll', arguments: [who, search, mode] });
      return 0;
    },
    delete: async (who: Identity, id: JobId): Promise<void> => {
      this.calls.push({ method: 'jobs.delete', arguments: [who, id] });
      await this.jobs.get(id, 'stale');
    },
    retry: async (who: Identity, id: JobId): Promise<JobView> => {
      this.calls.push({ method: 'jobs.retry', arguments: [who, id] });
      return await this.jobs.get(id, 'stale');
    },
    explain: async (id: JobId, consistency: string): Promise<ExplanationView> => {
      this.calls.push({ method: 'jobs.explain', arguments: [id, consistency] });
      const { state } = await this.jobs.get(id, 'stale');
      return state === 'queued' ? queuedExplanation({ runners: 1, able: 1 }) : ({ state } as never);
    },
  };

  readonly groups: Mutable<CoreServices['groups']> = {
    renew: async (id: GroupId): Promise<GroupView> => toGroupView(findGroup(this.replica.state, id)),
    wait: async (id: GroupId, timeoutMs: number, signal: AbortSignal): Promise<GroupView> => {
      this.calls.push({ method: 'groups.wait', arguments: [id, timeoutMs, signal] });
      return toGroupView(findGroup(this.replica.state, id));
    },
  };

  readonly pools: Mutable<CoreServices['pools']> = {
    check: async () => ({ member: 'node-1', message: 'The engine accepts the machine.' }),
  };

  readonly load: CoreServices['load'] = {
    read: async (rights, query) => toLoadSeries([], { ...query, rights, pools: new Set(), now: 0 }),
  };

  readonly schedules: Mutable<CoreServices['schedules']> = {
    create: async (who: Identity, name: string, settings: ScheduleSettings) => {
      this.calls.push({ method: 'schedules.create', arguments: [who, name, settings] });
      const { existed = false } = this.#change(who, { kind: 'createSchedule', name, settings });
      return { schedule: this.schedules.get(nameOfSchedule({ name, ...settings })), existed };
    },
    get: ({ name, project }: FullName): ScheduleView =>
      toScheduleView(this.replica.schedule(name, project), [Date.parse(NOW)], 0),
    list: async (query: ScheduleQuery, consistency: string) => {
      this.calls.push({ method: 'schedules.list', arguments: [query, consistency] });
      const { sees = () => true } = query;
      const seen = [...this.replica.state.schedules.values()]
        .map(nameOfSchedule)
        .filter(({ project }) => sees(project));
      return { items: seen.map((name) => this.schedules.get(name)), nextCursor: null };
    },
    set: async (who: Identity, name: FullName, change: Partial<ScheduleSettings>): Promise<ScheduleView> => {
      this.calls.push({ method: 'schedules.set', arguments: [who, name.name, change] });
      this.#change(who, { kind: 'setSchedule', ...nameAtLevel(this.replica.state, name), change });
      return this.schedules.get(name);
    },
    delete: async (who: Identity, name: FullName): Promise<void> => {
      this.#change(who, { kind: 'deleteSchedule', ...nameAtLevel(this.replica.state, name) });
    },
    trigger: async (who: Identity, name: FullName, idempotency: Idempotency | null): Promise<FiringView> => {
      this.calls.push({ method: 'schedules.trigger', arguments: [who, name.name, idempotency] });
      return toFiringView({ due: null, at: Date.parse(NOW), outcome: 'fired', job: this.#nextId() });
    },
  };

  readonly logs: Mutable<CoreServices['logs']> = {
    read: async (id: JobId, query: JobLogQuery, signal: AbortSignal): Promise<AsyncIterable<LogEvent>> => {
      this.calls.push({ method: 'logs.read', arguments: [id, query, signal] });
      await this.jobs.get(id, 'stale');
      return this.logEvents(query, signal);
    },
    find: async (id: JobId) => {
      await this.jobs.get(id, 'stale');
      return {
        job: id,
        attempt: 1,
        hasEnded: false,
        isArchived: false,
        hasOutput: false,
        truncated: [],
        async *read() {},
      };
    },
  };

  readonly events: Mutable<CoreServices['events']> = {
    follow: (after, filter, signal, layers) => {
      this.calls.push({ method: 'events.follow', arguments: [{ after, filter }, signal] });
      return this.feed(after, filter, signal, layers);
    },
  };

  readonly audit: Mutable<CoreServices['audit']> = {
    list: async (query: AuditLogQuery, consistency: string): Promise<AuditPageView> => {
      this.calls.push({ method: 'audit.list', arguments: [query, consistency] });
      return { items: [], nextCursor: null, ends: NO_AUDIT };
    },
    follow: (...given) => {
      this.calls.push({ method: 'audit.follow', arguments: given });
      return (async function* () {
        yield [{ entry: null, id: '1.2.3.4.5' }];
      })();
    },
  };

  readonly accessNotes: Mutable<CoreServices['accessNotes']> = {
    refused: (request: RefusedRequest): void => {
      this.refusals.push(request);
    },
  };

  readonly cluster: Mutable<CoreServices['cluster']> = {
    view: async (): Promise<ClusterView> => {
      return clusterView();
    },
    setRole: async (who: Identity, id: string, role: string, mode: string): Promise<ClusterView> => {
      this.calls.push({ method: 'cluster.setRole', arguments: [who, id, role, mode] });
      return clusterView();
    },
    remove: async (who: Identity, id: string, mode: string): Promise<ClusterView> => {
      this.calls.push({ method: 'cluster.remove', arguments: [who, id, mode] });
      return clusterView();
    },
    transfer: async (who: Identity, to: string): Promise<ClusterView> => {
      this.calls.push({ method: 'cluster.transfer', arguments: [who, to] });
      return clusterView();
    },
    rotateKey: async () => ({ keyId: 'key', members: ['node-1'] }),
    upgrade: async (who: Identity): Promise<ClusterView> => {
      this.calls.push({ method: 'cluster.upgrade', arguments: [who] });
      return clusterView();
    },
    exportKeys: async (): Promise<string[]> => ['a key'],
    backup: async (): Promise<AsyncIterable<Uint8Array>> => {
      async function* pieces(): AsyncGenerator<Uint8Array, void> {
        yield Buffer.from('a backup');
      }
      return pieces();
    },
  };

  readonly tokenRecovery: Mutable<CoreServices['tokenRecovery']> = {
    recover: async (_who: Identity, request: object): Promise<void> => {
      this.calls.push({ method: 'tokenRecovery.recover', arguments: [request] });
    },
  };

  readonly workerCredentials: Mutable<CoreServices['workerCredentials']> = {
    admit: async (bearer, request) => {
      this.calls.push({ method: 'workerCredentials.admit', arguments: [bearer, request] });
      return { id: 'w-1', clusterId: 'cluster-1', pool: 'ci' };
    },
    authenticate: () => Promise.reject(new Rejection('unauthenticated', 'no such worker')),
    catchUp: async () => undefined,
  };

  readonly tokenExchanges: Mutable<CoreServices['tokenExchanges']> = {
    exchange: async (_who: Identity, identityToken: string) => {
      this.calls.push({ method: 'tokenExchanges.exchange', arguments: [identityToken] });
      return { id: 'token-3', name: 'gitlab:me', scopes: [], expiresAt: NOW, token: 'secret-text' };
    },
  };

  readonly sealer: Mutable<CoreServices['sealer']> = {
    seal: ({ project, name }: Pick<Secret, 'project' | 'name'>, value: string): string => {
      return `sealed ${project} ${name} ${value.length}`;
    },
  };

  readonly exec: Mutable<CoreServices['exec']> = {
    open: async () => {
      throw new Rejection('wrongState', 'the job has not started yet: it is queued');
    },
  };

  readonly debug: Mutable<CoreServices['debug']> = {
    copy: async () => {
      throw new Rejection('wrongState', 'the job is queued: only a finished job can be debugged');
    },
  };

  #change({ principal }: Identity, command: Command): StateMoment['result'] {
    const [result] = this.replica.propose(principal, [command]);
    if (result?.ok === true) return result;
    throw new Rejection(result?.code ?? 'conflict', result?.message ?? 'nothing was answered');
  }

  /** The commands that endpoints proposed by their definition. */
  get proposed(): readonly Command[] {
    return this.called('state.propose').map(([, command]) => command as Command);
  }

  #submitOne(item: SubmitItem): SubmitResult {
    const known = item.idempotency === null ? undefined : this.#keys.get(item.idempotency.key);
    if (known !== undefined) {
      if (known.bodyHash === item.idempotency?.bodyHash) return { ok: true, id: known.id, existed: true };
      return { ok: false, code: 'idempotencyConflict', message: 'the key was used for another body' };
    }
    const id = item.id ?? this.#nextId();
    this.stored.set(id, jobView(id, item.spec, 'queued'));
    if (item.idempotency !== null) this.#keys.set(item.idempotency.key, { id, bodyHash: item.idempotency.bodyHash });
    return { ok: true, id, existed: false };
  }

  #nextId(): JobId {
    this.#count += 1;
    return `00000000-0000-7000-8000-${this.#count.toString(16).padStart(12, '0')}` as JobId;
  }

  readonly identities = new JobIdentities(
    testMember({ replica: { state: this.replica.state, barrier: async () => undefined }, now: Date.now }),
    { record: async () => {} },
    { clusterKey: new Uint8Array(32) },
  );

  readonly hostedLogs = new Map<string, string>();
  readonly hostedTrees = { materialise: async () => {}, keep: async () => null } as HostedTrees;
  readonly hosted = new HostedRunners(
    testMember({ self: 'node' as NodeId, replica: hostingReplica(() => this.replica), now: () => this.replica.at }),
    {
      renewals: { renew: async () => 'renewed' },
      ...hostingParts(this.hostedLogs, this.hostedTrees),
    },
  );

  readonly quorum: Mutable<CoreServices['quorum']> = { loss: () => null };

  readiness(): Readiness {
    return this.ready;
  }

  appliedIndex(): number {
    return 42;
  }

  called(method: ServiceMethod): readonly (readonly unknown[])[] {
    return this.calls.filter((call) => call.method === method).map((call) => call.arguments);
  }
}

export function identity(id: string, scopes: readonly Scope[]): Identity {
  return { principal: { id, token: null, kind: 'local' }, scopes };
}

export function jobView(id: string, spec: JobView['spec'], state: JobState): JobView {
  return {
    id,
    state,
    spec,
    project: 'default',
    queue: 'default',
    submittedBy: 'local',
    submittedAt: NOW,
    finalAt: ['waiting', 'queued', 'assigned', 'running'].includes(state) ? null : NOW,
    exitCode: null,
    signal: null,
    reason: null,
    attempts: [],
    parent: null,
    group: null,
    schedule: null,
    waitsFor: null,
    index: 42,
  };
}

function clusterView(): ClusterView {
  const place = { commitIndex: 42, appliedIndex: 42, lag: 0, lastSeen: NOW };
  const member = { addresses: [], http: null, health: 'alive', version: '0.1.0', wish: null, ...place } as const;
  return {
    clusterId: 'cluster-1',
    node: 'node-1',
    leader: 'node-1',
    term: 3,
    commitIndex: 42,
    appliedIndex: 42,
    members: [{ id: 'node-1', role: 'voter', ...member }],
    faultTolerance: 0,
    warnings: [{ code: 'quorumAtRisk', detail: 'one more', member: null }],
    settings: { voters: 3, replaceDeadAfter: 'automatic' },
  };
}
