import type { Incarnation, JobId, NodeId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import type { HostedRunner } from '../../matching/hosted-runner.ts';
import type { Resources } from '../../resources/resources.ts';
import { storedText } from '../jobs/stored-text.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import {
  type ChecksOf,
  isId,
  isName,
  isPositive,
  isTime,
  oneOf,
  optional,
  positiveUpTo,
  shape,
} from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import { isLabels, isResources } from '../checks/field-checks.ts';
import { loseAttempts, releaseStaleAttempts } from '../jobs/lost-attempts.ts';
import { refuseRemoved, removeRunner } from '../cluster/members.ts';
import type { RunnerRecord } from '../tables/records.ts';
import { type ClusterState, isLive } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From a node, when its runner process has started or is connected again, or when a hosted runner asks it for jobs. */
export interface RegisterRunnerCommand {
  readonly kind: 'registerRunner';
  readonly runner: NodeId;
  readonly incarnation: Incarnation;
  readonly total: Resources;
  readonly labels: Readonly<Record<string, string>>;
  /** Jobs whose attempts have ended at an earlier start of it, and whose end is not reported yet: they are not lost. */
  readonly ended?: readonly JobId[];
  readonly hosted?: HostedRunner;
  readonly lostAfterMs?: number;
}

type Registration = Omit<RegisterRunnerCommand, 'kind' | 'hosted'>;

const OF_OTHER_KIND = refuse('conflict', 'a member and a hosted runner cannot have the same id');

/** Starts of one runner that are known to have come back; the oldest are forgotten. */
const RETURNED_KEPT = 8;

const isHosted = shape({
  name: isName,
  token: isId,
  maxJobs: positiveUpTo(LIMITS.hostedRunnerJobs),
  resources: oneOf('counted', 'uncounted'),
  silenceMs: isPositive,
  lostAt: optional(isTime),
} satisfies ChecksOf<HostedRunner>);

export const registerRunner: CommandDefinition<RegisterRunnerCommand> = {
  kind: 'registerRunner',
  isValid: fieldsOf<RegisterRunnerCommand>({
    runner: isId,
    incarnation: isId,
    total: isResources,
    labels: isLabels,
    ended: optional((ended) => Array.isArray(ended) && ended.every(isId)),
    hosted: optional(isHosted),
    lostAfterMs: optional(isPositive),
  }),
  featuresOfFields: ({ hosted, lostAfterMs }) => [
    hosted !== undefined && 'hostedRunners',
    lostAfterMs !== undefined && 'leasePerMember',
  ],
  scope: null,
  system: 'may',
  apply: register,
};

/** What an earlier process of this runner held is lost with it; a draining runner stays so when it comes back. */
function register(changes: ChangeSet, command: RegisterRunnerCommand): CommandResult {
  const { state } = changes;
  const { runner: id, hosted } = command;
  const refusal = refuseRemoved(state, id);
  if (refusal !== null) return refusal;
  const known = state.runners.get(id);
  if (state.workerCredentials.has(id)) return refuse('conflict', `${id} is the id of a worker`);
  const tooMany = hosted === undefined ? refuseMember(state, known) : admitHosted(changes, known, hosted);
  if (tooMany !== null) return tooMany;
  putRegistration(changes, command, hosted === undefined ? {} : { hosted: withoutLoss(hosted) });
  return DONE;
}

/** @param own the fields of this kind of runner */
export function putRegistration(changes: ChangeSet, registration: Registration, own: Partial<RunnerRecord>): void {
  const { state, now } = changes;
  const { runner: id, incarnation, total, labels, lostAfterMs } = registration;
  const known = state.runners.get(id);
  const mode = known?.state === 'draining' ? 'draining' : 'ready';
  const returned = returnedOf(known, incarnation);
  const ended = endedBefore(state, registration);
  const record = { id, incarnation, total, labels, state: mode, registeredAt: now.at } as const;
  changes.putRunner({
    ...record,
    ...(returned && { returned }),
    ...(ended.length > 0 && { ended }),
    ...own,
    ...(lostAfterMs !== undefined && { lostAfterMs }),
  });
  if (known !== undefined && known.incarnation !== incarnation) {
    if (known.stopped !== undefined) releaseStaleAttempts(changes, id);
    loseAttempts(changes, id, storedText(changes.state, 'the runner process was restarted'));
  }
}

function refuseMember(state: ClusterState, known: RunnerRecord | undefined): Refusal | null {
  if (known?.hosted !== undefined) return OF_OTHER_KIND;
  if (known !== undefined) return null;
  if (state.allocationList.filter(({ record }) => record.worker === undefined).length < LIMITS.members) return null;
  return refuse('tooManyRequests', `the cluster has ${LIMITS.members} runners (members)`);
}

/** Makes room for a new one by removing the one of the same token that was lost first. */
function admitHosted(changes: ChangeSet, known: RunnerRecord | undefined, { token }: HostedRunner): Refusal | null {
  if (known !== undefined) return known.hosted === undefined ? OF_OTHER_KIND : null;
  const all = [...changes.state.runners.values()].filter((one) => one.hosted !== undefined);
  const own = all.filter(({ hosted }) => hosted?.token === token);
  if (own.length < LIMITS.tokenRunners && all.length < LIMITS.hostedRunners) return null;
  const lostAt = ({ hosted }: RunnerRecord): number => hosted?.lostAt ?? Infinity;
  const [first] = own.toSorted((a, b) => lostAt(a) - lostAt(b) || (a.id < b.id ? -1 : 1));
  if (first === undefined || lostAt(first) === Infinity) {
    const most = `${LIMITS.tokenRunners} for one token (tokenRunners), ${LIMITS.hostedRunners} in all (hostedRunners)`;
    return refuse('tooManyRequests', `the cluster has reached its limit of hosted runners: ${most}`);
  }
  removeRunner(changes, first.id, 'the runner was lost');
  return null;
}

function withoutLoss({ name, token, maxJobs, resources, silenceMs }: HostedRunner): HostedRunner {
  return { name, token, maxJobs, resources, silenceMs };
}

/** A second registration of one start need not name them again. */
function endedBefore(state: ClusterState, { runner: id, incarnation, ended = [] }: Registration) {
  const known = state.runners.get(id);
  const noted = known?.incarnation === incarnation ? (known.ended ?? []) : [];
  return [...new Set([...noted, ...ended])].filter((job) => {
    const live = state.jobs.get(job);
    return live !== undefined && isLive(live) && live.current.runner === id && live.current.incarnation !== incarnation;
  });
}

/** A lost runner that comes back as the same process shows that no job had ended that process. */
function returnedOf(known: RunnerRecord | undefined, incarnation: Incarnation): RunnerRecord['returned'] {
  if (known?.state !== 'lost' || known.incarnation !== incarnation) return known?.returned;
  const before = known.returned?.filter((other) => other !== incarnation) ?? [];
  return [...before, incarnation].slice(-RETURNED_KEPT);
}
