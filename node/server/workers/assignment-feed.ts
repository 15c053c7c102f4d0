import type { JobId, NodeId } from '../../../src/base/ids.ts';
import type { Job, LiveJob } from '../../../src/jobs/job.ts';
import { specWithRaisedMemory } from '../../../src/jobs/more-memory.ts';
import { type ChangeEvent, type ClusterState, isLive, liveJobsOn, memoryRuleOf } from '../../../src/state/index.ts';
import { clusterHas, levelOf } from '../../../src/state/tables/cluster-level.ts';
import { imagesWantedBy } from '../../worker/index.ts';
import type { AssignedJob, AssignmentChange, AssignmentUpdate } from '../../worker/protocol/index.ts';
import type { JobTokens } from '../identity/job-tokens.ts';
import { type Runtime, SYSTEM_RUNTIME } from '../replica/runtime.ts';
import { type RevealDependencies, revealSecret } from '../secrets/sealer.ts';

export interface FeedDependencies {
  readonly replica: { readonly state: ClusterState; readonly applier: { readonly applied: number } };
  readonly jobTokens: Pick<JobTokens, 'format'>;
  readonly sealer: RevealDependencies['sealer'];
  /** Returns the span of the current attempt, if the cluster exports traces. */
  readonly traceparent?: (job: LiveJob) => string | undefined;
}

export interface Receiver {
  send(update: AssignmentUpdate): void;
  failed(error: unknown): void;
}

interface Follower {
  readonly id: NodeId;
  readonly receiver: Receiver;
  readonly jobs: Set<JobId>;
  unsent: Job[] | 'whole';
}

/** The most updates that are sent in one turn of the event loop. */
const UPDATES_PER_TURN = 100;

/** Sends each connected worker the changes of its own jobs. A change costs the same with any number of workers. */
export class AssignmentFeed {
  readonly #dependencies: FeedDependencies;
  readonly #runtime: Pick<Runtime, 'soon'>;
  readonly #followers = new Map<NodeId, Follower>();
  /** Maps each job to its worker, because the event of an ended attempt does not always name the runner. */
  readonly #holders = new Map<JobId, Follower>();
  readonly #due = new Set<Follower>();
  #level = 0;
  #isScheduled = false;

  constructor(dependencies: FeedDependencies, runtime: Pick<Runtime, 'soon'> = SYSTEM_RUNTIME) {
    this.#runtime = runtime;
    this.#dependencies = dependencies;
  }

  /** Starts sending a worker its changes. All its present assignments are sent before this returns. */
  follow(id: NodeId, receiver: Receiver): void {
    this.unfollow(id);
    const follower: Follower = { id, receiver, jobs: new Set(), unsent: 'whole' };
    this.#level ||= levelOf(this.#dependencies.replica.state);
    this.#followers.set(id, follower);
    this.#send(follower);
  }

  unfollow(id: NodeId): void {
    const follower = this.#followers.get(id);
    if (follower === undefined) return;
    this.#followers.delete(id);
    this.#due.delete(follower);
    this.#forgetJobs(follower);
  }

  /** Notes the changes and sends them later, because consensus waits for this call. */
  changed(events: readonly ChangeEvent[]): void {
    if (this.#followers.size === 0) return;
    for (const event of events) {
      if (event.kind === 'job') this.#jobChanged(event.job);
      else if (event.kind === 'runner') this.#markDue(this.#followers.get(event.id));
    }
    const level = levelOf(this.#dependencies.replica.state);
    if (level !== this.#level) for (const follower of this.#followers.values()) this.#markDue(follower);
    this.#level = level;
  }

  restored(): void {
    for (const follower of this.#followers.values()) {
      follower.unsent = 'whole';
      this.#markDue(follower);
    }
  }

  /** Sends what this worker has not been sent yet, so that it arrives before an answer. */
  flush(id: NodeId): void {
    const follower = this.#followers.get(id);
    if (follower !== undefined && this.#due.has(follower)) this.#send(follower);
  }

  #jobChanged(job: Job): void {
    const before = this.#holders.get(job.id);
    const now = isLive(job) ? this.#followers.get(job.current.runner) : undefined;
    if (before !== undefined && before !== now) {
      this.#holders.delete(job.id);
      before.jobs.delete(job.id);
      this.#note(before, job);
    }
    if (now === undefined) return;
    this.#hold(now, job.id);
    this.#note(now, job);
  }

  #hold(follower: Follower, job: JobId): void {
    this.#holders.set(job, follower);
    follower.jobs.add(job);
  }

  #forgetJobs(follower: Follower): void {
    for (const job of follower.jobs) if (this.#holders.get(job) === follower) this.#holders.delete(job);
    follower.jobs.clear();
  }

  #note(follower: Follower, job: Job): void {
    if (follower.unsent !== 'whole') follower.unsent.push(job);
    this.#markDue(follower);
  }

  #markDue(follower: Follower | undefined): void {
    if (follower === undefined) return;
    this.#due.add(follower);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#runtime.soon(() => this.#sendDue());
  }

  #sendDue(): void {
    this.#isScheduled = false;
    for (const follower of this.#due.values().take(UPDATES_PER_TURN).toArray()) this.#send(follower);
    this.#markDue(this.#due.values().next().value);
  }

  #send(follower: Follower): void {
    const { state, applier } = this.#dependencies.replica;
    const { id, unsent, receiver } = follower;
    this.#due.delete(follower);
    follower.unsent = [];
    const jobs = unsent === 'whole' ? liveJobsOn(state, id) : unsent;
    if (unsent === 'whole') {
      this.#forgetJobs(follower);
      for (const job of jobs) this.#hold(follower, job.id);
    }
    const runner = state.runners.get(id);
    const jobsLeft = runner?.worker?.jobsLeft;
    try {
      receiver.send({
        scope: unsent === 'whole' ? 'whole' : 'changes',
        index: applier.applied,
        changes: jobs.map((job) => this.#describeChange(id, job)),
        level: levelOf(state),
        pauseReason: runner?.paused?.reason ?? null,
        draining: runner?.state === 'draining' && runner.worker?.drainedByPool === undefined,
        ...(jobsLeft !== undefined && clusterHas(state, 'jobsLeftAtWorkers') && { jobsLeft }),
      });
    } catch (error) {
      receiver.failed(error);
    }
  }

  #describeChange(worker: NodeId, job: Job): AssignmentChange {
    if (!isLive(job) || job.current.runner !== worker) return { kind: 'gone', job };
    return { kind: 'assigned', ...this.#describe(job) };
  }

  #describe(job: LiveJob): AssignedJob {
    const { replica, jobTokens, sealer } = this.#dependencies;
    const { state } = replica;
    const { project, queue } = job.plan;
    const names = [...(job.spec.secrets ?? []), ...imagesWantedBy(job).flatMap(({ credentials }) => credentials ?? [])];
    const traceparent = this.#dependencies.traceparent?.(job);
    return {
      // A worker before version 0.6 would not raise the memory of a retry itself.
      job: { ...job, spec: specWithRaisedMemory(job.spec, job.past) },
      token: jobTokens.format({ id: job.id, attempt: job.current.attempt, worker: job.current.runner }),
      secrets: Object.fromEntries(names.map((name) => [name, revealSecret({ state, sealer }, { project, name })])),
      memoryRule: memoryRuleOf(state, queue),
      extras: traceparent === undefined ? {} : { traceparent },
    };
  }
}
