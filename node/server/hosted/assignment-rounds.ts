import { SYSTEM } from '../../../src/access/auth.ts';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import type { LiveJob, Placement } from '../../../src/jobs/job.ts';
import type { AssignCommand } from '../../../src/state/member.ts';
import { isLive } from '../../../src/state/index.ts';
import type { Member } from '../member/member.ts';
import { type HostedJobSearch, runnerKindOf } from './hosted-job-search.ts';

/** The maximum number of assignments in one proposal. */
const ASSIGNMENTS_PER_ROUND = 256;
/** How often a request is tried while `apply` refuses its assignment although the job is still queued. */
const TRIES = 5;
/** The maximum number of jobs that a node skips to avoid those that other nodes choose. */
const MOST_SKIPPED = 512;

interface Request {
  readonly at: Placement;
  readonly isOver: () => boolean;
  readonly answer: PromiseWithResolvers<LiveJob | null>;
  refusals: number;
  /** How often another node assigned the chosen job first. */
  racesLost: number;
}

interface Choice {
  readonly request: Request;
  readonly command: AssignCommand;
}

/**
 * Assigns jobs to the hosted runners that ask this node. All runners that have asked during a commit share the next
 * proposal. If another node assigns a runner's job first, the runner takes part in the next round, so it gets no job
 * only if none is left.
 */
export class AssignmentRounds {
  readonly #member: Member;
  readonly #search: Pick<HostedJobSearch, 'next'>;
  /** The unanswered requests, in the order of their arrival. */
  readonly #requests = new Set<Request>();
  #isRunning = false;

  constructor(member: Member, search: Pick<HostedJobSearch, 'next'>) {
    this.#member = member;
    this.#search = search;
  }

  /**
   * Assigns a job to a runner, and returns it, or null if there is none.
   * @param isOver returns whether the runner may no longer get a job for this request
   * @throws as `Replica.propose`
   */
  assign({ runner, incarnation }: Placement, isOver: () => boolean): Promise<LiveJob | null> {
    const answer = Promise.withResolvers<LiveJob | null>();
    this.#requests.add({ at: { runner, incarnation }, isOver, answer, refusals: 0, racesLost: 0 });
    if (!this.#isRunning) void this.#run();
    return answer.promise;
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#requests.size > 0) {
      const choices = this.#choose();
      if (choices.length > 0) await this.#propose(choices);
    }
    this.#isRunning = false;
  }

  /**
   * Chooses the assignments of a round, and answers the requests for which there is no job. Other requests without a
   * choice wait for the next round.
   */
  #choose(): readonly Choice[] {
    const { replica } = this.#member;
    const choices = new Map<JobId, Choice>();
    for (const requests of this.#byKind()) {
      const [first] = requests;
      const wanted = Math.min(requests.length, ASSIGNMENTS_PER_ROUND - choices.size);
      if (first === undefined || wanted === 0) break;
      const skipped = jobsToSkip(first.racesLost, wanted);
      const found = this.#search.next(replica.state, first.at.runner, choices.size + skipped + wanted);
      const left = found.filter(({ job }) => !choices.has(job));
      const commands = left.slice(0, skipped + wanted).slice(-wanted);
      // The search for a runner that counts its resources stops when they are used up, even by jobs that were chosen
      // for other runners. So any result means that more jobs may exist.
      const mayHaveMore =
        runnerKindOf(replica.state, first.at.runner) === null ? found.length > 0 : left.length >= wanted;
      for (const [index, request] of requests.entries()) {
        const command = commands[index];
        if (command !== undefined)
          choices.set(command.job, { request, command: { ...command, placement: request.at } });
        else if (!mayHaveMore) this.#answer(request, null);
      }
    }
    return [...choices.values()];
  }

  /** Groups the requests of runners that can run the same jobs. A runner takes part with one request in a round. */
  #byKind(): Iterable<readonly Request[]> {
    const { state } = this.#member.replica;
    const first = new Map<NodeId, Request>();
    for (const request of this.#requests) {
      const { runner, incarnation } = request.at;
      if (request.isOver() || state.runners.get(runner)?.incarnation !== incarnation) this.#answer(request, null);
      else if (!first.has(runner)) first.set(runner, request);
    }
    return Map.groupBy(first.values(), (request) => runnerKindOf(state, request.at.runner) ?? request).values();
  }

  async #propose(choices: readonly Choice[]): Promise<void> {
    const commands = choices.map(({ command }) => command);
    try {
      const results = await this.#member.replica.propose(SYSTEM, commands);
      for (const [index, choice] of choices.entries())
        this.#settle(choice, results[index]?.ok ? 'assigned' : 'refused');
    } catch (error) {
      for (const { request } of choices) {
        this.#requests.delete(request);
        request.answer.reject(error);
      }
    }
  }

  #settle({ request, command }: Choice, result: 'assigned' | 'refused'): void {
    const job = this.#member.replica.state.jobs.get(command.job);
    if (result === 'assigned') {
      // The job may have been cancelled or lost since it was assigned.
      this.#answer(request, job !== undefined && isLive(job) && job.current.attempt === command.attempt ? job : null);
    } else if (job?.state === 'queued') {
      request.refusals += 1;
      if (request.refusals >= TRIES) this.#answer(request, null);
    } else request.racesLost += 1;
  }

  #answer(request: Request, job: LiveJob | null): void {
    this.#requests.delete(request);
    request.answer.resolve(job);
  }
}

/**
 * Returns how many jobs a request skips. A node whose replica lags behind another busy node would always choose the
 * jobs that the busy node has just assigned. So after repeatedly losing that race, a request skips a random number of
 * jobs. The upper bound doubles with each lost race.
 */
function jobsToSkip(racesLost: number, wanted: number): number {
  return racesLost < 2 ? 0 : Math.floor(Math.random() * Math.min(MOST_SKIPPED, wanted * 2 ** racesLost));
}
