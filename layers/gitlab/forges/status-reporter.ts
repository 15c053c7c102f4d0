import { SYSTEM } from '../../../src/access/auth.ts';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { PipelineJobView } from '../api/pipeline-view.ts';
import {
  type EventFacts,
  isAtRest,
  jobStatuses,
  joinJobStatuses,
  missingStatuses,
  overallStatus,
  type ShownStatus,
  type WantedStatus,
} from '../rules/forges/commit-statuses.ts';
import { headKey, type Repository, type RepositoryHead } from '../rules/forges/repository.ts';
import { commitKey } from '../rules/forges/repository-event.ts';
import { findUntestedRefs } from '../state/repository-events.ts';
import { GitlabTables } from '../state/tables.ts';
import { FORGE_TIMES, type ForgeContext } from './forge-context.ts';
import { OutsideFailure } from './outside-requests.ts';
import { Pause } from './pause.ts';

/** What the leader remembers about a commit whose statuses are not yet known to be right. */
interface Progress {
  /** What the forge shows, or null if it has to be asked. */
  shown: readonly ShownStatus[] | null;
  /** Identifies the facts for which the statuses were last posted. */
  postedFor: string | null;
  /** When the statuses are read back. It is infinite while the commit's pipelines run, unless there is a doubt. */
  verifyAt: number;
  /** Until when the statuses are read back repeatedly, because an earlier request may still replace them. */
  doubtUntil: number;
  readonly pause: Pause;
  failure: OutsideFailure | null;
  /** Since when the forge has failed for this commit although it can be read. */
  goneSince: number | null;
}

/**
 * The answers for a commit that the forge has deleted. GitHub also gives 422 if a commit has too many statuses. Each of
 * them can have a temporary cause too.
 */
const COMMIT_MAY_BE_GONE: readonly unknown[] = [404, 422, 500];

/**
 * Makes a forge show the statuses of one repository's commits. Only `isReported` is replicated, and it is set once the
 * forge has shown the right statuses a while after the last request. So no lost, repeated or late request lasts.
 */
export class StatusReporter {
  readonly #context: ForgeContext;
  readonly #id: string;
  /** The pause of the whole repository. Each commit that fails has one of its own too. */
  readonly #pause: Pause;
  readonly #startedAt: number;
  readonly #commits = new Map<string, Progress>();

  constructor(context: ForgeContext, repository: string) {
    this.#context = context;
    this.#id = repository;
    this.#pause = new Pause(context.monotonicNow);
    this.#startedAt = context.monotonicNow();
  }

  get hasWork(): boolean {
    return this.#pause.isOver && this.#unreported().some((commit) => this.#isDue(commit));
  }

