import { Rejection } from '../base/errors.ts';
import { isRefusal, type Refusal, refuse } from '../base/refusal.ts';
import type { ChangeEvent } from './tables/change-event.ts';
import { ChangeSet, type CommandResult } from './tables/change-set.ts';
import { isTime } from '../base/checks.ts';
import { isDebugCopy } from '../jobs/debug-copy.ts';
import { auditedPrincipal, describeCommand, noteCommand } from './audit-command.ts';
import { clusterHas, refuseBelowLevel } from './tables/cluster-level.ts';
import type { EntryPayload, Proposal } from './proposal.ts';
import { type Command, definitionOf, neededLevel } from './commands/command.ts';
import type { CommandDefinition } from './commands/definition.ts';
import { carryOutFollowUps } from './jobs/follow-ups.ts';
import { type Caller, identify, ONLY_OWN_CHILDREN_REFUSAL, permit, withoutAccess } from './access/permissions.ts';
import { classifyProposal, noteApplied, repeatedResults } from './repeats.ts';
import { startBuffered } from './commands/schedule-firings.ts';
import type { ClusterState } from './tables/state.ts';
import type { StateRecord } from './tables/tables.ts';

// Overview: how an entry of the log changes the state.
//
// Every member applies the same committed entries in the same order, and must arrive at the same state.
// `node/server/replica/applier.ts` calls `apply` for each entry with data, which then goes through these steps:
//
// 1. The cluster's clock advances to the leader's time in the entry.
// 2. Each proposal is checked against the sequences that its origin has used (`repeats.ts`), and its caller is
//    identified. A proposal that was applied before changes nothing.
// 3. Each command is validated, authorised, checked against the cluster's level, and run (`commands/`).
// 4. A command makes its changes through the entry's `ChangeSet` (`tables/change-set.ts`). For a job, `putJob` also
//    carries out the direct consequences: it updates the indexes and the group, calls the hooks of the layers, admits
//    the jobs that wait for a released permit, and passes the resources of an ended attempt to its successor.
// 5. A consequence that can concern any number of jobs, such as the cancellation of a group, is stored as a follow-up.
//    After the commands, `jobs/follow-ups.ts` processes pending follow-ups for up to `FOLLOW_UPS_PER_ENTRY` jobs. While
//    any remain, the leader proposes `clock` commands, so that further entries continue the work.
// 6. Buffered firings of schedules start, the audit log is written, and the change set returns each changed record
//    once. The applier passes the results to the proposer, the events to the duties, and the records to the database.
//
// Invariants:
// - The outcome depends only on the state, the entry and its index. No code below `apply` does I/O, or reads a clock or
//   a source of randomness.
// - Members of different versions compute the same outcome, because new behaviour depends on `clusterHas`.
// - A refused command does not affect whether the other commands of its entry are run. Only a command of a newer
//   version makes `apply` throw a rejection, and the member then stops.
// - A proposal takes effect at most once, however often it is in the log.
// - A final job is not in `state.jobs`. Only the database has its record.
// - A follow-up may be unfinished between two entries, so a command cannot assume that it has reached every job. For
//   example, `ChangeSet.admit` itself cancels a job of a cancelled group that is about to be queued.
//
// `invariants.ts` has the assertions about the state as a whole.
//
// If the process dies, the database may lack the latest entries, because results do not wait for it. It stores the
// records and the applied index in one atomic batch, so the member loads it (`loading.ts`) and applies the later
// entries again. Follow-ups are records of the state, so they continue after a restart and under a new leader.

export type { ChangeEvent };

/** The results of one proposal, one for each command. */
export interface ProposalResults {
  readonly origin: string;
  readonly sequence: number;
  readonly results: readonly CommandResult[];
}

export interface AppliedEntry {
  /** The results of the entry's proposals. A repeated proposal whose results are no longer known is left out. */
  readonly results: readonly ProposalResults[];
  /** Each record that the entry touched, once, with its final value. */
  readonly changes: readonly StateRecord[];
  readonly events: readonly ChangeEvent[];
  /**
   * The database key from which the members compare their state after this entry, or null if they do not compare it.
   */
  readonly compareFrom: string | null;
}

/**
 * Applies one entry of the log. The function is deterministic: the result depends only on the state and the entry. It
 * is also total: a bad command is refused with the same result at every replica, and the other commands are applied.
 * @param index the log index of the entry
 * @throws Rejection `wrongVersion` for a command that only a newer program knows. The node has to stop, because other
 *   replicas carry the command out
 */
