import type { ExplanationView } from '../views/views.ts';

/** The explanation of a queued job. */
export type Queued = Extract<ExplanationView, { state: 'queued' }>;
/** What one pool does, or does not do, for a queued job. */
export type QueuedPoolView = NonNullable<Queued['pools']>[number];
/** A paused queue or a limit, which keeps a job from starting however many machines there are. */
export type QueueRestriction = Extract<Queued['reasons'][number], { kind: 'paused' | 'limit' }>;
/**
 * The reason why some runners cannot take a job. The kinds `short` and `drainingOrPaused` are for clusters before
 * 0.4.0, which do not report the amounts of busy runners and count paused ones as draining.
 */
export type WaitObstacle =
  | NonNullable<Queued['obstacles']>[number]
  | { readonly kind: 'short'; readonly resource: string; readonly wanted: number; readonly runners: number }
  | { readonly kind: 'drainingOrPaused'; readonly runners: number };

/** The runners that are closest to starting a job, and what keeps them from it. */
export interface RunnerLack {
  readonly kind: 'unsuitable' | 'unavailable' | 'busy';
  readonly obstacles: readonly WaitObstacle[];
}

/** The decisive reason why a job is queued. Both the first line of an explanation and its advice follow from it. */
export type WaitCause =
  | QueueRestriction
  | ({ readonly kind: 'claim' } & NonNullable<Queued['claim']>)
  | { readonly kind: 'turn' | 'parents' }
  | { readonly kind: 'newMachine'; readonly pool: QueuedPoolView }
  /** No runner can take the job. `pool` is a pool that suits the job but does not grow. */
  | (RunnerLack & { readonly pool: QueuedPoolView | undefined });

const LACKS: Readonly<Record<WaitObstacle['kind'], RunnerLack['kind'] | 'closed'>> = {
  otherProjects: 'closed',
  executor: 'closed',
  constraint: 'unsuitable',
  size: 'unsuitable',
  lost: 'unavailable',
  stopped: 'unavailable',
  draining: 'unavailable',
  paused: 'unavailable',
  drainingOrPaused: 'unavailable',
  endingSoon: 'unavailable',
  precaution: 'busy',
  attempts: 'busy',
  room: 'busy',
  short: 'busy',
};

/**
 * Returns the decisive reason why a job is queued. A reason that lasts until something is changed takes precedence over
 * one that passes by itself.
 */
export function causeOf(queued: Queued): WaitCause {
  const { claim, fitting, reasons, pools = [] } = queued;
  const restrictions = restrictionsOf(queued);
  const restriction = restrictions.find(isLasting) ?? (isBlocked(queued) ? undefined : restrictions[0]);
  if (restriction !== undefined) return restriction;
  if (fitting > 0) return { kind: 'turn' };
  const lack = lackOf(queued);
  if (claim !== null && lack.kind === 'busy') return { kind: 'claim', ...claim };
  const growing = pools.filter((pool) => isProviding(pool) && pool.outlook !== 'notNeeded');
  const pool = growing.find(({ starting }) => starting !== undefined) ?? growing[0];
  if (pool !== undefined) return { kind: 'newMachine', pool };
  const stuck = pools.find(isStuck);
  const isFullOfParents = reasons.some(({ kind, runners }) => kind === 'parents' && runners >= countReady(queued));
  return lack.kind === 'busy' && isFullOfParents && stuck === undefined
    ? { kind: 'parents' }
    : { ...lack, pool: stuck };
}

/** Returns whether the job cannot start until something is changed, as opposed to waiting for its turn or a machine. */
export function isBlocked(explanation: ExplanationView): boolean {
  if ('deadlock' in explanation) return true;
  if (explanation.state !== 'queued') return false;
  if (restrictionsOf(explanation).some(isLasting)) return true;
  const { fitting, pools = [] } = explanation;
  const isBusy = ({ outlook, problem }: QueuedPoolView): boolean =>
    problem === undefined && (outlook === 'full' || outlook === 'held');
  return (
    fitting === 0 && !pools.some((pool) => isProviding(pool) || isBusy(pool)) && lackOf(explanation).kind !== 'busy'
  );
}

