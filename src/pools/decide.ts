import type { Timestamp } from '../base/time.ts';
import { add, amountOf, fits, mapAmounts, type Resources, subtract } from '../resources/resources.ts';
import type { ScalingDecision, GrowthObstacle, ClassOutlook, PoolInput, WaitingClass } from './decision.ts';
import { type Bin, PoolPlan } from './pool-plan.ts';

/** A class's `pace` is ignored once its oldest job has waited this many times as long as a machine takes to start. */
const PATIENCE_STARTS = 2;

/**
 * Decides for all pools which machines to add and to remove. Waiting jobs are packed into free room, then into
 * draining and starting machines, then into new machines of the cheapest pool that can grow.
 */
export function decideScaling({ now, pools, machines, runners, waiting, edits }: PoolInput): ScalingDecision {
  const byPool = Map.groupBy(machines, ({ pool }) => pool);
  const plans = pools
    .toSorted((a, b) => a.settings.cost - b.settings.cost || (a.name < b.name ? -1 : 1))
    .map((pool) => new PoolPlan(pool, byPool.get(pool.name) ?? [], now, edits?.get(pool.name)));
  const others = runners.map(({ id, free, attemptsLeft }): Bin => ({
    plan: null,
    machine: null,
    runner: id,
    free,
    attemptsLeft,
    isNeeded: false,
  }));
  const bins = [...others, ...plans.flatMap((plan) => plan.bins.filter((bin) => !plan.late.has(bin)))].toSorted(
    (a, b) => stageOf(a) - stageOf(b),
  );
  const packing: Packing = { now, plans, bins, decideAt: Infinity };
  const outlooks = new Map(waiting.toSorted(compareClasses).map((one) => [one.key, pack(packing, one)]));
  const decisions = new Map(plans.map((plan) => [plan.pool.name, plan.conclude()]));
  const decideAt = Math.min(packing.decideAt, ...plans.map((plan) => plan.decideAt));
  return { pools: decisions, waiting: outlooks, decideAt: decideAt === Infinity ? null : decideAt };
}

interface Packing {
  readonly now: Timestamp;
  /** The plans of all pools, the cheapest first. */
  readonly plans: readonly PoolPlan[];
  /** The bins, in the order in which they are filled. */
  readonly bins: Bin[];
  decideAt: Timestamp;
}

/**
 * Ranks bins in the order of filling: runners that take jobs, then draining machines, then machines that have not
 * joined.
 */
function stageOf({ runner, machine }: Bin): number {
  if (runner === null) return 2;
  return machine?.state === 'draining' ? 1 : 0;
}

/**
 * Orders classes for packing. Jobs with few choices come first, and large ones before the small ones that fill the
 * gaps.
 */
function compareClasses(a: WaitingClass, b: WaitingClass): number {
  return (
    a.pools.length - b.pools.length ||
    b.demand.gpu - a.demand.gpu ||
    b.demand.cpuMilli - a.demand.cpuMilli ||
    b.demand.memoryBytes - a.demand.memoryBytes ||
    (a.key < b.key ? -1 : 1)
  );
}

