import type { RotatedKey } from '../../api/endpoints/cluster.ts';
import type { PoolCheck } from '../../api/endpoints/pools.ts';
import type { MachineView, PoolView } from '../../api/views/pool-view.ts';
import type { ClusterView, InvitationView, Page, RunnerView, StatsView } from '../../api/views/views.ts';
import { LIMITS } from '../../base/limits.ts';
import type { BodyOf, CallOptions, Calls, PageQuery, ReadOptions } from '../http/calls.ts';

interface RoleRequest {
  readonly id: string;
  /** `voter` promotes a learner, `learner` demotes a voter permanently, `automatic` lets the leader decide again. */
  readonly role: 'voter' | 'learner' | 'automatic';
  /** Makes the change even if no majority of the voters would be alive. */
  readonly force?: boolean;
}

/** A node may wait this long for a change of the membership before it answers. */
const MEMBERSHIP_MS = 40_000;

/** Manages the cluster: its members, who votes and who leads. */
export class ClusterClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /**
   * Returns the members, leader and warnings of the cluster. With `stale`, a node answers even if there is no leader.
   */
  get({ consistency, signal, ...others }: ReadOptions = {}): Promise<ClusterView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/cluster', { query: { consistency }, signal });
  }

  /** Returns the number of jobs by state, and totals since the cluster was created. */
  stats({ consistency, signal, ...others }: ReadOptions = {}): Promise<StatsView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/stats', { query: { consistency }, signal });
  }

  /** Changes the role of a member, and resolves once the member has it. */
  setRole(request: RoleRequest, { signal, ...others }: CallOptions = {}): Promise<ClusterView> {
    this.#calls.ignoreOptions(others, request);
    const options = { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal } as const;
    return this.#calls.call('POST /v1/cluster/members', { body: request, ...options }) as Promise<ClusterView>;
  }

  /** Creates a join token for one machine, with the command to run there. `ttl` is a duration, by default one hour. */
  invite(request: { readonly ttl?: string } = {}, { signal, ...others }: CallOptions = {}): Promise<InvitationView> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/cluster/members', { body: request, signal }) as Promise<InvitationView>;
  }

  /** Removes a member permanently. With `force`, it does so even if no majority of the voters would be alive. */
  remove(
    id: string,
    { force = false, signal, ...others }: CallOptions & { readonly force?: boolean } = {},
  ): Promise<ClusterView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('DELETE /v1/cluster/members/:id', {
      params: { id },
      query: force ? { force: 'true' } : {},
      repeat: 'always',
      waitsMs: MEMBERSHIP_MS,
      signal,
    });
  }

  /** Transfers leadership to a voter, and resolves once that member leads. */
  transferLeadership(to: string, { signal, ...others }: CallOptions = {}): Promise<ClusterView> {
    this.#calls.ignoreOptions(others);
    const options = { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal } as const;
    return this.#calls.call('POST /v1/cluster/transfer', { body: { to }, ...options });
  }

  /** Raises the cluster to the highest level that all members support. After that, no member can be downgraded. */
  upgrade({ signal, ...others }: CallOptions = {}): Promise<ClusterView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/cluster/upgrade', { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal });
  }

  /** Replaces the cluster key and revokes all join tokens. Resolves once every member refuses the old key. */
  rotateKey({ signal, ...others }: CallOptions = {}): Promise<RotatedKey> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/cluster/rotate-key', { repeat: 'always', waitsMs: MEMBERSHIP_MS, signal });
  }

  /**
   * Changes settings of the cluster. Omitted fields are unchanged.
   * @param settings `replaceDeadAfter` is a duration, `automatic` or `never`; `upgradeAfter` is a duration or `never`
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
    this.#calls.ignoreOptions(others);
    const body = settings as BodyOf<'PUT /v1/cluster/settings'>;
    return this.#calls.call('PUT /v1/cluster/settings', { body, signal });
  }

  /**
   * Downloads a consistent backup of the replicated state. The caller must verify it.
   * @throws UnreachableError if the connection breaks
   */
  backup({ signal, ...others }: CallOptions = {}): Promise<AsyncGenerator<Uint8Array, void>> {
    this.#calls.ignoreOptions(others);
    return this.#calls.bytes('GET /v1/cluster/backup', { signal });
  }

  /**
   * Downloads many blobs for a full backup, in the format of `POST /v1/cluster/backup/blobs`. The caller must verify
   * them.
   */
  backupBlobs(
    blobs: BodyOf<'POST /v1/cluster/backup/blobs'>['blobs'],
    { signal, ...others }: CallOptions = {},
  ): Promise<AsyncGenerator<Uint8Array, void>> {
    this.#calls.ignoreOptions(others);
    return this.#calls.bytes('POST /v1/cluster/backup/blobs', { body: { blobs }, repeat: 'always', signal });
  }
}

