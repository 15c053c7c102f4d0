import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { quoted } from '../../../../src/base/units.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';

// This module reads a job's resource requests and limits from the `KUBERNETES_*` variables of gitlab-runner.

/** Returns the value of a variable, which is empty if it is not set. */
export type SizeLookup = (key: string) => string;

/** Matches the variables that `declaredSizeOf` reads. */
export const SIZE_VARIABLE = /^KUBERNETES_(?:SERVICE_)?(?:(?:CPU|MEMORY)_(?:REQUEST|LIMIT)|EPHEMERAL_STORAGE_REQUEST)$/;

/** Matches a quantity of Kubernetes: a number with an exponent or a suffix. */
const QUANTITY = /^\+?((?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)([mkMGT]|[KMGT]i)?$/;
const FACTORS: Readonly<Record<string, number>> = {
  m: 1e-3,
  k: 1e3,
  M: 1e6,
  G: 1e9,
  T: 1e12,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
  Ti: 2 ** 40,
};
const LEAST_CPU_LIMIT = 0.01;

/** The amounts of one resource. They are 0 if nothing is declared. */
interface Declared {
  readonly request: number;
  readonly limit: number;
}

/**
 * Returns the requests and limits that a job declares. Those of its services are added, because the cluster limits all
 * containers of a job together. A resource that the job itself does not declare is left out.
 * @param services the variables of each service, including those that it gets from the job
 * @throws Rejection for a value that Kubernetes would refuse
 */
export function declaredSizeOf(
  job: SizeLookup,
  services: readonly SizeLookup[],
): { readonly [Field in 'resources' | 'limits']: NonNullable<JobSpec[Field]> } {
  const totalOf = (resource: string): Declared => {
    const own = readDeclared(job, `KUBERNETES_${resource}`);
    const others = services.map((service) => readDeclared(service, `KUBERNETES_SERVICE_${resource}`));
    const ownLimit = own.limit || (resource === 'MEMORY' && others.some(({ limit }) => limit > 0) ? own.request : 0);
    return {
      request: own.request && others.reduce((sum, { request }) => sum + request, own.request),
      limit: ownLimit && others.reduce((sum, { request, limit }) => sum + (limit || request), ownLimit),
    };
  };
  const cpu = totalOf('CPU');
  const memory = totalOf('MEMORY');
  const disk = totalOf('EPHEMERAL_STORAGE');
  return {
    resources: {
      ...(cpu.request > 0 && { cpu: inThousandths(cpu.request) }),
      ...(memory.request > 0 && { memory: Math.ceil(memory.request) }),
      ...(disk.request > 0 && { disk: Math.ceil(disk.request) }),
    },
    limits: {
      ...(cpu.limit > 0 && { cpu: Math.max(inThousandths(cpu.limit), LEAST_CPU_LIMIT) }),
      ...(memory.limit > 0 && { memory: Math.max(Math.ceil(memory.limit), LIMITS.memoryLimitMinBytes) }),
    },
  };
}

/** As in Kubernetes, a limit without a request is also the request. */
function readDeclared(valueOf: SizeLookup, prefix: string): Declared {
  const limit = readQuantity(valueOf, `${prefix}_LIMIT`);
  const request = readQuantity(valueOf, `${prefix}_REQUEST`) || limit;
  if (limit > 0 && request > limit)
    throw new Rejection('invalidRequest', `${prefix}_REQUEST must not be more than ${prefix}_LIMIT`);
  return { request, limit };
}

function readQuantity(valueOf: SizeLookup, key: string): number {
  const text = SIZE_VARIABLE.test(key) ? valueOf(key).trim() : '';
  if (text === '') return 0;
  const [, number, suffix = ''] = QUANTITY.exec(text) ?? [];
  const amount = Number(number) * (FACTORS[suffix] ?? 1);
  const isCpu = key.includes('_CPU_');
  // For bytes, `512m` is a valid quantity of half a byte, and always a mistake.
  if (Number.isSafeInteger(Math.ceil(amount)) && (isCpu || suffix !== 'm')) return amount;
  const example = isCpu ? '2 or 500m' : '2Gi or 512Mi';
  throw new Rejection('invalidRequest', `${key} is ${quoted(text)}, but must be a quantity such as ${example}`);
}

function inThousandths(cpu: number): number {
  return Math.max(1, Math.round(cpu * 1000)) / 1000;
}
