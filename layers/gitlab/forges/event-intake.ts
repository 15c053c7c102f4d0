import { newId } from '../../../node/platform/new-id.ts';
import { SYSTEM } from '../../../src/access/auth.ts';
import type { JobView } from '../../../src/api/views/views.ts';
import { assert, Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { shorten } from '../../../src/base/text.ts';
import {
  baseOfPush,
  isBranchEvent,
  isUnseenPush,
  nextOfBranch,
  noCommitLike,
  wasOpenedAfter,
} from '../rules/forges/branch-pushes.ts';
import { isDeliveredPush, judgeEvent } from '../rules/forges/judge-event.ts';
import { type Preparation, PREPARATION_EXITS, preparationSpec } from '../rules/forges/preparation.ts';
import {
  FULL_REF,
  headKey,
  nameOfRepository,
  parseRef,
  type Repository,
  type RepositoryHead,
  serverOfRepository,
} from '../rules/forges/repository.ts';
import { commitKey, type EventWithRef, isOfForge, type RepositoryEvent } from '../rules/forges/repository-event.ts';
import type { VariableValues } from '../rules/job/variables.ts';
import { nextPipelineIid } from '../rules/pipelines/pipeline-iid.ts';
import type { EventStep } from '../state/advance-event.ts';
import { eventsOfRef, findUntestedRefs, isSourceOfRequest, lacksEvent } from '../state/repository-events.ts';
import { OWNER_ENDED, problemOfRepository } from '../state/repository-problem.ts';
import { GitlabTables } from '../state/tables.ts';
import { compareProtection } from './compare-protection.ts';
import { BRANCHES_AND_TAGS, compareRefs, isChangedTag, whyTagsAreSkipped, withPullRequests } from './compare-refs.ts';
import { FORGE_TIMES, type ForgeContext } from './forge-context.ts';
import { lookAtRef, type SeenRef } from './look-at-ref.ts';
import { OutsideFailure } from './outside-requests.ts';
import { asOfPush, asOfRun, isOvertakenPush, mayPrecedeProtection } from './overtaken-push.ts';
import { Pause } from './pause.ts';

/** GitLab names at most this many merge requests in `CI_OPEN_MERGE_REQUESTS`. */
const OPEN_REQUESTS_NAMED = 4;

/** How often a manual run waits for the head of its branch. A steady stream of pushes must not hold it up for ever. */
const RUN_DELAYS = 3;

/** Takes the events of one repository up to their pipelines, one at a time. repository-event.ts has an overview. */
export class EventIntake {
  readonly #context: ForgeContext;
  readonly #id: string;
  readonly #pause: Pause;
  /** The events about which the forge has not answered. Each has a pause of its own. */
  readonly #failing = new Map<string, Pause>();
  /** Until when each event of a branch waits for missing deliveries. */
  readonly #waitsUntil = new Map<string, number>();
  /** How often each manual run has found its branch ahead of the head. */
  readonly #delayedRuns = new Map<string, number>();
  /** When all refs are next compared with the forge. A new leader does that at once. */
  #pollAt = -Infinity;
  #pollTriedAt: number;

  constructor(context: ForgeContext, repository: string) {
    this.#context = context;
    this.#id = repository;
    this.#pause = new Pause(context.monotonicNow);
    this.#pollTriedAt = context.monotonicNow();
  }

  get hasWork(): boolean {
    if (this.#nextEnded() !== undefined) return true;
    return this.#pause.isOver && (this.#nextReceived() !== undefined || this.#context.monotonicNow() >= this.#pollAt);
  }

  async work(signal: AbortSignal): Promise<void> {
    const { forges, monotonicNow } = this.#context;
    for (;;) {
      signal.throwIfAborted();
      const repository = this.#tables.repositories.get(this.#id);
      if (repository === undefined || !this.hasWork) return;
      const ended = this.#nextEnded();
      if (ended !== undefined) {
        await this.#endPreparation(ended, signal);
        continue;
      }
      const received = this.#nextReceived();
      try {
        if (received !== undefined) await this.#examine(repository, received, signal);
        else {
          this.#pollTriedAt = monotonicNow();
          const forge = forges.clientOf(repository);
          const { commits } = await forge.listRefs(BRANCHES_AND_TAGS, signal);
          // Trust is withdrawn even if the pull requests cannot be read.
          await compareProtection(this.#context, repository, commits, signal);
          await compareRefs(this.#context, repository, await withPullRequests(forge, commits, signal), signal);
          this.#pollAt = monotonicNow() + FORGE_TIMES.pollMs;
        }
        this.#pause.reset();
        for (const ofEvents of [this.#failing, this.#waitsUntil, this.#delayedRuns])
          for (const id of ofEvents.keys())
            if (this.#tables.repositoryEvents.get(id)?.stage.kind !== 'received') ofEvents.delete(id);
        if (this.#failing.size === 0) await forges.noteProblem(this.#id, 'reading', null);
      } catch (error) {
        if (!(error instanceof OutsideFailure) || signal.aborted) throw error;
        this.#pause.begin(error);
        if (received !== undefined) this.#failing.getOrInsert(received.id, new Pause(monotonicNow)).begin(error, 2);
        await forges.noteProblem(this.#id, 'reading', error);
      }
    }
  }

  get #tables(): GitlabTables {
    return this.#context.replica.state.of(GitlabTables);
  }

  /** Returns the event whose turn it is. Failing events come last, and no stream of events holds up the comparison. */
  #nextReceived(): EventWithRef | undefined {
    const now = this.#context.monotonicNow();
    if (now >= this.#pollAt && now >= this.#pollTriedAt + FORGE_TIMES.pollMs) return undefined;
    const { repositoryEvents, repositoryHeads } = this.#tables;
    const received = repositoryEvents.by.received.of(this.#id).from().filter(hasRef).toArray();
    const ofBranches = received.filter(isBranchEvent);
    const overdue = new Set(
      ofBranches.filter(({ id }) => now >= this.#waitsUntil.getOrInsert(id, now + FORGE_TIMES.deliveryMs)),
    );
    const byBranch = Map.groupBy(ofBranches, headKey);
    const inTurn = new Set(
      Array.from(byBranch, ([key, events]) => nextOfBranch(events, repositoryHeads.get(key), overdue)),
    );
    // A manual run comes after the pushes to its branch.
    const due = received.filter((event) => inTurn.has(event) || !byBranch.has(headKey(event)));
    const [next] = Pause.inTurn(due, ({ id }) => this.#failing.get(id));
    return next !== undefined && this.#failing.get(next.id)?.isOver !== false ? next : undefined;
  }

  /**
   * Makes a manual run wait for the push that has led to its commit, and returns whether it does.
   * @throws OutsideFailure
   */
  async #delayRun({ knowsRefs }: Repository, run: EventWithRef, { position: { commit } }: SeenRef): Promise<boolean> {
    if (isOfForge(run) || parseRef(run.ref).kind !== 'branch' || !knowsRefs) return false;
    const delays = this.#delayedRuns.get(run.id) ?? 0;
    if (delays >= RUN_DELAYS || this.#tables.repositoryHeads.get(headKey(run))?.commit === commit) return false;
    await this.#inferPush(run.ref, commit);
    this.#delayedRuns.set(run.id, delays + 1);
    return true;
  }

  /** Returns an event whose job has ended without a pipeline. */
  #nextEnded(): EventWithRef | undefined {
    const { jobs } = this.#context.replica.state;
    const preparing = this.#tables.repositoryEvents.by.preparing.of(this.#id).from().filter(hasRef);
    return preparing.find(({ job }) => job !== undefined && !jobs.has(job));
  }

  async #examine(repository: Repository, event: EventWithRef, signal: AbortSignal): Promise<void> {
    const { repositoryHeads, repositoryEvents } = this.#tables;
    const forge = this.#context.forges.clientOf(repository);
    const { replica } = this.#context;
    const head = repositoryHeads.get(headKey(event));
    if (event.cause === 'delivery' && isChangedTag(replica.state, repository, event.ref, event.commit)) {
      const { commits } = await forge.listRefs(['refs/tags/'], signal);
      const tags = new Map(Array.from(commits, ([ref, commit]) => [ref, { commit }]));
      const reason = whyTagsAreSkipped(replica.state, repository, tags);
      if (reason !== null) {
        // The comparison records these tags, so that a later tag starts its pipeline again.
        this.#pollAt = -Infinity;
        const step = { kind: 'end', stage: { kind: 'ignored', reason }, isRefGone: false } as const;
        return await this.#advance(event, head?.event ?? null, step);
      }
    }
    const present = await lookAtRef(forge, repository, event, signal);
    if (present !== null && (await this.#delayRun(repository, event, present))) return;
    const isOvertaken = present !== null && (await isOvertakenPush(replica.state, forge, event, present, signal));
    const previous = repositoryEvents.get(head?.event ?? '');
    const seen = isOvertaken ? asOfPush(present, event) : present && asOfRun(present, event, head, previous);
    const ofCommit = repositoryEvents.by.commit.of(commitKey(event)).from();
    const isProtected = seen?.trust === 'protected';
    // A manual run can come before the comparison of refs has noticed that the ref has lost commits.
    const mayBeRewound = isProtected && !isOfForge(event) && head !== undefined && head.commit !== seen.position.commit;
    const isRewound = mayBeRewound && !(await forge.contains(seen.position.commit, head.commit, signal));
    const judgement = judgeEvent(event, {
      current: seen?.position ?? null,
      head: head && { ...head, event: previous?.id ?? null, ...(isRewound && { isDoubted: true }) },
      isSourceOfRequest: isSourceOfRequest(replica.state, event),
      isProtected,
      isOvertaken,
      isUnseen: isUnseenPush(event, eventsOfRef(replica.state, event)),
      isRepeated: ofCommit.some(({ id, ref }) => id !== event.id && ref === event.ref),
    });
    if (judgement.kind === 'end') {
      // The delivery of the newer commit may have been lost.
      if (judgement.stage.kind === 'superseded') this.#pollAt = -Infinity;
      return await this.#advance(event, head?.event ?? null, judgement);
    }
    if (judgement.kind === 'infer')
      return await this.#advance(event, head?.event ?? null, { kind: 'infer', event: newId() });
    assert(seen !== null, 'an accepted ref exists');
    await this.#includeSourceBranch(seen);
    const variables = { ...(await this.#openRequestsOf(repository, event, seen, signal)), ...seen.variables };
    // The trust in an overtaken push is decided when it is first accepted.
    const isDecided = isOvertaken && event.restartedBy !== undefined;
    const isTooEarly = isOvertaken && seen.trust === 'protected' && mayPrecedeProtection(replica.state, event);
    const isDoubted = !isDecided && (isTooEarly || (await this.#isDoubted(repository, event, seen, head, signal)));
    const isOfPush = isOfForge(event) && parseRef(event.ref).kind !== 'pullRequest';
    const base = isOfPush ? { before: baseOfPush(event, seen.position.commit, head, previous) } : {};
    const step: EventStep =
      isDoubted || this.#needsApproval(event, seen, head)
        ? { kind: 'awaitApproval', position: seen.position, isDoubted, ...base }
        : this.#preparingStep(repository, event, { ...seen, variables }, base);
    await this.#advance(event, head?.event ?? null, step);
    const untested = findUntestedRefs(replica.state, this.#id);
    if (untested.some(({ commit }) => commit === seen.position.commit)) this.#pollAt = -Infinity;
  }

  /**
   * Makes an event for the branch of a pull request if its push has had none, because the delivery is lost or the push
   * was before the connection. The pull request would otherwise pass without the jobs that run only for pushes.
   * @throws OutsideFailure
   */
  async #includeSourceBranch({ position: { commit, branches } }: SeenRef): Promise<void> {
    const ref = `refs/heads/${branches?.source}`;
    if (!branches?.source || !FULL_REF.test(ref)) return;
    const { repositoryHeads, repositoryEvents } = this.#tables;
    const head = repositoryHeads.get(headKey({ repository: this.#id, ref }));
    if (head?.commit === commit && !lacksEvent(this.#context.replica.state, head)) return;
    const waiting = repositoryEvents.by.received.of(this.#id).from();
    if (waiting.some((event) => event.ref === ref && isOfForge(event) && event.restartedBy === undefined)) return;
    await this.#inferPush(ref, commit);
  }

  /** @throws OutsideFailure */
  async #inferPush(ref: string, commit: string): Promise<void> {
    const command = {
      kind: 'receiveRepositoryEvent',
      id: this.#id,
      event: newId(),
      cause: 'poll',
      ref,
      commit,
    } as const;
    const [result] = await this.#context.replica.propose(SYSTEM, [command]);
    // A full backlog can shrink only if the examined event continues.
    if (result?.ok === false && result.code !== 'tooManyRequests') throw new OutsideFailure(result.message);
  }

  #preparingStep(
    repository: Repository,
    event: EventWithRef,
    seen: SeenRef,
    base: Pick<RepositoryEvent, 'before'>,
  ): EventStep {
    const { position, trust } = seen;
    const { project, url, clusterUrl, settings } = repository;
    const others = trust === 'fork' ? [repository] : this.#tables.repositories.by.project.of(project).from();
    const iid = nextPipelineIid(Date.now(), repository.lastIid);
    const preparation: Preparation = {
      project,
      url,
      clusterUrl,
      settings,
      repository: `${serverOfRepository(repository)} ${repository.ownId ?? url}`,
      event: event.id,
      ref: event.ref,
      commit: position.commit,
      trust,
      predefined: {
        CI_PIPELINE_SOURCE: isOfForge(event) ? 'push' : event.cause,
        CI_PIPELINE_IID: String(iid),
        ...(repository.ownId !== undefined && { CI_PROJECT_ID: repository.ownId }),
        CI_COMMIT_REF_PROTECTED: String(trust === 'protected'),
        CI_COMMIT_BEFORE_SHA: base.before ?? noCommitLike(position.commit),
        ...seen.variables,
      },
      variables: event.variables ?? {},
      readable: Array.from(others, (other) => other.url),
    };
    return {
      kind: 'prepare',
      position,
      ...base,
      trust,
      iid,
      job: newId() as JobId,
      spec: preparationSpec(repository, preparation),
    };
  }

  /** Whether an event is of a fork, or could deploy an old commit for which only a pull request asks. */
  #needsApproval(event: EventWithRef, { trust, position }: SeenRef, head: RepositoryHead | undefined): boolean {
    if (event.isApproved) return false;
    if (trust !== 'protected' || !isOfForge(event)) return trust === 'fork';
    return (
      event.pushedFrom === undefined &&
      head?.commit === position.commit &&
      lacksEvent(this.#context.replica.state, head)
    );
  }

  /**
   * Whether a protected ref has appeared or gone back without a delivery, as after a restore of the forge.
   * @throws OutsideFailure
   */
  async #isDoubted(
    repository: Repository,
    event: EventWithRef,
    { trust, position: { commit } }: SeenRef,
    head: RepositoryHead | undefined,
    signal: AbortSignal,
  ): Promise<boolean> {
    if (trust !== 'protected' || event.isApproved || !isOfForge(event)) return false;
    if (isDeliveredPush(event, head)) return false;
    if (head?.isDoubted) return true;
    if (head?.commit === commit) return false;
    if (head !== undefined && !head.wasDeleted)
      return !(await this.#context.forges.clientOf(repository).contains(commit, head.commit, signal));
    // Gitea lets every writer rename a branch to a protected name, and then delivers no push.
    if (parseRef(event.ref).kind === 'branch') return true;
    // A deleted tag may have come back.
    const earlier = this.#tables.repositoryEvents.by.commit.of(commitKey({ repository: this.#id, commit })).from();
    return earlier.some(({ ref, stage }) => ref === event.ref && stage.kind === 'started');
  }

  /**
   * Returns the variable that names the open pull requests of an event's branch, if it has any. Rules skip a push for
   * their sake, so each must be older than the push, and the forge must confirm it.
   * @throws OutsideFailure
   */
  async #openRequestsOf(
    repository: Repository,
    event: EventWithRef,
    seen: SeenRef,
    signal: AbortSignal,
  ): Promise<VariableValues> {
    const { ref } = event;
    const { state } = this.#context.replica;
    const forge = this.#context.forges.clientOf(repository);
    const branch = seen.position.branches?.source ?? seen.variables['CI_COMMIT_BRANCH'];
    const numberOf = (request: string): number => Number(request.replaceAll(/\D/g, ''));
    const numbers = seen.position.branches === undefined ? [] : [numberOf(ref)];
    for (const head of this.#tables.repositoryHeads.by.pullRequests.of(repository.id).from().toArray()) {
      if (head.branches?.source !== branch || head.ref === ref || numbers.length >= OPEN_REQUESTS_NAMED) continue;
      if (isBranchEvent(event) && wasOpenedAfter(head, { ...event, ...seen.position }, eventsOfRef(state, event)))
        continue;
      if ((await forge.openPullRequest(numberOf(head.ref), signal)) !== null) numbers.push(numberOf(head.ref));
    }
    const names = numbers.map((number) => `${nameOfRepository(repository)}!${number}`);
    return names.length === 0 ? {} : { CI_OPEN_MERGE_REQUESTS: names.join(',') };
  }

  async #endPreparation(event: EventWithRef, signal: AbortSignal): Promise<void> {
    const job = await this.#context.core.jobs.get(event.job as JobId, 'stale').catch((error: unknown) => {
      if (error instanceof Rejection) return null;
      throw error;
    });
    const kind = job?.exitCode === PREPARATION_EXITS.noJobs ? 'noJobs' : 'failed';
    const ofJob = shorten(job === null ? 'its job was deleted' : await this.#reasonOf(job, signal));
    // The next connection repeats the events with this reason.
    const reason = kind === 'failed' && this.#hasLostOwner() ? OWNER_ENDED : ofJob;
    const head = this.#tables.repositoryHeads.get(headKey(event));
    await this.#advance(event, head?.event ?? null, { kind: 'end', stage: { kind, reason }, isRefGone: false });
  }

  #hasLostOwner(): boolean {
    const repository = this.#tables.repositories.get(this.#id);
    return repository !== undefined && problemOfRepository(this.#context.replica.state, repository) === OWNER_ENDED;
  }

  async #reasonOf({ id, state, exitCode, reason }: JobView, signal: AbortSignal): Promise<string> {
    const fallback = `the job that prepares it has ended as ${state}${reason ? `: ${reason}` : ''}`;
    if (exitCode === null) return fallback;
    try {
      const query = { stream: 'stdout', follow: false, tail: 1, attempt: null } as const;
      const pieces = await Array.fromAsync(await this.#context.core.logs.read(id as JobId, query, signal));
      return (
        Buffer.concat(pieces.map(({ data }) => data))
          .toString()
          .trim() || fallback
      );
    } catch {
      // A log that cannot be read must not hold up the status.
      return fallback;
    }
  }

  /** Proposes a step. If the event has changed since it was read, the step is refused and the event is read again. */
  async #advance({ id: event, index }: RepositoryEvent, previous: string | null, step: EventStep): Promise<void> {
    const command = { kind: 'advanceRepositoryEvent', event, index, previous, step } as const;
    const [result] = await this.#context.replica.propose(SYSTEM, [command]);
    if (result?.ok === false && result.code !== 'conflict' && result.code !== 'notFound')
      throw new OutsideFailure(result.message);
  }
}

function hasRef(event: RepositoryEvent): event is EventWithRef {
  return event.ref !== null;
}