function pack(packing: Packing, waiting: WaitingClass): ClassOutlook {
  if (waiting.jobs === 0) return { kind: 'held', coming: [], obstacles: [] };
  const suitable = packing.plans.filter(({ pool }) => waiting.pools.includes(pool.name));
  const places = placesFor(packing, waiting, suitable);
  const coming: ClassOutlook['coming'][number][] = [];
  const obstacles: GrowthObstacle[] = [];
  let left = places;
  let unassigned = waiting.jobs;
  function assign(plan: PoolPlan | null | undefined, jobs: number): void {
    unassigned -= jobs;
    if (!plan || jobs === 0) return;
    const resources = add(plan.queued.resources, multiplyResources(waiting.demand, jobs));
    plan.queued = { jobs: plan.queued.jobs + jobs, resources };
  }
  function fill(bin: Bin, most: number): void {
    const jobs = book(bin, waiting, most);
    if (jobs === 0) return;
    left -= jobs;
    assign(bin.plan, jobs);
    if (bin.runner === null && bin.plan) coming.push({ pool: bin.plan.pool.name, machine: bin.machine?.name ?? null });
  }
  for (const bin of packing.bins) {
    if (left === 0 || bin.runner === null) break;
    if (fits(waiting.demand, bin.free) && waiting.runsOn(bin.runner)) fill(bin, left);
  }
  // Book jobs on late machines too, so that these machines are not stopped and keep their place in the engine's queue.
  // The jobs still count as waiting for the other pools.
  const shares = suitable.map((plan) => ({
    plan,
    late: plan.late.values().reduce((jobs, bin) => jobs + book(bin, waiting, left - jobs), 0),
  }));
  for (const bin of packing.bins) {
    if (left === 0) break;
    const share = bin.runner === null ? shares.find(({ plan }) => plan === bin.plan) : undefined;
    if (share !== undefined && fits(waiting.demand, bin.free)) fill(bin, left - share.late);
  }
  for (const { plan, late } of shares) {
    if (!fits(waiting.demand, plan.pool.settings.machine.total)) continue;
    while (left > late && plan.obstacle() === null) {
      const bin = plan.grow();
      packing.bins.push(bin);
      fill(bin, left - late);
    }
    if (left > 0) obstacles.push(plan.obstacle() ?? { pool: plan.pool.name, kind: 'late' });
  }
  assign(suitable[0], unassigned);
  if (left === 0) {
    if (coming.length > 0) return { kind: 'coming', coming, obstacles: [] };
    return { kind: places < waiting.jobs ? 'soon' : 'room', coming, obstacles: [] };
  }
  for (const plan of packing.plans) {
    const pool = plan.pool.name;
    const late = shares.find((share) => share.plan === plan)?.late ?? 0;
    plan.jobsWaitAtMax ||= left > late && obstacles.some((one) => one.pool === pool && one.kind === 'atMax');
    const message = waiting.mismatches.find((one) => one.pool === pool)?.message;
    if (message === undefined) continue;
    plan.mismatch ??= message;
    obstacles.push({ pool, kind: 'mismatch', message });
  }
  if (coming.length > 0) return { kind: 'coming', coming, obstacles };
  return { kind: obstacles.length > 0 ? 'blocked' : 'noPool', coming, obstacles };
}

/** Books room in the bin for up to `most` of these jobs, and returns the number of jobs that got room. */
function book(bin: Bin, { demand, isApart }: WaitingClass, most: number): number {
  const isAlone = isApart === true && bin.plan !== null;
  if (most <= 0 || (isAlone && bin.isNeeded)) return 0;
  if (isAlone) bin.attemptsLeft = Math.min(bin.attemptsLeft, 1);
  const jobs = Math.min(most, bin.attemptsLeft, countFitting(demand, bin.free));
  if (jobs <= 0) return 0;
  bin.free = subtract(bin.free, multiplyResources(demand, jobs));
  bin.attemptsLeft -= jobs;
  bin.isNeeded = true;
  return jobs;
}

/**
 * Returns how many of the waiting jobs need room at the same time. Jobs that take less time than the start of a machine
 * can run one after another in the same room.
 */
function placesFor(packing: Packing, { jobs, since, pace }: WaitingClass, suitable: readonly PoolPlan[]): number {
  const pool = suitable[0]?.pool;
  if (pace === undefined || pool === undefined || pool.startMs === null) return jobs;
  const turns = Math.floor(pool.startMs / Math.max(1, pace.durationMs));
  const trustedUntil = since + PATIENCE_STARTS * pool.startMs;
  if (turns === 0 || pool.settings.jobsPerMachine !== undefined || packing.now >= trustedUntil) return jobs;
  packing.decideAt = Math.min(packing.decideAt, trustedUntil);
  return Math.max(0, Math.ceil(jobs / turns) - pace.running);
}

function countFitting(demand: Resources, free: Resources): number {
  const count = (wanted: number, there: number): number => (wanted > 0 ? Math.floor(there / wanted) : Infinity);
  return Math.min(
    count(demand.cpuMilli, free.cpuMilli),
    count(demand.memoryBytes, free.memoryBytes),
    count(demand.gpu, free.gpu),
    count(demand.diskBytes, free.diskBytes),
    ...Object.entries(demand.custom).map(([name, wanted]) => count(wanted, amountOf(free.custom, name))),
  );
}

/** Returns the total demand of several equal jobs. */
export function multiplyResources(
  { cpuMilli, memoryBytes, gpu, diskBytes, custom }: Resources,
  count: number,
): Resources {
  return {
    cpuMilli: cpuMilli * count,
    memoryBytes: memoryBytes * count,
    gpu: gpu * count,
    diskBytes: diskBytes * count,
    custom: mapAmounts(custom, (amount) => amount * count),
  };
}
