import type { AttemptEnd, AttemptOutcome, Outcome, Outputs, Usage } from '../../jobs/job.ts';
import { LIMITS } from '../../base/limits.ts';
import {
  type Check,
  type ChecksOf,
  isAmount,
  isCount,
  isId,
  isInteger,
  isName,
  isPositive,
  isString,
  isTime,
  listOf,
  oneOf,
  optional,
  orNull,
  shape,
} from './checks.ts';

/** How attempts ended, as runners report it and as records of final jobs hold it. */

export const OUTCOMES: readonly Outcome[] = ['succeeded', 'failed', 'timedOut', 'cancelled', 'lost'];
const ATTEMPT_OUTCOMES: readonly AttemptOutcome[] = [...OUTCOMES, 'preempted'];

const isUsage = shape({
  cpuUserMs: isAmount,
  cpuSystemMs: isAmount,
  maxRssBytes: orNull(isAmount),
  memoryPeakBytes: optional(isAmount),
  readBytes: optional(isAmount),
  writtenBytes: optional(isAmount),
} satisfies ChecksOf<Usage>);
export const isOutputs = shape({ rootDigest: isName, entries: isCount, bytes: isCount } satisfies ChecksOf<Outputs>);

const checks = {
  outcome: oneOf(...OUTCOMES),
  exitCode: orNull(isInteger),
  signal: orNull(isString),
  reason: orNull(isString),
  usage: orNull(isUsage),
  outputs: optional(isOutputs),
  silent: optional(oneOf(true)),
  logBytes: optional(isCount),
  cut: optional(listOf(2, oneOf('stdout', 'stderr'))),
  causedBy: optional(oneOf('machine', 'preparation', 'stoppedRunner')),
} satisfies ChecksOf<AttemptEnd>;

export const isAttemptEnd = shape(checks);

const isEndedAttempt = shape({
  attempt: isPositive,
  runner: isId,
  incarnation: isId,
  assignedAt: isTime,
  startedAt: orNull(isTime),
  endedAt: isTime,
  ...checks,
  outcome: oneOf(...ATTEMPT_OUTCOMES),
});
const isAttempts = listOf(LIMITS.attempts, isEndedAttempt);

/** All attempts of a job that have ended, counted from 1 without gaps. */
export const isPast: Check = (value) =>
  isAttempts(value) && (value as readonly { readonly attempt: number }[]).every(({ attempt }, i) => attempt === i + 1);
