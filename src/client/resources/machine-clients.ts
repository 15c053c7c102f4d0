import type { RotatedKey } from '../../api/endpoints/cluster.ts';
import type { PoolCheck } from '../../api/endpoints/pools.ts';
import type { MachineView, PoolView } from '../../api/views/pool-view.ts';
import type { ClusterView, InvitationView, Page, RunnerView, StatsView } from '../../api/views/views.ts';
import { LIMITS } from '../../base/limits.ts';
import type { BodyOf, CallOptions, Calls, PageQuery, ReadOptions } from '../http/calls.ts';
import { refuseUnknownOptions } from '../http/unknown-options.ts';

interface RoleRequest {
  readonly id: string;
  /** `voter` promotes a learner, `learner` demotes a voter permanently, `automatic` lets the leader decide again. */
  readonly role: 'voter' | 'learner' | 'automatic';
  /** Even when no majority of the voters would be alive. */
  readonly force?: boolean;
}

/** A node may wait this long for a change of the membership before it answers. */
const MEMBERSHIP_MS = 40_000;

/** The cluster: its members, who votes and who leads. */
export class ClusterClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** `stale` answers even when there is no leader. */
  get({ consistency, signal, ...others }: ReadOptions = {}): Promise<ClusterView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/cluster', { query: { consistency }, signal });
  }

  /** The number of jobs by state, and totals since the cluster was created. */
  stats({ consistency, signal, ...others }: ReadOptions = {}): Promise<StatsView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/stats', { query: { consistency }, signal });
  }

  /** Resolves once the member has the role. */
  setRole(request: RoleRequest, { signal, ...others }: CallOptions = {}): Promise<ClusterView> {
    refuseUnknownOptions(others, request);
    const options = { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal } as const;
    return this.#calls.call('POST /v1/cluster/members', { body: request, ...options }) as Promise<ClusterView>;
  }

  /** A join token for one machine, with the command to run there. `ttl` is a duration; an hour when left out. */
  invite(request: { readonly ttl?: string } = {}, { signal, ...others }: CallOptions = {}): Promise<InvitationView> {
    refuseUnknownOptions(others, request);
    return this.#calls.call('POST /v1/cluster/members', { body: request, signal }) as Promise<InvitationView>;
  }

  /** Removes a member permanently. `force`: even when no majority of the voters would be alive. */
  remove(
    id: string,
    { force = false, signal, ...others }: CallOptions & { readonly force?: boolean } = {},
  ): Promise<ClusterView> {
    refuseUnknownOptions(others);
    return this.#calls.call('DELETE /v1/cluster/members/:id', {
      params: { id },
      query: force ? { force: 'true' } : {},
      repeat: 'always',
      waitsMs: MEMBERSHIP_MS,
      signal,
    });
  }

  /** Resolves once the member leads. */
  transferLeadership(to: string, { signal, ...others }: CallOptions = {}): Promise<ClusterView> {
    refuseUnknownOptions(others);
    const options = { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal } as const;
    return this.#calls.call('POST /v1/cluster/transfer', { body: { to }, ...options });
  }

  /** Raises the cluster to the highest level that all members support. After that, no member can be downgraded. */
  upgrade({ signal, ...others }: CallOptions = {}): Promise<ClusterView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/cluster/upgrade', { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal });
  }

  /** Replaces the cluster key and revokes all join tokens. Resolves once every member refuses the old key. */
  rotateKey({ signal, ...others }: CallOptions = {}): Promise<RotatedKey> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/cluster/rotate-key', { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal });
  }

  /**
   * @param settings omitted fields are unchanged. `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` a
   *   duration or `never`
   */
  set(
    settings: {
      readonly voters?: number;
      readonly replaceDeadAfter?: string;
      readonly upgradeAfter?: string;
      /** Null disables identity tokens of jobs. */
      readonly issuerUrl?: string | null;
    },
    { signal, ...others }: CallOptions = {},
  ): Promise<ClusterView> {
    refuseUnknownOptions(others);
    const body = settings as BodyOf<'PUT /v1/cluster/settings'>;
    return this.#calls.call('PUT /v1/cluster/settings', { body, signal });
  }

  /**
   * A consistent backup of the replicated state. The caller must verify it. UnreachableError when the connection
   * breaks.
   */
  backup({ signal, ...others }: CallOptions = {}): Promise<AsyncGenerator<Uint8Array, void>> {
    refuseUnknownOptions(others);
    return this.#calls.bytes('GET /v1/cluster/backup', { signal });
  }

  /** Many blobs for a complete backup, in the format of `POST /v1/cluster/backup/blobs`. The caller must verify them. */
  backupBlobs(
    blobs: BodyOf<'POST /v1/cluster/backup/blobs'>['blobs'],
    { signal, ...others }: CallOptions = {},
  ): Promise<AsyncGenerator<Uint8Array, void>> {
    refuseUnknownOptions(others);
    return this.#calls.bytes('POST /v1/cluster/backup/blobs', { body: { blobs }, repeat: 'always', signal });
  }
}

