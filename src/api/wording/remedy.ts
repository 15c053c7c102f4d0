import { HOW_TO_OFFER_PRIVILEGED } from '../../jobs/isolation.ts';
import type { ExplanationView } from '../views/views.ts';
import { resourceUnit } from './describe-explanation.ts';
import { formatCommand } from './format.ts';

/** The one change that would do most to start a job. */
export interface Remedy {
  /** In the imperative, without a capital letter or a full stop. */
  readonly text: string;
  /** The words after `quorate` that make the change, or show what it needs. */
  readonly command?: readonly string[];
  /** What the change applies to. A null name: the list of that kind. */
  readonly subject?: { readonly kind: 'job' | 'queue' | 'project' | 'pool' | 'runner'; readonly name: string | null };
}

type Queued = Extract<ExplanationView, { state: 'queued' }>;
type Reason = Queued['reasons'][number];
type Pool = NonNullable<Queued['pools']>[number];

const RUNNERS = { command: ['runners'], subject: { kind: 'runner', name: null } } as const;
const MEBIBYTE = 2 ** 20;

/** Null: the job does not wait, or nothing has to change for it to start. */
export function remedyFor(explanation: ExplanationView): Remedy | null {
  if (explanation.state !== 'waiting' && explanation.state !== 'queued') return null;
  if (explanation.deadlock !== undefined) return { text: 'cancel one of the jobs that wait for their nested jobs' };
  if (explanation.state === 'queued') return forQueued(explanation);
  const [name] = explanation.why === 'dependencies' ? explanation.missing : [];
  if (name === undefined) return null;
  return { text: 'check the job that it depends on', command: ['explain', name], subject: { kind: 'job', name } };
}

export function describeRemedy({ text, command }: Remedy): string {
  return command === undefined ? text : `${text}: ${formatCommand(['quorate', ...command])}`;
}

/** Whether the job cannot start until something is changed, as opposed to waiting for its turn or for a new machine. */
export function isBlocked(explanation: ExplanationView): boolean {
  if ('deadlock' in explanation) return true;
  if (explanation.state !== 'queued') return false;
  const { reasons, fitting, pools = [] } = explanation;
  if (reasons.some((one) => one.kind === 'paused' || (one.kind === 'limit' && one.wanted > one.most))) return true;
  const isBusy = ({ outlook, problem }: Pool): boolean =>
    problem === undefined && (outlook === 'full' || outlook === 'held');
  return fitting === 0 && !pools.some((pool) => isProviding(pool) || isBusy(pool)) && suitsNoReadyRunner(explanation);
}

/** `able` alone does not show this, because it includes lost and draining runners. */
function suitsNoReadyRunner({ runners, able, reasons, workers }: Queued): boolean {
  const absent = reasons.filter(({ kind }) => kind === 'lost' || kind === 'draining' || kind === 'executor');
  const excluded = (workers?.otherProjects ?? 0) + (workers?.endingSoon ?? 0);
  const ready = absent.reduce((rest, reason) => rest - reason.runners, runners - excluded);
  const lasts = (one: Reason): boolean =>
    one.kind === 'constraint' || (one.kind === 'resource' && one.wanted > one.mostTotal);
  return able === 0 || ready === 0 || reasons.some((reason) => lasts(reason) && reason.runners >= ready);
}

/** Pauses and limits come first, because no machine helps against them. */
function forQueued(queued: Queued): Remedy | null {
  const { reasons, pools = [], turn } = queued;
  const paused = reasons.find((reason) => reason.kind === 'paused');
  if (paused !== undefined) {
    const { queue: name } = paused;
    return { text: `resume queue ${name}`, command: ['queues', 'resume', name], subject: { kind: 'queue', name } };
  }
  const limits = reasons.filter((reason) => reason.kind === 'limit');
  const limit = limits.find(({ wanted, most }) => wanted > most) ?? limits[0];
  if (limit !== undefined) return raise(limit, turn.queue);
  if (queued.fitting > 0 || queued.claim !== null || pools.some(isProviding)) return null;
  return pools.map(forPool).find((remedy) => remedy !== null) ?? forRunners(queued);
}

