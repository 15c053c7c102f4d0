import { unreachable } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import type { ExplanationView, WaitView } from '../views/views.ts';
import {
  describeLack,
  describeObstacle,
  describeUnmet,
  formatAmount,
  nameAmount,
  nameRequirement,
} from './describe-obstacles.ts';
import { describeReuse } from './describe-reuse.ts';
import { formatCount, formatShare } from './format.ts';
import { shortenIds } from '../../base/object-names.ts';
import {
  type WaitCause,
  causeOf,
  type QueueRestriction,
  restrictionsOf,
  isBlocked,
  obstaclesOf,
  type QueuedPoolView,
  type Queued,
  unmetRequirements,
} from './wait-cause.ts';

/** The number of awaited jobs that a message names before it only counts the rest. */
const JOBS_NAMED = 10;

const OUTLOOKS: Readonly<Record<QueuedPoolView['outlook'], string>> = {
  unsuitable: 'does not suit it',
  held: 'starts no machine for a job that is held back',
  paused: 'is paused',
  unmanaged: 'has no manager: no live member has its engine',
  backingOff: 'requests no machines',
  full: 'has its maximum of machines',
  notNeeded: 'is not needed: there is or will be room elsewhere',
  open: 'grows as far as such jobs need',
};

type Live = Extract<ExplanationView, { state: 'assigned' | 'running' }>;

/**
 * Returns the lines of an explanation: the state with its decisive reason, followed by details that are indented by two
 * spaces for each level.
 */
export function describeExplanation(explanation: ExplanationView): readonly string[] {
  const { reuse } = explanation;
  const lines = [...describeState(explanation), ...(reuse === undefined ? [] : [`  ${describeReuse(reuse)}`])];
  if (!('deadlock' in explanation)) return lines;
  const [summary = '', ...details] = lines;
  return [`${explanation.state}: deadlock: ${explanation.deadlock}`, `  ${withoutState(summary)}`, ...details];
}

/** Removes the state from the first line of an explanation, which leaves the reason. */
export function withoutState(summary: string): string {
  return summary.replace(/^\w+: /, '');
}

/** Shortens the ids in a line for terminals and the console. Ids in constraints, and those of engines, stay whole. */
export function withShortIds(line: string): string {
  return line.replaceAll(/"[^"]*"|(?:job|runner|explain|for|start:|,) [\w-]{20,}/g, (part) =>
    part.startsWith('"') ? part : shortenIds(part),
  );
}

function describeState(explanation: ExplanationView): readonly string[] {
  switch (explanation.state) {
    case 'waiting':
      return [
        `waiting ${describeWait(explanation)}${describeTurn(explanation)}`,
        ...('reason' in explanation ? [`  last attempt: ${explanation.reason}`] : []),
      ];
    case 'queued':
      return describeQueued(explanation);
    case 'assigned':
    case 'running':
      return describeLive(explanation);
    default:
      return [`${explanation.state}${explanation.reason === null ? '' : `: ${explanation.reason}`}`];
  }
}

/** Returns a phrase that continues the word "waiting". */
export function describeWait(wait: WaitView): string {
  switch (wait.why) {
    case 'dependencies': {
      if (wait.missing.length === 0) return 'for a result to reuse';
      const more = wait.missing.length > JOBS_NAMED ? ` and ${wait.missing.length - JOBS_NAMED} more` : '';
      return `for ${wait.missing.slice(0, JOBS_NAMED).join(', ')}${more} to end`;
    }
    case 'notBefore':
      return `until ${wait.until}, its earliest start time`;
    case 'backoff':
      return `until ${wait.until} before a retry`;
    case 'resourceGroup':
      return 'for its turn in its resource group';
    case 'group':
      return 'for its turn in its group';
    default:
      return unreachable(wait);
  }
}

function describeLive({
  state,
  attempt,
  runner,
  waitsFor,
  outputsWaitFor,
  lendsTo = 0,
  makesRoomFor,
  preempted,
}: Live): readonly string[] {
  const place = `attempt ${attempt} on runner ${runner}`;
  const wait = (waitsFor ?? outputsWaitFor)?.replace(/^(its inputs|room for its outputs):/, 'it waits for $&');
  const head = wait === undefined ? [`${state}: ${place}`] : [`${state}: ${wait}`, `  ${place}`];
  const preempting =
    makesRoomFor === null
      ? []
      : [
          `  being preempted since ${makesRoomFor.since} by job ${makesRoomFor.job} with priority ${makesRoomFor.priority}`,
        ];
  const lending =
    lendsTo === 0 ? [] : [`  lends its processors until the end of ${formatCount(lendsTo, 'nested job')}`];
  return [...head, ...lending, ...preempting, ...describePreempted(preempted)];
}

function describePreempted({ times, most }: Live['preempted']): readonly string[] {
  return times === 0 ? [] : [`  preempted ${times} of at most ${most} times`];
}

function describeTurn({ inside, ahead }: { readonly inside?: number; readonly ahead?: number }): string {
  if (inside === undefined || ahead === undefined) return '';
  return `; ${formatCount(inside, 'job')} queued or running, ${ahead} ahead of it`;
}

function describeQueued(queued: Queued): readonly string[] {
  const cause = causeOf(queued);
  const otherRestrictions = restrictionsOf(queued).filter((restriction) => restriction !== cause);
  return [
    `queued: ${describeCause(cause, queued)}`,
    ...[...otherRestrictions.map(describeRestriction), ...describeOtherUnmet(queued)].map((text) => `  also: ${text}`),
    ...obstaclesOf(queued)
      .toReversed()
      .map((obstacle) => `  ${describeObstacle(obstacle)}`),
    ...(queued.pools ?? []).flatMap(describePool),
    ...describePreempted(queued.preempted),
    ...(isBlocked(queued) ? [] : describeCompetition(queued)),
  ];
}