export function apply(state: ClusterState, entry: EntryPayload, index: number): AppliedEntry {
  const at = advanceClock(state, entry);
  const changes = new ChangeSet(state, { at, index });
  const results: ProposalResults[] = [];
  for (const proposal of entry.proposals) {
    const answer = applyProposal(changes, proposal);
    if (answer !== null) results.push({ origin: proposal.origin, sequence: proposal.sequence, results: answer });
  }
  carryOutFollowUps(changes);
  startBuffered(changes);
  changes.audit.write(changes, changes.now);
  return { results, changes: changes.finish(), events: changes.events, compareFrom: changes.compareFrom };
}

/**
 * Advances the cluster's clock to the leader's time in the entry, and returns it. The clock never goes back, even when
 * the leader changes, except through the command `setClock`.
 */
function advanceClock(state: ClusterState, entry: EntryPayload): number {
  const { cluster } = state;
  const proposed = isTime(entry.at) ? entry.at : 0;
  if (cluster === null) return proposed;
  const at = Math.max(proposed, cluster.clock);
  state.cluster = { ...cluster, clock: at };
  return at;
}

function applyProposal(changes: ChangeSet, proposal: Proposal): readonly CommandResult[] | null {
  const { state, now } = changes;
  const { origin, sequence, principal, commands } = proposal;
  const record = state.proposers.get(origin);
  const status = classifyProposal(record, sequence);
  if (status === 'forgotten') return null;
  const caller = identify(state, principal, now.at);
  if (status === 'repeated') return isRefusal(caller) ? null : repeatedResults(state, commands, caller);
  const results = isRefusal(caller) ? commands.map(() => caller) : applyCommands(changes, proposal, caller);
  const outcome = results.every(({ ok }) => ok) ? 'taken' : 'refusing';
  changes.put(state.proposers, origin, noteApplied(record, sequence, outcome, now.index));
  return results;
}

function applyCommands(changes: ChangeSet, { commands, principal }: Proposal, caller: Caller): CommandResult[] {
  const { state } = changes;
  const hadCluster = state.cluster !== null;
  const by = auditedPrincipal(caller, principal);
  return commands.map((command) => {
    const definition = definitionOf(state, command);
    if (definition === null) expectNotNewer(state, command);
    if (definition === null || !definition.isValid(command)) {
      return refuse('invalidRequest', 'the command is malformed');
    }
    const founding = !hadCluster && state.cluster !== null ? 'founding' : 'founded';
    const acting = authorize(state, caller, definition, command, founding);
    if (isRefusal(acting)) return acting;
    const refusal = refuseBelowLevel(neededLevel(state, command), state);
    if (refusal !== null) return refusal;
    const described = describeCommand(state, definition, command, caller);
    const result = definition.apply(changes, command, acting);
    if (described !== null) noteCommand(changes, by, described, result);
    return result;
  });
}

/**
 * Throws for a command that this program does not know, unless the cluster has level 1. Such a cluster may have members
 * of version 0.1, which refuse the command as malformed, so every replica must do the same.
 * @throws Rejection `wrongVersion`
 */
function expectNotNewer(state: ClusterState, command: Command): void {
  if (!clusterHas(state, 'stopAtUnknownCommand')) return;
  const what = JSON.stringify(command).slice(0, 100);
  throw new Rejection('wrongVersion', `the log contains a command that this program does not know: ${what}`);
}

/**
 * Returns the caller for whom a command is applied, or a refusal. If a job's access to its project does not cover the
 * command, the job acts with the rights of `own`.
 */
function authorize(
  state: ClusterState,
  caller: Caller,
  definition: CommandDefinition<Command>,
  command: Command,
  founding: 'founding' | 'founded',
): Caller | Refusal {
  const refusal = permit(state, caller, definition, command, founding) ?? permitOwn(state, caller, definition, command);
  if (refusal === null) return caller;
  if (caller.kind !== 'job' || caller.access === undefined) return refusal;
  const plain = authorize(state, withoutAccess(caller.job), definition, command, founding);
  return isRefusal(plain) ? refusal : plain;
}

/** Refuses a command from a job's own token, unless the definition of the command allows it. */
function permitOwn(
  state: ClusterState,
  caller: Caller,
  { permitJob }: CommandDefinition<Command>,
  command: Command,
): Refusal | null {
  if (caller.kind !== 'job') return null;
  if (isDebugCopy(caller.job.spec) && clusterHas(state, 'debugCopies'))
    return refuse('forbidden', 'a copy of a job for debugging cannot submit jobs or change anything else');
  return permitJob === undefined ? ONLY_OWN_CHILDREN_REFUSAL : permitJob(state, caller, command);
}
