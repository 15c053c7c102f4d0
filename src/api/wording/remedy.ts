import { DEVICE_SET_UP, NOT_EXPOSED_CONSTRAINT, WITHOUT_LEFTOVERS } from '../../resources/devices.ts';
import type { ExplanationView } from '../views/views.ts';
import { isolationIn, isTooOld, nameAmount, nameRequirement } from './describe-obstacles.ts';
import { formatCommand } from './format.ts';
import {
  causeOf,
  type QueueRestriction,
  isProviding,
  type RunnerLack,
  type QueuedPoolView,
  type Queued,
} from './wait-cause.ts';

/** The one change that would do most to start a job. */
export interface WaitRemedy {
  /** The advice in the imperative, without a capital letter or a full stop. */
  readonly text: string;
  /** The words after `quorate` that make the change, or show what it needs. */
  readonly command?: readonly string[];
  /** The object that the change applies to. A null name stands for the list of that kind. */
  readonly subject?: { readonly kind: 'job' | 'queue' | 'project' | 'pool' | 'runner'; readonly name: string | null };
}

const RUNNERS = { command: ['runner', 'list'], subject: { kind: 'runner', name: null } } as const;
const MEBIBYTE = 2 ** 20;

/** Returns the remedy for a waiting job, or null if the job does not wait or nothing has to change for it to start. */
export function remedyFor(explanation: ExplanationView): WaitRemedy | null {
  if (explanation.state !== 'waiting' && explanation.state !== 'queued') return null;
  if (explanation.deadlock !== undefined) return { text: 'cancel one of the jobs that wait for their nested jobs' };
  if (explanation.state === 'queued') return remedyForQueued(explanation);
  const [name] = explanation.why === 'dependencies' ? explanation.missing : [];
  if (name === undefined) return null;
  return { text: 'check the job that it depends on', command: ['explain', name], subject: { kind: 'job', name } };
}

export function describeRemedy({ text, command, subject }: WaitRemedy): string {
  // The command for runners is omitted, because the token of a team may not be allowed to list them.
  return command === undefined || subject?.kind === 'runner'
    ? text
    : `${text}: ${formatCommand(['quorate', ...command])}`;
}

function remedyForQueued(queued: Queued): WaitRemedy | null {
  const cause = causeOf(queued);
  switch (cause.kind) {
    case 'paused': {
      const { queue: name } = cause;
      return { text: `resume queue ${name}`, command: ['queue', 'resume', name], subject: { kind: 'queue', name } };
    }
    case 'limit':
      return raiseLimit(cause, queued.turn.queue);
    case 'parents':
      return { text: 'add a machine, or see docs/guides/fan-out.md', ...RUNNERS };
    case 'turn':
    case 'claim':
    case 'newMachine':
      return null;
    default:
      if (queued.pools?.some(isProviding) === true) return null;
      return cause.pool === undefined ? { text: adviceForRunners(cause), ...RUNNERS } : remedyForPool(cause.pool);
  }
}

function raiseLimit(
  { of, name, queues, limit, used, wanted }: Extract<QueueRestriction, { kind: 'limit' }>,
  queue: string,
): WaitRemedy {
  const needed = used + wanted;
  const [flag, value] = {
    running: ['max-running', String(needed)] as const,
    cpuMilli: ['max-cpu', String(needed / 1000)] as const,
    memoryBytes: ['max-memory', `${Math.ceil(needed / MEBIBYTE)}MiB`] as const,
  }[limit];
  const text = `raise the limit of ${of} ${name} to ${nameAmount(limit, needed, 'up')}`;
  if (queues === 'all') {
    return { text, command: ['project', 'set', name, `--${flag}`, value], subject: { kind: 'project', name } };
  }
  const target = of === 'queue' ? name : queue;
  const option = of === 'queue' ? `--${flag}` : `--project-${flag}`;
  return { text, command: ['queue', 'set', target, option, value], subject: { kind: 'queue', name: target } };
}

function remedyForPool({ name, outlook, problem }: QueuedPoolView): WaitRemedy {
  const remedy = (text: string, verb = 'show'): WaitRemedy => ({
    text,
    command: ['pool', verb, name],
    subject: { kind: 'pool', name },
  });
  if (outlook === 'paused') return remedy(`resume pool ${name}`, 'resume');
  if (outlook === 'unmanaged') return remedy(`start a member that has the engine of pool ${name}`);
  if (problem !== undefined) return remedy(`solve the problem of pool ${name}`);
  return remedy(`raise the maximum of pool ${name}`);
}

function adviceForRunners({ kind, obstacles }: RunnerLack): string {
  if (obstacles.some((other) => other.kind === 'room' && other.condition?.endsWith(WITHOUT_LEFTOVERS)))
    return `remove the apps and files of the other project from the device, as in ${DEVICE_SET_UP}`;
  if (kind === 'busy') return 'wait until running jobs end, or add a machine';
  if (obstacles.some(isTooOld)) return 'upgrade the workers (docs/operations/upgrading.md)';
  if (obstacles.some((other) => other.kind === 'constraint' && other.constraint === NOT_EXPOSED_CONSTRAINT))
    return `connect the Android devices as in ${DEVICE_SET_UP}: isolated jobs get none while other jobs could reach them`;
  if (kind === 'unsuitable' && obstacles.length > 1) return 'add a machine that has all of these, or request less';
  const obstacle = obstacles.findLast((other) => other.kind !== 'endingSoon') ?? obstacles[0];
  switch (obstacle?.kind) {
    case 'constraint': {
      const isolation = isolationIn(obstacle);
      if (isolation === undefined)
        return `add a machine that matches "${obstacle.constraint}", or remove this constraint`;
      if (isolation === 'privileged')
        return 'start a worker as root with --privileged, or set machine.privileged of a pool';
      return `set up the isolation "${isolation}" on a machine (docs/operations/isolation-setup.md)`;
    }
    case 'size': {
      const { resource, most } = obstacle;
      const less = most === 0 ? '' : `request at most ${nameAmount(resource, most, 'down')}, or `;
      return `${less}add a machine with ${nameRequirement(obstacle)}`;
    }
    case 'draining':
    case 'drainingOrPaused':
      return 'undrain a runner that suits the job, or add a machine';
    case 'paused':
      return 'repair the machine of a paused runner, or add a machine';
    case 'lost':
    case 'stopped':
      return `start a ${obstacle.kind} runner again, or add a machine`;
    case 'endingSoon':
      return 'give the job a shorter timeout, or add a machine';
    default:
      return 'add a machine that suits the job';
  }
}