  async work(signal: AbortSignal): Promise<void> {
    const unreported = new Set(this.#unreported());
    for (const commit of this.#commits.keys()) if (!unreported.has(commit)) this.#commits.delete(commit);
    // A former leader may have been posting these. A new one knows all of them only now, after its barrier.
    if (this.#context.monotonicNow() < this.#startedAt + FORGE_TIMES.verifyMs)
      for (const commit of unreported) this.#doubt(this.#progressOf(commit));
    for (const commit of Pause.inTurn(unreported, (one) => this.#commits.get(one)?.pause)) {
      const repository = this.#tables.repositories.get(this.#id);
      if (repository === undefined || !this.#pause.isOver) break;
      if (this.#isDue(commit)) await this.#tryToReport(repository, commit, signal);
    }
    const failure = this.#commits.values().find((progress) => progress.failure !== null)?.failure ?? null;
    await this.#context.forges.noteProblem(this.#id, 'reporting', failure);
  }

  get #tables(): GitlabTables {
    return this.#context.replica.state.of(GitlabTables);
  }

  #unreported(): IteratorObject<string> {
    const events = this.#tables.repositoryEvents.by.unreported.of(this.#id).from();
    return events.flatMap(({ commit }) => (commit === null ? [] : [commit]));
  }

  #isDue(commit: string): boolean {
    const progress = this.#commits.get(commit);
    if (progress === undefined) return true;
    const hasChanged = progress.postedFor !== versionOf(this.#factsOf(commit));
    return progress.pause.isOver && (hasChanged || this.#context.monotonicNow() >= progress.verifyAt);
  }

  #factsOf(commit: string): readonly EventFacts[] {
    const { repositoryEvents, repositoryHeads, pipelines } = this.#tables;
    const events = repositoryEvents.by.commit
      .of(commitKey({ repository: this.#id, commit }))
      .from()
      .toArray();
    const hasUntestedRef = findUntestedRefs(this.#context.replica.state, this.#id).some(
      (head) => head.commit === commit,
    );
    const headOf = (ref: string): RepositoryHead | undefined =>
      repositoryHeads.get(headKey({ repository: this.#id, ref }));
    // A branch without a head is deleted if it has had an event.
    const hasReached = (ref: string): boolean =>
      headOf(ref) === undefined ? events.some((event) => event.ref === ref) : headOf(ref)?.commit === commit;
    return events.map((event) => {
      const head = headOf(event.ref ?? '');
      const isCurrent = head?.commit === commit;
      const isBehind = ({ branches, commit: known }: RepositoryHead): boolean =>
        known !== commit && typeof branches?.source === 'string' && `refs/heads/${branches.source}` === event.ref;
      const sourceRef = head?.branches?.source ? `refs/heads/${head.branches.source}` : undefined;
      const isSourceBehind = sourceRef !== undefined && !hasReached(sourceRef);
      const isAnyBehind = (): boolean =>
        isSourceBehind || repositoryHeads.by.pullRequests.of(this.#id).from().some(isBehind);
      return {
        event,
        pipeline: event.stage.kind === 'started' ? pipelines.get(event.stage.pipeline) : undefined,
        isCurrent,
        sourceRef,
        isForgotten: head?.event === null,
        isRefGone: head === undefined && event.stage.kind !== 'received',
        awaitsPullRequest: hasUntestedRef || (isCurrent && isAnyBehind()),
      };
    });
  }

  #progressOf(commit: string): Progress {
    return this.#commits.getOrInsertComputed(commit, () => ({
      shown: null,
      postedFor: null,
      verifyAt: Infinity,
      doubtUntil: -Infinity,
      pause: new Pause(this.#context.monotonicNow),
      failure: null,
      goneSince: null,
    }));
  }

  #doubt(progress: Progress): void {
    progress.doubtUntil = this.#context.monotonicNow() + FORGE_TIMES.doubtMs;
  }

  async #tryToReport(repository: Repository, commit: string, signal: AbortSignal): Promise<void> {
    const progress = this.#progressOf(commit);
    const facts = this.#factsOf(commit);
    try {
      await this.#report(repository, commit, { facts, progress }, signal);
      progress.failure = null;
      progress.goneSince = null;
      progress.pause.reset();
      this.#pause.reset();
    } catch (error) {
      // GitHub answers with 404 if a token may read a commit, but not write its statuses.
      const lacksPermission = progress.shown !== null && error instanceof OutsideFailure && error.status === 404;
      // The forge may have stored a status although the request has failed.
      progress.shown = null;
      progress.postedFor = null;
      if (!(error instanceof OutsideFailure) || signal.aborted) throw error;
      const mayBeGone =
        repository.problems.reading === null && !lacksPermission && COMMIT_MAY_BE_GONE.includes(error.status);
      progress.goneSince = mayBeGone ? (progress.goneSince ?? this.#context.monotonicNow()) : null;
      const isGone = this.#context.monotonicNow() - (progress.goneSince ?? Infinity) > FORGE_TIMES.giveUpMs;
      if (isGone) {
        this.#context.logger.warn({ url: repository.url, commit }, 'the forge accepts no status for a commit');
        progress.failure = null;
        return await this.#noteReported(facts);
      }
      progress.failure = error;
      progress.pause.begin(error, 2);
      if (!mayBeGone) this.#pause.begin(error);
    }
  }

  async #report(
    repository: Repository,
    commit: string,
    { facts, progress }: { readonly facts: readonly EventFacts[]; readonly progress: Progress },
    signal: AbortSignal,
  ): Promise<void> {
    const forge = this.#context.forges.clientOf(repository);
    const version = versionOf(facts);
    const isCheck = progress.postedFor === version;
    const isInDoubt = this.#context.monotonicNow() < progress.doubtUntil;
    const overall = overallStatus(facts, Date.now());
    const wanted = [...(overall === null ? [] : [overall]), ...(await this.#statusesOfJobs(facts, signal))];
    const shown = [...((isCheck ? null : progress.shown) ?? (await forge.statusesOf(commit, signal)))];
    progress.shown = shown;
    const missing = missingStatuses(wanted, shown, isCheck ? ['state'] : ['state', 'description']);
    const isResting = facts.every(isAtRest);
    if (isCheck && missing.length === 0 && isResting && !isInDoubt) return await this.#noteReported(facts);
    try {
      for (const status of missing) {
        // A leader that was suspended must not replace what its successor has posted.
        await this.#context.replica.barrier();
        signal.throwIfAborted();
        await forge.postStatus(commit, status, repository.clusterUrl, signal);
        shown.push(status);
      }
    } catch (error) {
      if (!(error instanceof OutsideFailure && error.hadNoEffect)) this.#doubt(progress);
      throw error;
    }
    progress.postedFor = version;
    progress.verifyAt = isResting || isInDoubt ? this.#context.monotonicNow() + FORGE_TIMES.verifyMs : Infinity;
  }

  async #statusesOfJobs(facts: readonly EventFacts[], signal: AbortSignal): Promise<readonly WantedStatus[]> {
    const statuses = new Map<EventFacts, readonly WantedStatus[]>();
    for (const one of facts) {
      const { event, pipeline } = one;
      if (pipeline === undefined) continue;
      // The overall status must reach the forge even if the plan or the jobs of the pipeline are gone.
      const listed = await this.#context.evaluation().readJobs(pipeline, signal).catch(nullIfRejected);
      // A retry can skip a job that has run before, such as one with `when: on_failure`.
      const mayHaveRun = ({ job, status }: PipelineJobView): boolean =>
        job !== null || (pipeline.epoch > 0 && status === 'skipped');
      const jobs = (listed?.items ?? []).filter((job) => job.path.length === 1 && mayHaveRun(job));
      statuses.set(
        one,
        jobStatuses(
          event,
          jobs.map(({ job: id, ...rest }) => ({ ...rest, id })),
        ),
      );
    }
    return joinJobStatuses(facts, statuses);
  }

  async #noteReported(facts: readonly EventFacts[]): Promise<void> {
    const unreported = facts.filter(({ event }) => !event.isReported).slice(0, LIMITS.listMax);
    const events = unreported.map(({ event: { id, index } }) => ({ id, index }));
    await this.#context.replica.propose(SYSTEM, [{ kind: 'noteEventsReported', events }]);
  }
}

/** Returns a text that changes whenever the statuses may. Each change of a pipeline also changes its event. */
function versionOf(facts: readonly EventFacts[]): string {
  const ofEvents = facts.map(({ event, awaitsPullRequest }) => [event.index, awaitsPullRequest]);
  return JSON.stringify([ofEvents, overallStatus(facts, Date.now())]);
}

function nullIfRejected(error: unknown): null {
  if (error instanceof Rejection) return null;
  throw error;
}
