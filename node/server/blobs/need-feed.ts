import { setImmediate as nextTurn } from 'node:timers/promises';
import { jobOfPrincipal } from '../../../src/access/auth.ts';
import { retry } from '../../../src/async/retry.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { ContentName } from '../../../src/content/content-name.ts';
import { isFinal, isFinalState, type Job } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { Schedule } from '../../../src/schedules/schedule.ts';
import type { ChangeEvent } from '../../../src/state/index.ts';
import { keyOfNeed, type ContentNeed, type NeededChange, type StorageLimits } from '../../blobs/index.ts';
import type { Member } from '../member/member.ts';
import type { LayerNeeds, NeedsContext, NeedsOfLayer } from './layer-needs.ts';
import { NamedImages } from './named-images.ts';
import { exemptProjects, needsOfName, needsOfOutputs, needsOfSpec, readStorageLimits } from './storage-claims.ts';

const RETRY_MS = 500;
/** The number of names that are counted before other work of this thread, such as consensus, continues. */
const NAMES_PER_TURN = 2000;

export interface NeedFeedDependencies {
  readonly layers: readonly NeedsOfLayer[];
  readonly jobs: {
    /** Returns an unfinished or final job, or null if there is none with this id. */
    find(id: JobId): Promise<Job | null>;
    readonly allOfGroup: NeedsContext['jobsOfGroup'];
  };
  readonly blobs: { need(change: NeededChange): void };
}

/** A job on which unfinished jobs depend. */
interface Awaited {
  /** The number of unfinished jobs that depend on the job. */
  dependents: number;
  /** The outputs of the job. The list is empty until the job has ended. */
  outputs: readonly ContentNeed[];
}

/**
 * Reports the needs to the blob thread. A need (`ContentNeed`) is content that must not be evicted: named content, the
 * inputs of unfinished jobs and of schedules, the outputs of the jobs on which unfinished jobs depend, and what the
 * work of layers uses. Each tree is reported once for a project, however many jobs need it, and a job without files
 * costs nothing.
 */
export class NeedFeed {
  readonly #member: Member;
  readonly #dependencies: NeedFeedDependencies;
  readonly #needed = new NeededCounts();
  readonly #ofLayers: readonly LayerNeeds[];
  readonly #images = new NamedImages();
  /** The names that are counted, by key. */
  readonly #names = new Map<string, ContentName>();
  readonly #schedules = new Map<string, Schedule>();
  /** The needs of proposals that are not applied yet. */
  readonly #pinned = new Set<readonly ContentNeed[]>();
  #reported = Promise.withResolvers<void>();
  readonly #awaited = new Map<JobId, Awaited>();
  /** Jobs that were already final when another job came to depend on them. Their outputs must still be looked up. */
  readonly #unknown = new Set<JobId>();
  /** While the feed is `waiting`, the replica's state may lack commands that were already acknowledged. */
  #state: 'waiting' | 'counting' | 'reporting' = 'waiting';
  #reportedFor = { exempt: 'none' as StorageLimits['exempt'], providers: 0 };
  /** The names of the state that are still to be counted, or null if there are none. */
  #uncounted: MapIterator<[string, ContentName]> | null = null;
  #finding = false;
  #stopped = false;

  constructor(member: Member, dependencies: NeedFeedDependencies) {
    this.#member = member;
    this.#dependencies = dependencies;
    const context: NeedsContext = {
      replica: member.replica,
      logger: member.logger,
      jobsOfGroup: (id) => dependencies.jobs.allOfGroup(id),
      replace: (before, now) => this.#replace(before, now),
      onLoaded: () => this.#report(),
    };
    this.#ofLayers = dependencies.layers.map((layer) => layer.followNeeds(context));
  }

