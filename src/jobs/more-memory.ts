import { LIMITS } from '../base/limits.ts';
import { parseSize } from '../base/units.ts';
import type { AttemptEnd, EndedAttempt } from './job.ts';
import type { JobSpec } from './spec.ts';

// A job that has run out of memory can be retried with more. Its spec never changes. Instead, the attempt that ran out
// records the memory of the later ones, and the plan and the limits are derived from `specWithRaisedMemory`.

/** The word with which the reason of an attempt begins if it was killed for its memory. */
export const OUT_OF_MEMORY = 'outOfMemory';

/**
 * The label of a job whose size comes from the settings of another system, such as Kubernetes. Such a job fails if any
 * of its processes is killed for its memory, as it would there.
 */
export const DECLARED_SIZE_LABEL = 'quorate.declared-size';

/** The factor by which each retry raises the memory. */
const GROWTH = 2;

/** Returns whether a process of an attempt was killed for its memory. The attempt may still have succeeded. */
export function ranOutOfMemory({ reason }: Pick<EndedAttempt | AttemptEnd, 'reason'>): boolean {
  return reason?.startsWith(OUT_OF_MEMORY) === true;
}

/** Returns the memory of the attempt that follows these, or undefined if it gets what the spec says. */
export function raisedMemoryAfter(past: readonly EndedAttempt[]): number | undefined {
  return past.findLast(({ nextMemoryBytes }) => nextMemoryBytes !== undefined)?.nextMemoryBytes;
}

/** Returns the spec with the memory of the attempt that follows `past`, as its request and as its limit if it has one. */
export function specWithRaisedMemory(spec: JobSpec, past: readonly EndedAttempt[]): JobSpec {
  const memory = raisedMemoryAfter(past);
  if (memory === undefined) return spec;
  const limits = spec.limits?.memory !== undefined && { limits: { ...spec.limits, memory } };
  return { ...spec, resources: { ...spec.resources, memory }, ...limits };
}

/**
 * Returns the most memory with which a job is retried, or undefined if it is not retried with more.
 * @param ofQueue the maximum for the jobs of its queue that name none
 */
export function maxMemoryOf({ retry }: JobSpec, ofQueue: number | undefined): number | undefined {
  if (retry === 'never') return undefined;
  return retry?.maxMemory === undefined ? ofQueue : parseSize(retry.maxMemory);
}

/** Returns the memory that a spec allows an attempt: the larger of its request and its limit, or 0 if it has neither. */
export function allowedMemoryOf({ resources, limits }: JobSpec): number {
  return Math.max(parseSize(resources?.memory ?? 0), parseSize(limits?.memory ?? 0));
}

/** Returns the memory for the retry of an attempt that had too little. */
export function grownMemory(bytes: number, maxBytes: number): number {
  return Math.min(Math.max(bytes, LIMITS.memoryLimitMinBytes) * GROWTH, maxBytes);
}
