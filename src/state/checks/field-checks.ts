import { type Grant, type JobLimits, PROJECT_SCOPES } from '../../access/grants.ts';
import { ISOLATIONS } from '../../jobs/isolation.ts';
import type { Placement } from '../../jobs/job.ts';
import { LIMITS } from '../../base/limits.ts';
import type { Resources } from '../../resources/resources.ts';
import {
  type Check,
  type ChecksOf,
  isCount,
  isId,
  isInteger,
  isKeyPart,
  isName,
  isObject,
  isString,
  listOf,
  oneOf,
  optional,
  recordOf,
  shape,
} from './checks.ts';

/** Checks of values that several commands carry. */

const MAX_ADDRESSES = 64;
/** Levels of nesting in a job spec. The edge accepts no spec with more than five. */
const MAX_SPEC_DEPTH = 16;

export const isLabels = recordOf(isString);
export const isAddresses = listOf(MAX_ADDRESSES, isName);
export const isPlacement = shape({ runner: isId, incarnation: isId } satisfies ChecksOf<Placement>);
export const isResources = shape({
  cpuMilli: isCount,
  memoryBytes: isCount,
  gpu: isCount,
  diskBytes: isCount,
  custom: recordOf(isCount),
} satisfies ChecksOf<Resources>);

const isSecretNames = optional(listOf(LIMITS.jobSecrets, isKeyPart));

/** A job spec is JSON. MessagePack holds more: integers of any size, dates and cyclic values. */
export const isSpec: Check = (value) =>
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
const limits = {
  queues: optional(isNames),
  priority: optional(isInteger),
  isolation: optional(listOf(ISOLATIONS.length, oneOf(...ISOLATIONS))),
  images: optional(isNames),
  secrets: optional(isNames),
  pools: optional(isNames),
  access: optional(oneOf('own')),
} satisfies ChecksOf<JobLimits>;
export const isJobLimits = shape(limits);
export const isGrant = shape({
  ...limits,
  projects: isNames,
  scopes: listOf(PROJECT_SCOPES.length, oneOf(...PROJECT_SCOPES)),
} satisfies ChecksOf<Grant>);
