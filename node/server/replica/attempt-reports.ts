import { SYSTEM } from '../../../src/access/auth.ts';
import { levelHas } from '../../../src/base/features.ts';
import type { JobId, NodeId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { followOn, type FollowOnOptions } from '../../../src/scheduling/index.ts';
import { type EndedCommand, type StartedCommand, toStoredEnd } from '../../../src/state/member.ts';
import type { Command, CommandResult } from '../../../src/state/index.ts';
import { levelOf } from '../../../src/state/tables/cluster-level.ts';
import type { ReportResult } from '../../worker/index.ts';
import type { Replica } from './replica.ts';

export type StartedReport = Omit<StartedCommand, 'kind'>;

export interface EndedReport extends Omit<EndedCommand, 'kind'> {
  /** The member that has the log, if the state does not name it yet. */
  readonly via?: NodeId;
}

/**
 * Proposes commands, followed by the placements if there are any.
 * @param placements must be called as late as possible, because it chooses jobs from the current queue
 */
type Propose = (
  commands: readonly Command[],
  placements?: () => readonly Command[],
) => Promise<readonly CommandResult[]>;

export interface AttemptReportsDependencies {
  readonly replica: Pick<Replica, 'state'>;
  readonly propose: Propose;
  /** Stores the logs of ends, as `DurableEnds` does. If it is absent, the attempts have no logs. */
  readonly ends?: { withLogs(commands: readonly Command[]): Promise<readonly Command[]> } | undefined;
}

/**
 * Turns reports on attempts into commands, for members, workers and hosted runners alike. The reports are trusted, so
 * the caller checks those from other machines first. Each method returns one result for each report, and throws a
 * `Fault` if the outcome is unknown.
 */
export class AttemptReports {
  readonly #dependencies: AttemptReportsDependencies;

  constructor(dependencies: AttemptReportsDependencies) {
    this.#dependencies = dependencies;
  }

  started(starts: readonly StartedReport[]): Promise<readonly CommandResult[]> {
    return this.#dependencies.propose(starts.map(startCommand));
  }

  /**
   * Stores the logs, and then proposes the ends together with the records of those logs.
   * @param next the runner that gets its next jobs in the same entry, so that it does not wait for the leader
   */
  async ended(
    reports: readonly EndedReport[],
    next?: FollowOnOptions & { readonly runner: NodeId },
  ): Promise<readonly ReportResult[]> {
    const { replica, propose, ends } = this.#dependencies;
    const level = levelOf(replica.state);
    const reported = reports.flatMap((report) => endCommands(report, level));
    const commands = ends === undefined ? reported : await ends.withLogs(reported);
    const jobs = reports.map(({ job }) => job);
    const retentions = new Map(jobs.map((job) => [job, replica.state.jobs.get(job)?.plan.retentionMs]));
    const results = await propose(commands, next && (() => followOn(replica.state, next.runner, jobs, next)));
    return results.flatMap((result, at): ReportResult | [] => {
      const command = commands[at];
      if (command?.kind !== 'ended') return [];
      if (!levelHas(level, 'localLogRetention')) return result;
      const keepMs = Math.max(retentions.get(command.job) ?? Infinity, LIMITS.keptAttemptsMinMs);
      // `withLogs` replaces an end whose log it could not store. Then the machine's copy may be the only one.
      const isOver = result.ok && command === reported[at] && !replica.state.jobs.has(command.job);
      return isOver && keepMs < LIMITS.keptAttemptsMs ? { ok: true, keepMs } : result;
    });
  }

  /** Returns jobs that have not started to the queue, unless they have changed since `index`. */
  handBack(jobs: readonly { readonly job: JobId; readonly index: number }[]): Promise<readonly CommandResult[]> {
    return this.#dependencies.propose(jobs.map(({ job, index }) => ({ kind: 'handBack', job, index })));
  }
}

/**
 * Returns a function that proposes each report at once. The reports of workers share proposals instead
 * (`ReportBatcher`).
 */
export function proposeDirectly(replica: Pick<Replica, 'propose'>): Propose {
  return (commands, placements) => replica.propose(SYSTEM, [...commands, ...(placements?.() ?? [])]);
}

function startCommand({ job, attempt, incarnation, at, runner, via, outputs }: StartedReport): StartedCommand {
  const optional = { ...(runner && { runner }), ...(via && { via }), ...(outputs && { outputs }) };
  return { kind: 'started', job, attempt, incarnation, at, ...optional };
}

function endCommands(report: EndedReport, level: number): readonly Command[] {
  const { job, attempt, incarnation, startedAt, endedAt, runner, via } = report;
  const end = toStoredEnd(report.end, level);
  const ended: Command = {
    kind: 'ended',
    job,
    attempt,
    incarnation,
    startedAt,
    endedAt,
    end,
    ...(runner && { runner }),
  };
  // Only the command `started` can name the member with the log.
  return via === undefined || startedAt === null ? [ended] : [startCommand({ ...report, at: startedAt }), ended];
}