function raise({ of, name, queues, limit, used, wanted }: Extract<Reason, { kind: 'limit' }>, queue: string): Remedy {
  const needed = used + wanted;
  const [flag, value] = {
    running: ['max-running', String(needed)] as const,
    cpuMilli: ['max-cpu', String(needed / 1000)] as const,
    memoryBytes: ['max-memory', `${Math.ceil(needed / MEBIBYTE)}MiB`] as const,
  }[limit];
  const unit = resourceUnit(limit);
  const text = `raise the limit of ${of} ${name} to ${unit.format(needed)} ${unit.name}`;
  if (queues === 'all') {
    return { text, command: ['project', 'set', name, `--${flag}`, value], subject: { kind: 'project', name } };
  }
  const [target, option] = of === 'queue' ? [name, `--${flag}`] : [queue, `--project-${flag}`];
  return { text, command: ['queues', 'set', target, option, value], subject: { kind: 'queue', name: target } };
}

function isProviding({ outlook, starting, problem }: Pool): boolean {
  if (outlook === 'unsuitable' || problem !== undefined) return false;
  return outlook === 'open' || outlook === 'notNeeded' || starting !== undefined;
}

function forPool({ name, outlook, problem }: Pool): Remedy | null {
  const remedy = (text: string, verb = 'show'): Remedy => ({
    text,
    command: ['pool', verb, name],
    subject: { kind: 'pool', name },
  });
  if (outlook === 'unsuitable') return null;
  if (outlook === 'paused') return remedy(`resume pool ${name}`, 'resume');
  if (outlook === 'unmanaged') return remedy(`start a member that has the engine of pool ${name}`);
  if (problem !== undefined) return remedy(`solve the problem of pool ${name}`);
  return outlook === 'full' ? remedy(`raise the maximum of pool ${name}`) : null;
}

function forRunners(queued: Queued): Remedy {
  const { runners, able, reasons } = queued;
  const isUnsuited = suitsNoReadyRunner(queued);
  const excludesAll = (reason: Reason): boolean => reason.runners >= runners;
  const unmatched = reasons.filter((reason) => reason.kind === 'constraint').find(excludesAll);
  if (unmatched !== undefined) {
    // This constraint follows from the job's isolation, which its token may require.
    const isolation = /^isolation\.(\w+) /.exec(unmatched.constraint)?.[1];
    if (isolation === 'privileged') return { text: HOW_TO_OFFER_PRIVILEGED, ...RUNNERS };
    if (isolation !== undefined) {
      return {
        text: `set up the isolation "${isolation}" on a machine (docs/operations/isolation-setup.md), or add a machine that offers it`,
        ...RUNNERS,
      };
    }
    return { text: `add a machine that matches "${unmatched.constraint}", or remove this constraint`, ...RUNNERS };
  }
  if (reasons.some(({ kind }) => kind === 'draining') && able > 0) {
    return { text: 'undrain a runner that suits the job, or add a machine', ...RUNNERS };
  }
  if (reasons.some((reason) => reason.kind === 'lost' && (excludesAll(reason) || (able > 0 && isUnsuited)))) {
    return { text: 'start a lost runner again, or add a machine', ...RUNNERS };
  }
  const short = reasons.filter((reason) => reason.kind === 'resource');
  const tooLarge = able === 0 ? short.find(({ wanted, mostTotal }) => wanted > mostTotal) : undefined;
  if (tooLarge !== undefined) {
    const { name, format } = resourceUnit(tooLarge.resource);
    const less = tooLarge.mostTotal === 0 ? '' : `request at most ${format(tooLarge.mostTotal)} ${name}, or `;
    return { text: `${less}add a machine with ${format(tooLarge.wanted)} ${name}`, ...RUNNERS };
  }
  const text = isUnsuited ? 'add a machine that suits the job' : 'wait until running jobs end, or add a machine';
  return { text, ...RUNNERS };
}
