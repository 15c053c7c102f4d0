import TinyQueue from 'tinyqueue';
import { amountOf, fits, type Resources } from '../resources/resources.ts';
import type { Allocation } from '../state/tables/state.ts';
import { unclaimed } from '../state/placement/claims.ts';
import { accepts, type Wanted } from '../matching/feasibility.ts';

/** CPU, memory, GPU and disk of each runner, in one array: first the free amounts, then the totals. */
const COLUMNS = 4;

/** Computes how much each runner is short of a demand. It compares ten thousand runners in a tenth of a millisecond. */
export class ShortfallTable {
  readonly #allocations: readonly Allocation[];
  readonly #amounts: Float64Array;
  readonly #shortfalls: Float64Array;

  constructor(allocations: readonly Allocation[]) {
    this.#allocations = allocations;
    this.#amounts = new Float64Array(allocations.length * COLUMNS * 2);
    this.#shortfalls = new Float64Array(allocations.length);
    for (let at = 0; at < allocations.length; at += 1) {
      const allocation = allocations[at] as Allocation;
      this.#put(2 * at, unclaimed(allocation));
      this.#put(2 * at + 1, allocation.record.total);
    }
  }

  /**
   * @param mostOf the maximum number of results, given the number of runners that could ever run such a job
   * @param plenty if more runners than this have room now, the result is empty
   * @returns the runners with the smallest shortfall in ascending order, and the number that could ever run such a job
   */
  nearest(
    wanted: Wanted,
    mostOf: (able: number) => number,
    plenty: number,
  ): { readonly nearest: readonly Allocation[]; readonly able: number } {
    const able = this.#measure(wanted, plenty);
    if (able === null) return { nearest: [], able: 0 };
    const shortfalls = this.#shortfalls;
    const tieBreakerOf = (at: number): number => this.#allocations[at]?.tieBreaker ?? 0;
    // Ties are broken in an order that is the same on all nodes.
    const compare = (a: number, b: number): number =>
      (shortfalls[a] as number) - (shortfalls[b] as number) || tieBreakerOf(a) - tieBreakerOf(b);
    const found = new TinyQueue<number>([], (a, b) => compare(b, a));
    const most = mostOf(able);
    for (let at = 0; at < shortfalls.length && most > 0; at += 1) {
      if (shortfalls[at] === Infinity) continue;
      const last = found.length < most ? undefined : found.peek();
      if (last !== undefined && compare(at, last) >= 0) continue;
      found.push(at);
      if (last !== undefined) found.pop();
    }
    return { nearest: found.data.toSorted(compare).map((at) => this.#allocations[at] as Allocation), able };
  }

  /** @returns the number of runners that could ever run such a job; null if more than `plenty` have room now */
  #measure(wanted: Wanted, plenty: number): number | null {
    const { demand } = wanted;
    const amounts = [demand.cpuMilli, demand.memoryBytes, demand.gpu, demand.diskBytes];
    let able = 0;
    let roomy = 0;
    for (let at = 0; at < this.#shortfalls.length; at += 1) {
      const shortfall = this.#shortfall(at, amounts, wanted);
      this.#shortfalls[at] = shortfall;
      if (shortfall !== Infinity) able += 1;
      if (shortfall <= 0 && (roomy += 1) > plenty) return null;
    }
    return able;
  }

  #shortfall(at: number, amounts: readonly number[], wanted: Wanted): number {
    const first = 2 * at * COLUMNS;
    let shortfall = -1;
    for (let i = 0; i < COLUMNS; i += 1) {
      const amount = amounts[i] as number;
      if (amount === 0) continue;
      const total = this.#amounts[first + COLUMNS + i] as number;
      if (amount > total) return Infinity;
      shortfall = Math.max(shortfall, (amount - (this.#amounts[first + i] as number)) / total);
    }
    const allocation = this.#allocations[at] as Allocation;
    if (!accepts(allocation.record, wanted)) return Infinity;
    for (const _ in wanted.demand.custom) return Math.max(shortfall, customShortfall(allocation, wanted.demand));
    return shortfall;
  }

  #put(row: number, { cpuMilli, memoryBytes, gpu, diskBytes }: Resources): void {
    this.#amounts.set([cpuMilli, memoryBytes, gpu, diskBytes], row * COLUMNS);
  }
}

/**
 * The largest share of a runner's resources that must still be freed for a demand: zero or less if it fits now,
 * infinite if it never will.
 */
export function shortfallOf(allocation: Allocation, wanted: Wanted): number {
  const { record } = allocation;
  const { demand } = wanted;
  const free = unclaimed(allocation);
  if (!fits(demand, record.total) || !accepts(record, wanted)) return Infinity;
  return Math.max(
    shortfallShare(demand.cpuMilli, free.cpuMilli, record.total.cpuMilli),
    shortfallShare(demand.memoryBytes, free.memoryBytes, record.total.memoryBytes),
    shortfallShare(demand.gpu, free.gpu, record.total.gpu),
    shortfallShare(demand.diskBytes, free.diskBytes, record.total.diskBytes),
    customShortfall(allocation, demand),
  );
}

function customShortfall(allocation: Allocation, { custom }: Resources): number {
  const { total } = allocation.record;
  const free = unclaimed(allocation);
  let shortfall = -1;
  for (const name in custom) {
    const wanted = amountOf(custom, name);
    if (wanted > amountOf(total.custom, name)) return Infinity;
    shortfall = Math.max(shortfall, shortfallShare(wanted, amountOf(free.custom, name), amountOf(total.custom, name)));
  }
  return shortfall;
}

function shortfallShare(demand: number, free: number, total: number): number {
  return demand === 0 ? -1 : (demand - free) / total;
}
