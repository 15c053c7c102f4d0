import { hash } from 'node:crypto';
import { asksForStartTime, INPUT_TIME_VARIABLE } from '../../../src/jobs/input-time.ts';
import type { Job } from '../../../src/jobs/job.ts';
import type { TreePart } from '../../blobs/index.ts';

/** Python compares whole seconds, and would miss an edit that the job makes in the second of its inputs. */
const BEFORE_START_MS = 1000;
/** A time that is derived from the inputs lies up to 17 years after this one, and so after that of restored caches. */
const DERIVED = { from: Date.UTC(2000, 0, 2), seconds: 2 ** 29 } as const;

/**
 * Returns the modification time of a job's input files, or undefined for the fixed one. Caches and images bring earlier
 * results, which a tool takes for current if its sources are older than those, or have the same time as before.
 */
export function chooseInputTime(
  { spec, shared }: Pick<Job, 'spec' | 'shared'>,
  parts: readonly TreePart[],
  now: number,
): number | undefined {
  // Actions of Bazel, the shared jobs, declare all that they read.
  const isFixed = shared !== undefined || spec.env?.[INPUT_TIME_VARIABLE] === 'fixed';
  if (spec.inputs === undefined || (isFixed && !asksForStartTime(spec))) return undefined;
  const restored = (spec.caches ?? []).filter(({ mode }) => mode !== 'write');
  // These caches may have results of the last second.
  if (restored.some(({ keepTimes, mode }) => keepTimes === true || mode === 'resident')) return now;
  if (spec.image !== undefined || asksForStartTime(spec)) return now - BEFORE_START_MS;
  if (restored.length === 0) return undefined;
  // Equal inputs keep their time, so that the caches of tools still help, and other inputs get another second.
  const seconds = hash('sha256', JSON.stringify(parts), 'buffer').readUInt32BE() % DERIVED.seconds;
  return DERIVED.from + seconds * 1000;
}
