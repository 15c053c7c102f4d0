import type { Job } from '../jobs/job.ts';
import { isObject } from '../base/checks.ts';
import type { Command } from './commands/command.ts';
import type { NodeRecord } from './tables/records.ts';
import type { StateTable, StateTables } from './tables/tables.ts';

/**
 * Some commands and fields have older names in the log, in the database and between members. Those names must not
 * change, because released versions read and write them.
 *
 *     in the code                     stored
 *     assign { takesOverFrom }        assign { behind }
 *     addWaiter, removeWaiter         holdJob { change: hold | letGo }
 *     setDesiredRole { role }         wishMember { wish }
 *     forkCluster                     refoundCluster
 *     job.current.takesOverFrom       job.current.behind
 *     node.desiredRole                node.wish
 */
const STORED_KINDS: Readonly<Record<string, string>> = {
  addWaiter: 'holdJob',
  removeWaiter: 'holdJob',
  setDesiredRole: 'wishMember',
  forkCluster: 'refoundCluster',
};

export function storedKind(kind: string): string {
  return STORED_KINDS[kind] ?? kind;
}

export function toStoredCommand(command: Command): object {
  switch (command.kind) {
    case 'assign': {
      if (command.takesOverFrom === undefined) return command;
      const { takesOverFrom: behind, ...rest } = command;
      return { ...rest, behind };
    }
    case 'addWaiter':
      return { kind: storedKind(command.kind), job: command.job, change: 'hold' };
    case 'removeWaiter':
      return { kind: storedKind(command.kind), job: command.job, change: 'letGo' };
    case 'setDesiredRole':
      return { kind: storedKind(command.kind), node: command.node, wish: command.role };
    case 'forkCluster':
      return { ...command, kind: storedKind(command.kind) };
    default:
      return command;
  }
}

/** Accepts any value, because `apply` checks the commands of the log itself. */
export function fromStoredCommand(stored: unknown): unknown {
  if (!isObject(stored)) return stored;
  switch (stored['kind']) {
    case 'assign': {
      if (stored['behind'] === undefined) return stored;
      const { behind: takesOverFrom, ...rest } = stored;
      return { ...rest, takesOverFrom };
    }
    case 'holdJob': {
      const { job, change } = stored;
      if (change === 'letGo') return { kind: 'removeWaiter', job };
      // An unknown `change` becomes a command without a job, which `apply` refuses as malformed. An unknown kind would
      // stop the node instead.
      return change === 'hold' ? { kind: 'addWaiter', job } : { kind: 'addWaiter' };
    }
    case 'wishMember':
      return { kind: 'setDesiredRole', node: stored['node'], role: stored['wish'] };
    case 'refoundCluster':
      return { ...stored, kind: 'forkCluster' };
    default:
      return stored;
  }
}

export function toStoredRecord<Table extends StateTable>(table: Table, value: StateTables[Table]): object {
  if (table === 'job') {
    const job = value as Job;
    if (!('current' in job) || job.current.takesOverFrom === undefined) return job;
    const { takesOverFrom: behind, ...current } = job.current;
    return { ...job, current: { ...current, behind } };
  }
  if (table === 'node') {
    const { desiredRole: wish, ...node } = value as NodeRecord;
    return wish === undefined ? node : { ...node, wish };
  }
  return value;
}

export function fromStoredRecord(table: StateTable, stored: unknown): unknown {
  if (!isObject(stored)) return stored;
  if (table === 'job') {
    const { current } = stored;
    if (!isObject(current) || current['behind'] === undefined) return stored;
    const { behind: takesOverFrom, ...rest } = current;
    return { ...stored, current: { ...rest, takesOverFrom } };
  }
  if (table === 'node' && stored['wish'] !== undefined) {
    const { wish: desiredRole, ...rest } = stored;
    return { ...rest, desiredRole };
  }
  return stored;
}
