import type { JobSpec } from '../../api/fields/job-spec.ts';
import type { GroupView, Page } from '../../api/views/views.ts';
import type { BodyOf, CallOptions, Calls, QueryOf, WaitOptions } from '../http/calls.ts';
import { randomKey } from '../http/portable.ts';
import { pickOptions, refuseUnknownOptions } from '../http/unknown-options.ts';
import type { EventsClient } from './events-client.ts';
import { keepAlive, keepLease } from './group-lease.ts';
import type { JobsClient, SubmitOptions } from './jobs-client.ts';
import { MAP_OPTIONS, mapJobs, type MapOptions } from './map-jobs.ts';
import type { MappedJob } from './mapping.ts';
import { StartedWork } from './started-work.ts';

export type GroupRequest = BodyOf<'POST /v1/groups'>;

export interface GroupsClientDependencies {
  readonly jobs: JobsClient;
  readonly events: EventsClient;
}

/** Manages groups, which are sets of jobs that accept more until they are closed. */
export class GroupsClient {
  readonly #calls: Calls;
  readonly #others: GroupsClientDependencies;

  constructor(calls: Calls, others: GroupsClientDependencies) {
    this.#calls = calls;
    this.#others = others;
  }

  /**
   * Creates a group, and resolves once a majority of the cluster has it. A job joins it by naming it as `group` in its
   * spec.
   */
  create(request: GroupRequest = {}, { idempotencyKey, signal, ...others }: SubmitOptions = {}): Promise<GroupView> {
    this.#calls.ignoreOptions(others, request);
    return this.#calls.call('POST /v1/groups', {
      body: request,
      idempotencyKey: idempotencyKey ?? randomKey(),
      signal,
    });
  }

  /** Returns the group with the number of its jobs in each state. */
  get(id: string, { signal, ...others }: CallOptions = {}): Promise<GroupView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('GET /v1/groups/:id', { params: { id }, signal });
  }

  /** Returns one page of groups, newest first. */
  list(query: QueryOf<'GET /v1/groups'> = {}, { signal, ...others }: CallOptions = {}): Promise<Page<GroupView>> {
    this.#calls.ignoreOptions(others, query);
    return this.#calls.call('GET /v1/groups', { query, signal });
  }

  /** Closes the group, so that it accepts no more jobs. */
  close(id: string, { signal, ...others }: CallOptions = {}): Promise<GroupView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/groups/:id/close', { params: { id }, repeat: 'always', signal });
  }

  /** Closes the group and cancels its jobs. */
  cancel(id: string, { signal, ...others }: CallOptions = {}): Promise<GroupView> {
    this.#calls.ignoreOptions(others);
    return this.#calls.call('POST /v1/groups/:id/cancel', { params: { id }, repeat: 'always', signal });
  }

  /**
   * Renews the lease of the group.
   * @throws ApiError `leaseExpired` if it is too late
   */
  renew(id: string, { signal, ...others }: CallOptions = {}): Promise<GroupView> {
    refuseUnknownOptions(others);
    return this.#calls.call('POST /v1/groups/:id/renew', { params: { id }, repeat: 'always', signal });
  }

  /**
   * Keeps renewing the lease of the group, even through outages. It resolves when the signal aborts, or when the group
   * has no lease to renew, as after it has finished.
   * @throws ApiError if the cluster refuses a renewal, for example with `leaseExpired`
   */
  keepLease(group: GroupView, { signal = new AbortController().signal, ...others }: CallOptions = {}): Promise<void> {
    refuseUnknownOptions(others);
    return keepLease(this.#calls, group, signal);
  }

  /**
   * Works like `keepLease`, and also keeps the lease while this program is stopped or blocks its thread. That needs a
   * node of 0.6 or newer, and does not work in browsers.
   */
  keepAlive(group: GroupView, { signal = new AbortController().signal, ...others }: CallOptions = {}): Promise<void> {
    refuseUnknownOptions(others);
    return keepAlive(this.#calls, group, signal);
  }

  /**
   * Waits until the group is closed and all its jobs are final, and returns it. At the timeout, returns it as it is.
   */
  wait(id: string, options: WaitOptions = {}): Promise<GroupView> {
    return this.#calls.poll('GET /v1/groups/:id/wait', id, ({ state }) => state === 'finished', options);
  }

  /**
   * Runs a job for each item, in a new group, and yields each item with the result of its job. A failed job is a result
   * too.
   *
   * Items are read while jobs run, but at most `ahead` beyond the results that were consumed, so the source may be
   * endless. That limit does not apply until a loop over the results begins. Leaving the loop early, an error or the
   * signal cancels the jobs that are not final.
   * @param toSpec called once for each item, in order
   * @throws ApiError if a job is refused; whatever `items` or `toSpec` threw; the other errors of this client if no
   * node was reachable for `reconnectMs`
   */
  map<Item>(
    items: Iterable<Item> | AsyncIterable<Item>,
    toSpec: (item: Item, index: number) => JobSpec | Promise<JobSpec>,
    options: MapOptions = {},
  ): AsyncGenerator<MappedJob<Item>, void> {
    const own = pickOptions(options, MAP_OPTIONS);
    refuseUnknownOptions(options, own);
    const dependencies = { ...this.#others, groups: this, retryForMs: this.#calls.reconnectMs };
    const work = (stop: AbortSignal) => {
      const signal = options.signal === undefined ? stop : AbortSignal.any([options.signal, stop]);
      return mapJobs(dependencies, items, toSpec, { ...own, signal });
    };
    return new StartedWork(work, { name: 'groups.map', warn: this.#calls.warn }).results;
  }
}
