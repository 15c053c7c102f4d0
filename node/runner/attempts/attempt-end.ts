import { existsSync } from 'node:fs';
import { unreachable } from '../../../src/base/errors.ts';
import type { Timestamp } from '../../../src/base/time.ts';
import { type AttemptEnd, UNENFORCED_LIMITS, type Usage } from '../../../src/jobs/job.ts';
import type { AttemptLayout } from '../../platform/attempts/attempt-layout.ts';
import type { OutOfMemory, ProcessesReport, CombinedUsage } from '../launch/job-processes.ts';
import { launchFailed, machineFailed, machineUnable } from '../launch/launch-failure.ts';
import type { ProcessExit } from '../launch/launcher.ts';
import type { EndCause } from './job-process.ts';
import type { AttemptResult } from './start-attempt.ts';

/** Returns the end that the cluster records for an attempt. `startedAt` is null if the job's program never ran. */
export function decideEnd(
  { process, command, together, failure, lostOutput, notes }: AttemptResult,
  { work }: AttemptLayout,
): { readonly startedAt: Timestamp | null; readonly end: AttemptEnd } {
  switch (process.kind) {
    case 'exited': {
      const end = judgeExit(process.exit, process.cause, together);
      const isMachineFault = failure !== null && typeof failure !== 'string';
      if (isMachineFault && end.outcome === 'failed' && end.signal === null) return { startedAt: null, end: failure };
      const reasons = [end.reason, isMachineFault ? failure.reason : failure, lostOutput];
      // The reason for which the runner has ended a job is compared as text, so no notes are added to it.
      if (process.cause === null) reasons.push(...notes);
      const reason = reasons.filter((text) => text !== null).join('; ') || null;
      return { startedAt: process.startedAt, end: { ...end, reason } };
    }
    case 'failed': {
      // ENOENT does not say which path is missing, so check whether it is the folder and not the program.
      const end = existsSync(work) ? launchFailed(process.code, command) : machineFailed('its folder is gone');
      return { startedAt: null, end };
    }
    case 'unable': {
      const end = machineUnable('this machine could not prepare the start of its processes', { code: process.code });
      return { startedAt: null, end };
    }
    default:
      return unreachable(process);
  }
}

/** Returns the end of an attempt whose first process has exited. */
export function judgeExit(exit: ProcessExit, cause: EndCause | null, together: ProcessesReport): AttemptEnd {
  const end = decideOutcome(exit, cause, together);
  const { unenforced = [] } = together;
  // The cluster appends the cause to the reason of a lost attempt, so no note may come between them.
  if (unenforced.length === 0 || end.outcome === 'lost') return end;
  const note = `${UNENFORCED_LIMITS}: ${unenforced.join(', ')}`;
  return { ...end, reason: end.reason === null ? note : `${end.reason}; ${note}` };
}

function decideOutcome(exit: ProcessExit, cause: EndCause | null, { used, outOfMemory }: ProcessesReport): AttemptEnd {
  const ended = { exitCode: exit.exitCode, signal: exit.signal, usage: combineUsage(exit.usage, used) };
  // A job that the runner has interrupted never succeeds, even if it answers TERM with exit code 0.
  if (cause !== null) return { ...ended, ...cause };
  if (exit.exitCode !== 0) return { ...ended, outcome: 'failed', reason: explainFailure(exit, used, outOfMemory) };
  // A shell ignores that the first command of a pipe was killed. The cluster decides what such a success is worth.
  return { ...ended, outcome: 'succeeded', reason: outOfMemory && describeOutOfMemory(outOfMemory) };
}

function explainFailure(exit: ProcessExit, used: CombinedUsage | null, outOfMemory: OutOfMemory | null): string | null {
  if (outOfMemory !== null) return describeOutOfMemory(outOfMemory);
  if (exit.signal !== 'SIGKILL') return null;
  const what = 'killed by something other than this runner';
  return used === null ? `${what}; the machine may have been out of memory` : what;
}

/** Describes a kill for lack of memory. The text starts with `outOfMemory`, by which programs recognize it. */
function describeOutOfMemory({ peakBytes, limitBytes, processes }: OutOfMemory): string {
  const peak = peakBytes === null ? 'an unknown amount' : inMiB(peakBytes);
  const others = processes === 'joined' ? ' with the commands that were started in it' : '';
  return limitBytes === null
    ? `outOfMemory: the machine had no memory left; the job used ${peak} at its peak${others}`
    : `outOfMemory: it used ${peak} at its peak${others}, and its limit is ${inMiB(limitBytes)}`;
}

function inMiB(bytes: number): string {
  return `${Math.round((bytes / 2 ** 20) * 10) / 10} MiB`;
}

/**
 * Combines the usage of the first process with that of all processes. The processor time of the first process includes
 * only descendants that were waited for, so the larger value counts.
 */
function combineUsage(first: Usage | null, used: CombinedUsage | null): Usage | null {
  if (used === null) return first;
  const { cpuUserMs, cpuSystemMs, memoryPeakBytes, readBytes, writtenBytes } = used;
  return {
    cpuUserMs: Math.max(first?.cpuUserMs ?? 0, cpuUserMs ?? 0),
    cpuSystemMs: Math.max(first?.cpuSystemMs ?? 0, cpuSystemMs ?? 0),
    maxRssBytes: first?.maxRssBytes ?? null,
    ...(memoryPeakBytes === null ? {} : { memoryPeakBytes }),
    ...(readBytes === null ? {} : { readBytes }),
    ...(writtenBytes === null ? {} : { writtenBytes }),
  };
}