interface RunnerFilter {
  readonly pool?: string;
  readonly id?: string;
}

/** Manages runners, the machines that run jobs. */
export class RunnersClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Lists all runners with their total and free resources. */
  async list({ pool, id, consistency, signal, ...others }: RunnerFilter & ReadOptions = {}): Promise<
    readonly RunnerView[]
  > {
    this.#calls.ignoreOptions(others);
    return (await this.#calls.call('GET /v1/runners', { query: { pool, id, consistency }, signal })).items;
  }

  /** Returns one page of runners, sorted by id. With nodes before version 0.3, use `list` instead. */
  page(
    query: PageQuery & RunnerFilter = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<Page<RunnerView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/runners', { query: { limit: LIMITS.listMax, consistency, ...query }, signal });
  }

  /** Stops assigning new jobs to the runner. */
  drain(id: string, { signal, ...others }: CallOptions = {}): Promise<RunnerView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/runners/:id/drain', { params: { id }, repeat: 'always', signal });
  }

  /** Resumes assigning jobs to the runner. */
  undrain(id: string, { signal, ...others }: CallOptions = {}): Promise<RunnerView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/runners/:id/undrain', { params: { id }, repeat: 'always', signal });
  }
}

/** All settings of a pool. Omitted fields get their defaults. */
export type PoolRequest = BodyOf<'PUT /v1/pools/:name'>;

/** Manages pools, whose machines the cluster starts when jobs wait and removes when they are idle. */
export class PoolsClient {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** Returns one page of pools, sorted by name. */
  list(query: PageQuery = {}, { consistency, signal, ...others }: ReadOptions = {}): Promise<Page<PoolView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/pools', { query: { consistency, ...query }, signal });
  }

  /** Returns a pool with its settings, its problem and its machine hours. */
  get(name: string, { consistency, signal, ...others }: ReadOptions = {}): Promise<PoolView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/pools/:name', { params: { name }, query: { consistency }, signal });
  }

  /** Returns one page of the machines of a pool, sorted by name. */
  machines(
    name: string,
    query: PageQuery = {},
    { consistency, signal, ...others }: ReadOptions = {},
  ): Promise<Page<MachineView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/pools/:name/machines', {
      params: { name },
      query: { consistency, ...query },
      signal,
    });
  }

  /** Creates the pool, or replaces all its settings. */
  set(name: string, body: PoolRequest, { signal, ...others }: CallOptions = {}): Promise<PoolView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('PUT /v1/pools/:name', { params: { name }, body, signal });
  }

  /**
   * Asks the engine whether it would accept a machine with these settings. Nothing is changed or started.
   * @throws ApiError with the engine's message if it would not
   */
  check(name: string, body: PoolRequest, { signal, ...others }: CallOptions = {}): Promise<PoolCheck> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/pools/:name/check', { params: { name }, body, repeat: 'always', signal });
  }

  /** Pauses a pool, so that it starts no machines. */
  pause(name: string, { signal, ...others }: CallOptions = {}): Promise<PoolView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/pools/:name/pause', { params: { name }, repeat: 'always', signal });
  }

  /** Lets a pool start machines again after a pause, or at once after a problem. */
  resume(name: string, { signal, ...others }: CallOptions = {}): Promise<PoolView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/pools/:name/resume', { params: { name }, repeat: 'always', signal });
  }

  /**
   * Deletes a pool, which stays until its machines are gone. With `force`, the machines are forgotten at once without
   * being stopped.
   */
  delete(name: string, { force, signal, ...others }: CallOptions & { readonly force?: boolean } = {}): Promise<void> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('DELETE /v1/pools/:name', { params: { name }, query: { force }, signal });
  }
}