/** Returns the pauses and limits that keep a job from starting. */
export function restrictionsOf({ reasons }: Queued): readonly QueueRestriction[] {
  return reasons.filter((reason) => reason.kind === 'paused' || reason.kind === 'limit');
}

function isLasting(restriction: QueueRestriction): boolean {
  return restriction.kind === 'paused' || restriction.wanted > restriction.most;
}

/** Returns whether a pool starts machines for the job, or would start them if they were needed. */
export function isProviding({ outlook, starting, problem }: QueuedPoolView): boolean {
  if (outlook === 'unsuitable' || problem !== undefined) return false;
  return outlook === 'open' || outlook === 'notNeeded' || starting !== undefined;
}

function isStuck({ outlook, problem }: QueuedPoolView): boolean {
  return problem !== undefined || outlook === 'paused' || outlook === 'unmanaged' || outlook === 'full';
}

function lackOf(queued: Queued): RunnerLack {
  const all = obstaclesOf(queued);
  const withLack = (...kinds: string[]): readonly WaitObstacle[] =>
    all.filter(({ kind }) => kinds.includes(LACKS[kind]));
  if (queued.able === 0) return { kind: 'unsuitable', obstacles: withLack('unsuitable', 'busy') };
  const hasReady =
    withLack('busy').length > 0 || withLack('unavailable').length === 0 || countRunners(all) < queued.runners;
  const kind = hasReady ? 'busy' : 'unavailable';
  return { kind, obstacles: withLack(kind) };
}

/**
 * Returns the obstacles of the runners. For a cluster before 0.4.0 they are derived from the reasons, and may count a
 * runner several times.
 */
export function obstaclesOf(queued: Queued): readonly WaitObstacle[] {
  if (queued.obstacles !== undefined) return queued.obstacles;
  const [unmet] = unmetRequirements(queued);
  return [...absentRunners(queued), ...(unmet === undefined ? obstaclesOfReady(queued) : [unmet])];
}

/** Returns all requirements of the job that no ready runner meets. `obstaclesOf` includes only one of them. */
export function unmetRequirements(queued: Queued): readonly WaitObstacle[] {
  const ready = countReady(queued);
  return obstaclesOfReady(queued).filter(({ kind, runners }) => LACKS[kind] === 'unsuitable' && runners >= ready);
}

function obstaclesOfReady(queued: Queued): readonly WaitObstacle[] {
  return queued.reasons.flatMap((reason): WaitObstacle[] => {
    if (reason.kind === 'constraint') return [reason];
    if (reason.kind === 'attempts') return [{ kind: 'attempts', runners: reason.runners }];
    if (reason.kind !== 'resource') return [];
    const { mostTotal, mostFree, ...demand } = reason;
    if (demand.wanted > mostTotal) return [{ ...demand, kind: 'size', most: mostTotal }];
    return [demand.wanted > mostFree ? { ...demand, kind: 'room', most: mostFree } : { ...demand, kind: 'short' }];
  });
}

function absentRunners({ reasons, workers }: Queued): readonly WaitObstacle[] {
  const count = (kind: string): number => reasons.find((reason) => reason.kind === kind)?.runners ?? 0;
  const all: readonly WaitObstacle[] = [
    { kind: 'otherProjects', runners: workers?.otherProjects ?? 0 },
    { kind: 'executor', runners: count('executor') },
    { kind: 'lost', runners: count('lost') },
    { kind: 'drainingOrPaused', runners: count('draining') },
    { kind: 'endingSoon', runners: workers?.endingSoon ?? 0 },
    { kind: 'precaution', runners: workers?.precaution ?? 0 },
  ];
  return all.filter(({ runners }) => runners > 0);
}

function countReady(queued: Queued): number {
  return queued.runners - countRunners(absentRunners(queued));
}

function countRunners(obstacles: readonly WaitObstacle[]): number {
  return obstacles.reduce((sum, { runners }) => sum + runners, 0);
}