interface RunnerFilter {
  readonly pool?: string;
  readonly id?: string;
}

/** Runners: the machines that run jobs. */
export class RunnersClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Lists all runners with their total and free resources. */
  async list({ pool, id, consistency, signal, ...others }: RunnerFilter & ReadOptions = {}): Promise<
    readonly RunnerView[]
  > {
    refuseUnknownOptions(others);
    return (await this.#calls.call('GET /v1/runners', { query: { pool, id, consistency }, signal })).items;
  }

  /** One page, by id. Nodes before version 0.3 have only `list`. */
  page(
    query: PageQuery & RunnerFilter = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<Page<RunnerView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/runners', { query: { limit: LIMITS.listMax, consistency, ...query }, signal });
  }

  /** Stops assigning new jobs to the runner. */
  drain(id: string, { signal, ...others }: CallOptions = {}): Promise<RunnerView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/runners/:id/drain', { params: { id }, repeat: 'always', signal });
  }

  /** Resumes assigning jobs to the runner. */
  undrain(id: string, { signal, ...others }: CallOptions = {}): Promise<RunnerView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/runners/:id/undrain', { params: { id }, repeat: 'always', signal });
  }
}

/** All settings of a pool. Omitted fields get their defaults. */
export type PoolRequest = BodyOf<'PUT /v1/pools/:name'>;

/** Pools, whose machines the cluster starts when jobs wait and removes when they are idle. */
export class PoolsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** One page, by name. */
  list(query: PageQuery = {}, { consistency, signal, ...others }: ReadOptions = {}): Promise<Page<PoolView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/pools', { query: { consistency, ...query }, signal });
  }

  get(name: string, { consistency, signal, ...others }: ReadOptions = {}): Promise<PoolView> {
    refuseUnknownOptions(others);
    return this.#calls.call('GET /v1/pools/:name', { params: { name }, query: { consistency }, signal });
  }

  /** One page, by name. */
  machines(
    name: string,
    query: PageQuery = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<Page<MachineView>> {
    refuseUnknownOptions(others, query);
    return this.#calls.call('GET /v1/pools/:name/machines', {
      params: { name },
      query: { consistency, ...query },
      signal,
    });
  }

  /** Creates the pool, or replaces all its settings. */
  set(name: string, body: PoolRequest, { signal, ...others }: CallOptions = {}): Promise<PoolView> {
    refuseUnknownOptions(others);
    return this.#calls.call('PUT /v1/pools/:name', { params: { name }, body, signal });
  }

  /** Changes nothing. It rejects with the engine's message unless that would accept a machine. */
  check(name: string, body: PoolRequest, { signal, ...others }: CallOptions = {}): Promise<PoolCheck> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/pools/:name/check', { params: { name }, body, repeat: 'always', signal });
  }

  pause(name: string, { signal, ...others }: CallOptions = {}): Promise<PoolView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/pools/:name/pause', { params: { name }, repeat: 'always', signal });
  }

  /** Also ends the wait after a problem. */
  resume(name: string, { signal, ...others }: CallOptions = {}): Promise<PoolView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/pools/:name/resume', { params: { name }, repeat: 'always', signal });
  }

  /** The pool stays until its machines are gone. With `force` they are forgotten at once, and not stopped. */
  delete(name: string, { force, signal, ...others }: CallOptions & { readonly force?: boolean } = {}): Promise<void> {
    refuseUnknownOptions(others);
    return this.#calls.call('DELETE /v1/pools/:name', { params: { name }, query: { force }, signal });
  }
}
