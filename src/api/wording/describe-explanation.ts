import { unreachable } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import type { ExplanationView, WaitView } from '../views/views.ts';
import { formatCount, formatShare, formatSize } from './format.ts';

const JOBS_NAMED = 10;

const OUTLOOKS: Readonly<Record<PoolOutlook['outlook'], string>> = {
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

type Queued = Extract<ExplanationView, { state: 'queued' }>;
type Reason = Queued['reasons'][number];

type PoolOutlook = NonNullable<Queued['pools']>[number];

/** A summary, followed by lines of details with two spaces of indentation for each level. */
export function describeExplanation(explanation: ExplanationView): readonly string[] {
  switch (explanation.state) {
    case 'waiting':
      return [
        `waiting ${describeWait(explanation)}${describeTurn(explanation)}`,
        ...('reason' in explanation ? [`  last attempt: ${explanation.reason}`] : []),
        ...describeDeadlock(explanation),
      ];
    case 'queued':
      return [...describeQueued(explanation), ...describeDeadlock(explanation)];
    case 'assigned':
    case 'running':
      return describeLive(explanation);
    default:
      return [`${explanation.state}${explanation.reason === null ? '' : `: ${explanation.reason}`}`];
  }
}

/** Continues the word "waiting". */
export function describeWait(wait: WaitView): string {
  switch (wait.why) {
    case 'dependencies': {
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

function describeDeadlock({ deadlock }: { readonly deadlock?: string }): readonly string[] {
  return deadlock === undefined ? [] : [`  deadlock: ${deadlock}`];
}

function describeLive({
  state,
  attempt,
  runner,
  waitsFor,
  lendsTo = 0,
  makesRoomFor,
  preempted,
}: Live): readonly string[] {
  const head = `${state}: attempt ${attempt} on runner ${runner}`;
  const preempting =
    makesRoomFor === null
      ? []
      : [
          `  being preempted since ${makesRoomFor.since} by job ${makesRoomFor.job} with priority ${makesRoomFor.priority}`,
        ];
  const waiting = waitsFor === undefined ? [] : [`  waits: ${waitsFor}`];
  const lending =
    lendsTo === 0 ? [] : [`  lends its processors until the end of ${formatCount(lendsTo, 'nested job')}`];
  return [head, ...waiting, ...lending, ...preempting, ...describePreempted(preempted)];
}

function describePreempted({ times, most }: Live['preempted']): readonly string[] {
  return times === 0 ? [] : [`  preempted ${times} of at most ${most} times`];
}

function describeTurn({ inside, ahead }: { readonly inside?: number; readonly ahead?: number }): string {
  if (inside === undefined || ahead === undefined) return '';
  return `; ${formatCount(inside, 'job')} queued or running, ${ahead} ahead of it`;
}

function describeQueued({ ahead, runners, able, fitting, reasons, turn, ...rest }: Queued): readonly string[] {
  const head = `queued: ${formatCount(ahead, 'job')} ahead of it; ${fitting} of ${formatCount(runners, 'runner')} could run it now`;
  const { pools = [] } = rest;
  const hasPool = pools.some(({ outlook }) => outlook !== 'unsuitable');
  const infeasible =
    able > 0 || hasPool || runners + pools.length === 0 ? [] : ['  no runner of the cluster could ever run it'];
  return [
    head,
    ...infeasible,
    ...reasons.map((reason) => `  ${describeReason(reason)}`),
    ...describeWorkers(rest.workers),
    ...pools.flatMap(describePool),
    ...describeClaim(rest.claim),
    ...describeLower(rest.lower),
    ...describePreempted(rest.preempted),
    `  ${describeShares(turn)}`,
  ];
}

function describeWorkers({ otherProjects = 0, endingSoon = 0, precaution = 0 }: Partial<Queued['workers']> = {}) {
  return [
    ...(otherProjects === 0 ? [] : [`  ${formatCount(otherProjects, 'worker')} only for other projects`]),
    ...(endingSoon === 0 ? [] : [`  ${formatCount(endingSoon, 'worker')} with less time left than the job's timeout`]),
    ...(precaution === 0
      ? []
      : [
          `  ${formatCount(precaution, 'worker')} avoided, because this job or one there has ended with its machine before`,
        ]),
  ];
}

function describePool({ name, outlook, reason, starting, problem }: PoolOutlook): readonly string[] {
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

function describeClaim(claim: Queued['claim']): readonly string[] {
  if (claim === null) return [];
  return [
    `  preempting other jobs on runner ${claim.runner} since ${claim.since}: ${formatCount(claim.stopping, 'attempt')} still stopping`,
  ];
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
  // Earlier versions do not report it.
  const weightNote = (projectWeight ?? 1) === 1 ? '' : ` (weight ${projectWeight})`;
  return `queue ${queue} (weight ${weight}) uses ${formatShare(queueShare)} of the cluster, and project ${project} in it uses ${formatShare(projectShare)}${weightNote}`;
}

function describeReason(reason: Reason): string {
  switch (reason.kind) {
    case 'paused':
      return `queue ${reason.queue} is paused`;
    case 'limit': {
      const unit = resourceUnit(reason.limit);
      if (reason.wanted > reason.most) {
        return `the limit of ${reason.of} ${reason.name} is below what the job requests: ${unit.format(reason.most)} of ${unit.format(reason.wanted)} ${unit.name}; it cannot start until the limit is raised`;
      }
      const isRoundedUp =
        reason.limit !== 'running' &&
        reason.wanted <= (reason.limit === 'cpuMilli' ? LIMITS.countedCpuMilli : LIMITS.countedMemoryBytes);
      return `${reason.of} ${reason.name} has ${unit.format(reason.used)} of at most ${unit.format(reason.most)} ${unit.name} in use${reason.queues === 'all' ? ' in all queues' : ''}, and the job ${isRoundedUp ? 'counts as' : 'requests'} ${unit.format(reason.wanted)}`;
    }
    default:
      return `${formatCount(reason.runners, 'runner')} ${describeExclusion(reason)}`;
  }
}

function describeExclusion(reason: Exclude<Reason, { readonly kind: 'paused' | 'limit' }>): string {
  switch (reason.kind) {
    case 'lost':
      return 'lost';
    case 'draining':
      return 'draining or paused';
    case 'executor':
      return 'reserved for jobs with a constraint on the label "executor"';
    case 'attempts':
      return 'at the limit of concurrent attempts';
    case 'parents':
      return 'full of jobs with unfinished children, which is a deadlock if they wait for them; see docs/guides/fan-out.md';
    case 'constraint':
      return `not matching "${reason.constraint}"`;
    case 'resource': {
      const unit = resourceUnit(reason.resource);
      return `with insufficient ${unit.name}: the job requests ${unit.format(reason.wanted)}, and no runner has more than ${unit.format(reason.mostFree)} of ${unit.format(reason.mostTotal)} free`;
    }
    default:
      return unreachable(reason);
  }
}

/** Amounts arrive in their stored units. */
export function resourceUnit(resource: string): { readonly name: string; readonly format: (amount: number) => string } {
  switch (resource) {
    case 'running':
      return { name: 'jobs', format: String };
    case 'memoryBytes':
      return { name: 'memory', format: formatSize };
    case 'diskBytes':
      return { name: 'disk', format: formatSize };
    case 'gpu':
      return { name: 'GPUs', format: String };
    case 'cpuMilli':
      return { name: 'CPUs', format: (milli) => String(milli / 1000) };
    default:
      return { name: resource, format: (milli) => String(milli / 1000) };
  }
}
