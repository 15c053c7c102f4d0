import { levelHas } from '../../base/features.ts';
import type { Timestamp } from '../../base/time.ts';
import type { Incarnation, JobId, NodeId } from '../../base/ids.ts';
import type { AttemptEnd, Outputs, Placement, Usage } from '../../jobs/job.ts';
import { endJob } from '../../jobs/lifecycle.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { levelOf } from '../tables/cluster-level.ts';
import { isAttemptEnd } from '../checks/attempt-end-checks.ts';
import { isId, isPositive, isTime, optional, orNull } from '../checks/checks.ts';
import { findJob, isJob, putStep } from '../jobs/job-steps.ts';
import { isLive } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the runner: an attempt is over, and how. */
export interface EndedCommand {
  readonly kind: 'ended';
  readonly job: JobId;
  readonly attempt: number;
  readonly incarnation: Incarnation;
  /** For a worker, which chooses its incarnation and may use that of another runner. */
  readonly runner?: NodeId;
  readonly startedAt: Timestamp | null;
  readonly endedAt: Timestamp;
  readonly end: AttemptEnd;
}

/** Characters that are kept of what a runner reports as signal and reason. */
const MAX_REASON_LENGTH = 1024;

export const ended: CommandDefinition<EndedCommand> = {
  kind: 'ended',
  isValid: fieldsOf<EndedCommand>({
    job: isId,
    attempt: isPositive,
    incarnation: isId,
    runner: optional(isId),
    startedAt: orNull(isTime),
    endedAt: isTime,
    end: isAttemptEnd,
  }),
  featuresOfFields: ({ runner }) => [runner !== undefined && 'workers'],
  scope: null,
  system: 'may',
  apply(changes, command) {
    const job = findJob(changes, command.job);
    if (!isJob(job)) return job;
    const { attempt, incarnation, runner, startedAt, endedAt } = command;
    const level = levelOf(changes.state);
    const end = endOf(command.end, level);
    const report = { attempt, incarnation, runner, startedAt, endedAt, end };
    const rules = levelHas(level, 'retryRules') ? 'current' : 'level1';
    const result = putStep(changes, job, endJob(job, report, changes.now, rules));
    if (result.ok && end.causedBy === 'machine' && isLive(job) && job.current.attempt === attempt)
      pauseRunner(changes, job.current, end.reason ?? '');
    return result;
  },
};

/** In the same entry as the end, so that no job is placed there in between. */
function pauseRunner(changes: ChangeSet, { runner, incarnation }: Placement, reason: string): void {
  const known = changes.state.runners.get(runner);
  if (known?.incarnation !== incarnation || known.paused !== undefined) return;
  changes.putRunner({ ...known, paused: { since: changes.now.at, reason } });
}

/** Only the fields that the members know at this level, because the record of the job keeps them for long. */
export function endOf(end: AttemptEnd, level: number): AttemptEnd {
  const { outcome, exitCode, signal, reason, usage, outputs, silent, logBytes = 0, cut, causedBy } = end;
  const isCounted = levelHas(level, 'storedBytes') && (logBytes > 0 || outputs !== undefined);
  return {
    outcome,
    exitCode,
    signal: signal?.slice(0, MAX_REASON_LENGTH) ?? null,
    reason: reason?.slice(0, MAX_REASON_LENGTH) ?? null,
    usage: usage === null ? null : usageOf(usage, level),
    ...(outputs === undefined ? {} : { outputs: outputsOf(outputs) }),
    ...(silent === undefined ? {} : { silent }),
    ...(isCounted ? { logBytes } : {}),
    ...(cut === undefined ? {} : { cut }),
    ...(causedBy === undefined || !levelHas(level, 'pausedRunners') ? {} : { causedBy }),
  };
}

function outputsOf({ rootDigest, entries, bytes }: Outputs): Outputs {
  return { rootDigest, entries, bytes };
}

function usageOf(usage: Usage, level: number): Usage {
  const { cpuUserMs, cpuSystemMs, maxRssBytes, memoryPeakBytes, readBytes, writtenBytes } = usage;
  const known = { cpuUserMs, cpuSystemMs, maxRssBytes };
  if (!levelHas(level, 'usageOfAllProcesses')) return known;
  return {
    ...known,
    ...(memoryPeakBytes === undefined ? {} : { memoryPeakBytes }),
    ...(readBytes === undefined ? {} : { readBytes }),
    ...(writtenBytes === undefined ? {} : { writtenBytes }),
  };
}
