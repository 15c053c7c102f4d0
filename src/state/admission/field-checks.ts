import { type Grant, type JobLimits, PROJECT_SCOPES } from '../../access/grants.ts';
import {
  type ChecksOf,
  isAmount,
  isCount,
  isIncarnation,
  isInteger,
  isKeyPart,
  isName,
  isNodeId,
  isObject,
  isPositive,
  isString,
  isTime,
  listOf,
  oneOf,
  optional,
  orNull,
  recordOf,
  shape,
  where,
} from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import type { AttemptEnd, AttemptOutcome, Outcome, AttemptOutputTree, Placement, Usage } from '../../jobs/job.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { Resources } from '../../resources/resources.ts';

/** This file checks the values that several commands carry. */

const MAX_ADDRESSES = 64;
/** The maximum nesting depth of a job spec. The API accepts no spec with more than five levels. */
const MAX_SPEC_DEPTH = 16;

export const isLabels = recordOf(isString);
export const isAddresses = listOf(MAX_ADDRESSES, isName);
export const isPlacement = shape({ runner: isNodeId, incarnation: isIncarnation } satisfies ChecksOf<Placement>);
export const isResources = shape({
  cpuMilli: isCount,
  memoryBytes: isCount,
  gpu: isCount,
  diskBytes: isCount,
  custom: recordOf(isCount),
} satisfies ChecksOf<Resources>);

const isSecretNames = optional(listOf(LIMITS.jobSecrets, isKeyPart));

/**
 * Checks that a job spec is JSON. MessagePack can hold more: integers of any size, dates and cyclic values. The fields
 * other than `secrets` are checked when the job is planned (`planOrRefuse`).
 */
export const isSpec = (value: unknown): value is JobSpec =>
  isObject(value) && isJson(value, MAX_SPEC_DEPTH) && isSecretNames(value['secrets']);

export function isJson(value: unknown, depthLeft: number): boolean {
  switch (typeof value) {
    case 'string':
    case 'boolean':
    case 'undefined':
      return true;
    case 'number':
      return Number.isFinite(value);
    case 'object':
      return value === null || (depthLeft > 0 && isPlain(value) && hasJson(value, depthLeft - 1));
    default:
      return false;
  }
}

function hasJson(value: object, depthLeft: number): boolean {
  for (const part of Object.values(value)) if (!isJson(part, depthLeft)) return false;
  return true;
}

function isPlain(value: object): boolean {
  if (Array.isArray(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === Object.prototype || prototype === null;
}

const isNames = listOf(LIMITS.grantNames, isName);
const LIMIT_FIELDS = {
  queues: optional(isNames),
  priority: optional(isInteger),
  isolation: optional(listOf(ISOLATIONS.length, oneOf(...ISOLATIONS))),
  images: optional(isNames),
  secrets: optional(isNames),
  pools: optional(isNames),
  access: optional(oneOf('own')),
} satisfies ChecksOf<JobLimits>;
export const isJobLimits = shape(LIMIT_FIELDS);
export const isGrant = shape({
  ...LIMIT_FIELDS,
  projects: isNames,
  scopes: listOf(PROJECT_SCOPES.length, oneOf(...PROJECT_SCOPES)),
  privileged: optional(oneOf(true)),
} satisfies ChecksOf<Grant>);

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
export const isOutputs = shape({
  rootDigest: isName,
  entries: isCount,
  bytes: isCount,
} satisfies ChecksOf<AttemptOutputTree>);

/** How an attempt ended, as runners report it and as the records of final jobs hold it. */
const END_FIELDS = {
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

export const isAttemptEnd = shape(END_FIELDS);

export const isEndedAttempt = shape({
  attempt: isPositive,
  runner: isNodeId,
  runnerName: optional(isString),
  pool: optional(isString),
  devices: optional(listOf(Infinity, shape({ kind: isString, labels: isLabels }))),
  incarnation: isIncarnation,
  assignedAt: isTime,
  startedAt: orNull(isTime),
  endedAt: isTime,
  nextMemoryBytes: optional(isCount),
  ...END_FIELDS,
  outcome: oneOf(...ATTEMPT_OUTCOMES),
});
const isAttempts = listOf(LIMITS.attempts, isEndedAttempt);

/** Checks the list of a job's ended attempts, which are numbered from 1 without gaps. */
export const isPast = where(isAttempts, (past) => past.every(({ attempt }, i) => attempt === i + 1));
