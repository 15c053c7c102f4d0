import type { AttemptEnd, Usage } from '../../../src/jobs/job.ts';
import type { EndCause } from './job-process.ts';
import type { OutOfMemory, ProcessesReport, CombinedUsage } from '../launch/job-processes.ts';
import type { ProcessExit } from '../launch/launcher.ts';

/** The end of an attempt whose first process has exited. */
export function endOf(exit: ProcessExit, cause: EndCause | null, together: ProcessesReport): AttemptEnd {
  const end = outcomeOf(exit, cause, together);
  const { unenforced = [] } = together;
  // The cluster continues the reason of a lost attempt with its cause.
  if (unenforced.length === 0 || end.outcome === 'lost') return end;
  const note = `its machine could not enforce its limits: ${unenforced.join(', ')}`;
  return { ...end, reason: end.reason === null ? note : `${end.reason}; ${note}` };
}

function outcomeOf(exit: ProcessExit, cause: EndCause | null, { used, outOfMemory }: ProcessesReport): AttemptEnd {
  const ended = { exitCode: exit.exitCode, signal: exit.signal, usage: usageOf(exit.usage, used) };
  if (cause !== null) return { ...ended, ...cause };
  if (exit.exitCode === 0) return { ...ended, outcome: 'succeeded', reason: null };
  return { ...ended, outcome: 'failed', reason: reasonOf(exit, used, outOfMemory) };
}

function reasonOf(exit: ProcessExit, used: CombinedUsage | null, outOfMemory: OutOfMemory | null): string | null {
  if (outOfMemory !== null) return describe(outOfMemory);
  if (exit.signal !== 'SIGKILL') return null;
  const what = 'killed by something other than this runner';
  return used === null ? `${what}; the machine may have been out of memory` : what;
}

/** Starts with the name by which programs recognize it. */
function describe({ peakBytes, limitBytes, processes }: OutOfMemory): string {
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
 * The first process knows only the time of those for which it or its children have waited, so the larger value counts.
 */
function usageOf(first: Usage | null, used: CombinedUsage | null): Usage | null {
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
