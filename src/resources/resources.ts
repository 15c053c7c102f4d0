/** The resources that a runner has or a job needs. Amounts are integers, so that sums stay exact. */
export interface Resources {
  /** Thousandths of a processor. */
  readonly cpuMilli: number;
  readonly memoryBytes: number;
  readonly gpu: number;
  readonly diskBytes: number;
  /** Thousandths of a custom unit, by name. */
  readonly custom: Readonly<Record<string, number>>;
}

/** An empty set of custom resources. `fits`, `add` and `subtract` have a fast path for this object. */
export const NO_CUSTOM: Resources['custom'] = Object.freeze({});

/** No resources at all. */
export const ZERO: Resources = { cpuMilli: 0, memoryBytes: 0, gpu: 0, diskBytes: 0, custom: NO_CUSTOM };

/** Enough of every custom resource, whatever its name. */
const PLENTY_OF_CUSTOM: Resources['custom'] = Object.freeze({});

/** Unlimited resources, into which every job fits. */
export const PLENTY: Resources = {
  cpuMilli: Number.MAX_SAFE_INTEGER,
  memoryBytes: Number.MAX_SAFE_INTEGER,
  gpu: Number.MAX_SAFE_INTEGER,
  diskBytes: Number.MAX_SAFE_INTEGER,
  custom: PLENTY_OF_CUSTOM,
};

export function add(a: Resources, b: Resources): Resources {
  return combine(a, b, 1);
}

/**
 * Subtracts `b` from `a`. The result may be negative: a runner that returned with fewer resources may still run its old
 * attempts.
 */
export function subtract(a: Resources, b: Resources): Resources {
  return combine(a, b, -1);
}

export function fits(demand: Resources, free: Resources): boolean {
  if (demand.cpuMilli > free.cpuMilli || demand.memoryBytes > free.memoryBytes) return false;
  if (demand.gpu > free.gpu || demand.diskBytes > free.diskBytes) return false;
  if (demand.custom === NO_CUSTOM) return true;
  for (const name in demand.custom) if (amountOf(demand.custom, name) > amountOf(free.custom, name)) return false;
  return true;
}

/** Returns the amount of a custom resource, or 0 if it is missing. */
export function amountOf(custom: Resources['custom'], name: string): number {
  if (custom === PLENTY_OF_CUSTOM) return Number.MAX_SAFE_INTEGER;
  return Object.hasOwn(custom, name) ? (custom[name] ?? 0) : 0;
}

/**
 * Converts an amount to thousandths. It rounds up, so that a small amount never becomes 0. It rounds to millionths
 * first, because 0.1 × 3 is slightly more than 0.3 in floating point.
 */
export function toMilli(amount: number): number {
  return Math.ceil(Math.round(amount * 1e6) / 1e3);
}

function combine(a: Resources, b: Resources, sign: 1 | -1): Resources {
  return {
    cpuMilli: a.cpuMilli + sign * b.cpuMilli,
    memoryBytes: a.memoryBytes + sign * b.memoryBytes,
    gpu: a.gpu + sign * b.gpu,
    diskBytes: a.diskBytes + sign * b.diskBytes,
    custom: combineCustom(a.custom, b.custom, sign),
  };
}

function combineCustom(a: Resources['custom'], b: Resources['custom'], sign: 1 | -1): Resources['custom'] {
  if (b === NO_CUSTOM || a === PLENTY_OF_CUSTOM) return a;
  const names = Object.keys(b);
  if (names.length === 0) return a;
  const sum = { ...a };
  for (const name of names) sum[name] = amountOf(a, name) + sign * amountOf(b, name);
  return sum;
}

export function mapAmounts(custom: Resources['custom'], change: (amount: number) => number): Resources['custom'] {
  return Object.fromEntries(Object.entries(custom).map(([name, amount]) => [name, change(amount)]));
}