function describeCause(cause: WaitCause, { runners, fitting, pools = [] }: Queued): string {
  switch (cause.kind) {
    case 'paused':
    case 'limit':
      return describeRestriction(cause);
    case 'turn':
      return `it waits for its turn; ${formatCount(fitting, 'runner has', 'runners have')} room, which may be reserved for other jobs`;
    case 'claim':
      return `preempting other jobs on runner ${cause.runner} since ${cause.since}: ${formatCount(cause.stopping, 'attempt')} still stopping`;
    case 'parents':
      return 'the runners are full of jobs with unfinished children, which is a deadlock if they wait for them';
    case 'newMachine':
      return `it waits for a new machine of pool ${cause.pool.name}`;
    default: {
      const lack = describeLack(cause, runners);
      if (cause.pool !== undefined) {
        const aboutRunners = cause.kind === 'busy' ? 'the runners that suit it are busy' : 'no runner can take it';
        return `${describeStuckPool(cause.pool)}, and ${aboutRunners}`;
      }
      const lacksPool =
        cause.kind !== 'busy' && pools.length > 0 && pools.every(({ outlook }) => outlook === 'unsuitable');
      return lacksPool ? `${lack}; no pool suits it` : lack;
    }
  }
}

/**
 * Describes the unmet requirements that the obstacles do not show. Without them, the user would learn of each
 * requirement only after meeting the previous one.
 */
function describeOtherUnmet(queued: Queued): readonly string[] {
  const shown = new Set(obstaclesOf(queued).map(nameRequirement));
  const others = queued.able > 0 ? [] : unmetRequirements(queued).filter((unmet) => !shown.has(nameRequirement(unmet)));
  return others.flatMap((unmet) => describeUnmet(unmet, 'ready runner') ?? []);
}

/** Describes the jobs that compete with a queued job. They matter only if the queued job is able to start. */
function describeCompetition({ ahead, lower, turn }: Queued): readonly string[] {
  return [
    ...(ahead === 0 ? [] : [`  ${formatCount(ahead, 'job')} ahead of it`]),
    ...describeLower(lower),
    ...(turn.queueShare === 0 ? [] : [`  ${describeShares(turn)}`]),
  ];
}

function describeStuckPool({ name, outlook, problem }: QueuedPoolView): string {
  if (outlook === 'unmanaged') return `no live member has the engine of pool ${name}`;
  if (problem === undefined || outlook === 'paused') return `pool ${name} ${OUTLOOKS[outlook]}`;
  return `pool ${name} has a problem (${problem.message})`;
}

function describePool({ name, outlook, reason, starting, problem }: QueuedPoolView): readonly string[] {
  const until = outlook === 'backingOff' ? ` until ${problem?.retryAt}` : '';
  const lines = [`  pool ${name} ${OUTLOOKS[outlook]}${until}${reason === undefined ? '' : `: ${reason}`}`];
  if (starting !== undefined) {
    const { machines, since, message } = starting;
    lines.push(
      `    ${formatCount(machines, 'machine')} starting since ${since}${message === undefined ? '' : `: ${message}`}`,
    );
  }
  if (problem !== undefined) lines.push(`    problem since ${problem.since} (${problem.kind}): ${problem.message}`);
  return lines;
}

function describeLower({ preemptible, spared }: Queued['lower']): readonly string[] {
  const { queue, retryNever, preemptions, ending } = spared;
  const all = preemptible + queue + retryNever + preemptions + ending;
  if (all === 0) return [];
  const parts = [
    `${preemptible} preemptible`,
    queue === 0 ? '' : `${queue} in queues without preemption`,
    retryNever === 0 ? '' : `${retryNever} that may run only once`,
    preemptions === 0 ? '' : `${preemptions} at their preemption limit`,
    ending === 0 ? '' : `${ending} already stopping`,
  ];
  return [`  ${formatCount(all, 'attempt')} of lower priority: ${parts.filter((text) => text !== '').join(', ')}`];
}

function describeShares({ queue, weight, queueShare, project, projectWeight, projectShare }: Queued['turn']): string {
  // Earlier versions do not report the weight of the project, so assume the default of 1.
  const weightNote = (projectWeight ?? 1) === 1 ? '' : ` (weight ${projectWeight})`;
  return `queue ${queue} (weight ${weight}) uses ${formatShare(queueShare)} of the cluster, and project ${project} in it uses ${formatShare(projectShare)}${weightNote}`;
}

function describeRestriction(restriction: QueueRestriction): string {
  if (restriction.kind === 'paused') return `queue ${restriction.queue} is paused`;
  const { of, name, limit, wanted, used, most } = restriction;
  const isRoundedUp =
    limit !== 'running' && wanted <= (limit === 'cpuMilli' ? LIMITS.countedCpuMilli : LIMITS.countedMemoryBytes);
  const demand = `the job ${isRoundedUp ? 'counts as' : 'requests'} ${formatAmount(limit, wanted, 'up')}`;
  const maximum = nameAmount(limit, most, 'down');
  if (wanted > most) return `${of} ${name} is limited to ${maximum}, and ${demand}`;
  return `${of} ${name} has ${formatAmount(limit, used, 'up')} of at most ${maximum} in use${restriction.queues === 'all' ? ' in all queues' : ''}, and ${demand}`;
}