  /** Starts the feed. No blob is evicted before the feed has caught up. */
  async start(): Promise<void> {
    const { logger } = this.#member;
    await retry(() => this.#catchUp(), {
      delayMs(err) {
        logger.debug({ err }, 'could not determine which blobs are needed; trying again');
        return RETRY_MS;
      },
    });
  }

  stop(): void {
    this.#stopped = true;
    for (const layer of this.#ofLayers) layer.clear();
    this.#reported.resolve();
  }

  /** Whether the blob thread knows what is needed. */
  get isReporting(): boolean {
    return this.#state === 'reporting';
  }

  /**
   * Resolves once the blob thread knows what is needed.
   * @throws as `barrier`
   */
  async ready(): Promise<void> {
    await this.#catchUp();
    await this.#reported.promise;
  }

  has(need: ContentNeed): boolean {
    return this.#needed.has(need);
  }

  /**
   * Returns whether a tag or manifest is needed. It is needed if an unfinished job or a schedule names it, or if the
   * job that pushed it is unfinished or belongs to unfinished work of a layer. Until the feed has caught up, every
   * image counts as needed.
   */
  needsImage(image: ContentName): boolean {
    if (!this.isReporting || this.#images.has(image)) return true;
    const job = jobOfPrincipal(image.owner);
    if (job === null) return false;
    return this.#member.replica.state.jobs.has(job) || this.#ofLayers.some((layer) => layer.hasJob(job));
  }

  /**
   * Protects content from eviction while the command that needs it has not been applied yet.
   * @returns the function that unpins it
   */
  pin(needs: readonly ContentNeed[]): () => void {
    const pinned = [...needs];
    this.#pinned.add(pinned);
    this.#add(pinned);
    this.#report();
    return () => {
      if (this.#pinned.delete(pinned)) this.#drop(pinned);
      this.#report();
    };
  }

  changed(changes: readonly ChangeEvent[]): void {
    if (this.#state === 'waiting') return;
    for (const change of changes) {
      for (const layer of this.#ofLayers) layer.changed(change);
      if (change.kind === 'job') this.#onJob(change.job, change.before);
      else if (change.kind === 'contentName') this.#onName(change.key, change.name);
      else if (change.kind === 'schedule') this.#onSchedule(change.name, change.schedule);
    }
    if (this.#haveLimitsChanged(changes)) this.#reportLimits();
    this.#report();
  }

  /** Counts everything again, because a snapshot has replaced the whole state. */
  restored(): void {
    if (this.#state !== 'waiting') this.#count();
  }

  async #catchUp(): Promise<void> {
    if (this.#stopped || this.#state !== 'waiting') return;
    await this.#member.replica.barrier();
    if (this.#state === 'waiting') this.#count();
  }

  #count(): void {
    for (const part of [this.#needed, this.#names, this.#schedules, this.#awaited, this.#unknown]) part.clear();
    for (const layer of this.#ofLayers) layer.clear();
    this.#images.clear();
    if (this.#state === 'reporting' && !this.#stopped) this.#reported = Promise.withResolvers();
    this.#state = 'counting';
    const { jobs, names, schedules } = this.#member.replica.state;
    this.#uncounted = names.entries();
    for (const job of jobs.values()) {
      this.#addJob(job);
      this.#images.followKeyOf(job);
    }
    for (const [key, schedule] of schedules) this.#onSchedule(key, schedule);
    for (const layer of this.#ofLayers) layer.count();
    for (const pinned of this.#pinned) this.#add(pinned);
    this.#reportLimits();
    void this.#countNames(this.#uncounted);
  }

  /**
   * Counts the names over several turns of the event loop, because a month of history takes seconds. Changes in between
   * are harmless, because a name that is seen twice counts once.
   */
  async #countNames(names: MapIterator<[string, ContentName]>): Promise<void> {
    let counted = 0;
    for (const [key, name] of names) {
      this.#onName(key, name);
      counted += 1;
      if (counted % NAMES_PER_TURN === 0) await nextTurn();
      if (this.#stopped || this.#uncounted !== names) return;
    }
    this.#uncounted = null;
    this.#report();
  }

  #onJob(job: Job, before: Job['state'] | null): void {
    this.#images.followKeyOf(job);
    const wasFinal = before === null || isFinalState(before);
    if (!isFinal(job)) {
      if (wasFinal) this.#addJob(job);
      return;
    }
    this.#countOutputs(job);
    if (!wasFinal) this.#dropJob(job);
  }

  #onName(key: string, name: ContentName | null): void {
    const before = this.#names.get(key);
    if (name === null) this.#names.delete(key);
    else this.#names.set(key, name);
    if (name !== null) this.#add(needsOfName(name));
    if (before !== undefined) this.#drop(needsOfName(before));
  }

  #onSchedule(key: string, schedule: Schedule | null): void {
    const before = this.#schedules.get(key);
    if (schedule === null) this.#schedules.delete(key);
    else this.#schedules.set(key, schedule);
    if (schedule !== null) this.#addSpec(schedule.spec);
    if (before !== undefined) this.#dropSpec(before.spec);
  }

  #addSpec(spec: JobSpec): void {
    this.#add(needsOfSpec(spec));
    this.#images.count(spec, 1);
  }

  #dropSpec(spec: JobSpec): void {
    this.#drop(needsOfSpec(spec));
    this.#images.count(spec, -1);
  }

  #add(needs: readonly ContentNeed[]): void {
    for (const need of needs) this.#needed.add(need);
  }

  #drop(needs: readonly ContentNeed[]): void {
    for (const need of needs) this.#needed.drop(need);
  }

  #replace(before: readonly ContentNeed[], now: readonly ContentNeed[]): void {
    this.#add(now);
    this.#drop(before);
  }

  #addJob({ spec, plan }: Job): void {
    this.#addSpec(spec);
    for (const { job: id } of plan.dependsOn) {
      const known = this.#awaited.get(id);
      if (known !== undefined) {
        known.dependents += 1;
        continue;
      }
      this.#awaited.set(id, { dependents: 1, outputs: [] });
      if (!this.#member.replica.state.jobs.has(id)) this.#unknown.add(id);
    }
  }

  /** Reverses `#addJob`. */
  #dropJob({ spec, plan }: Job): void {
    this.#dropSpec(spec);
    for (const { job: id } of plan.dependsOn) {
      const known = this.#awaited.get(id);
      if (known === undefined) continue;
      known.dependents -= 1;
      if (known.dependents > 0) continue;
      this.#awaited.delete(id);
      this.#drop(known.outputs);
    }
  }

  #countOutputs(job: Job): void {
    const awaited = this.#awaited.get(job.id);
    if (awaited === undefined) return;
    const outputs = needsOfOutputs(job);
    this.#replace(awaited.outputs, outputs);
    awaited.outputs = outputs;
  }

  #haveLimitsChanged(changes: readonly ChangeEvent[]): boolean {
    if (changes.some(({ kind }) => kind === 'project')) return true;
    const { state } = this.#member.replica;
    // Identity providers have no change events, so compare their number.
    if (state.identityProviders.size !== this.#reportedFor.providers) return true;
    return changes.some(({ kind }) => kind === 'token') && exemptProjects(state) !== this.#reportedFor.exempt;
  }

  #reportLimits(): void {
    const { state } = this.#member.replica;
    const limits = readStorageLimits(state);
    this.#reportedFor = { exempt: limits.exempt, providers: state.identityProviders.size };
    this.#dependencies.blobs.need({ kind: 'limits', limits });
  }

  #report(): void {
    if (this.#unknown.size > 0) void this.#findUnknown();
    if (this.#state === 'counting') {
      if (this.#uncounted !== null || this.#unknown.size > 0 || this.#ofLayers.some(({ isLoaded }) => !isLoaded))
        return;
      this.#state = 'reporting';
      this.#dependencies.blobs.need(this.#needed.takeAll());
      this.#reported.resolve();
    } else {
      const change = this.#needed.take();
      if (change !== null) this.#dependencies.blobs.need(change);
    }
  }

  /**
   * Reads the outputs of the unknown jobs. The lookups run one after another, because there may be many after a start.
   */
  async #findUnknown(): Promise<void> {
    if (this.#finding) return;
    this.#finding = true;
    for (const id of this.#unknown) {
      const job = await this.#dependencies.jobs.find(id).catch((err: unknown) => {
        if (!this.#stopped) this.#member.logger.warn({ err, job: id }, 'could not find the outputs of a job');
        return null;
      });
      if (this.#stopped) return;
      if (!this.#unknown.delete(id)) continue;
      if (job !== null && isFinal(job)) this.#countOutputs(job);
    }
    this.#finding = false;
    this.#report();
  }
}

/** Counts how often each project needs each tree and blob, and collects the resulting changes. */
class NeededCounts {
  readonly #counts = new Map<string, { readonly need: ContentNeed; count: number }>();
  readonly #added = new Map<string, ContentNeed>();
  readonly #dropped = new Map<string, ContentNeed>();

  has(need: ContentNeed): boolean {
    return this.#counts.has(keyOfNeed(need));
  }

  add(need: ContentNeed): void {
    const key = keyOfNeed(need);
    const counted = this.#counts.getOrInsert(key, { need, count: 0 });
    counted.count += 1;
    if (counted.count === 1 && !this.#dropped.delete(key)) this.#added.set(key, need);
  }

  drop(need: ContentNeed): void {
    const key = keyOfNeed(need);
    const counted = this.#counts.get(key);
    if (counted === undefined) return;
    counted.count -= 1;
    if (counted.count > 0) return;
    this.#counts.delete(key);
    if (!this.#added.delete(key)) this.#dropped.set(key, need);
  }

  clear(): void {
    for (const map of [this.#counts, this.#added, this.#dropped]) map.clear();
  }

  /** Returns everything that is needed, and forgets the collected changes. */
  takeAll(): NeededChange {
    this.#added.clear();
    this.#dropped.clear();
    return { kind: 'all', needed: Array.from(this.#counts.values(), ({ need }) => need) };
  }

  /** Returns what has changed since the last call of this method or of `takeAll`, or null if nothing has. */
  take(): NeededChange | null {
    if (this.#added.size === 0 && this.#dropped.size === 0) return null;
    const change = { kind: 'some', added: [...this.#added.values()], dropped: [...this.#dropped.values()] } as const;
    this.#added.clear();
    this.#dropped.clear();
    return change;
  }
}
