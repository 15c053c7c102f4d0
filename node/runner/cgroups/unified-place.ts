import { basename, dirname, join } from 'node:path';
import { Fault } from '../../../src/base/errors.ts';
import type { GroupFiles } from './group-files.ts';
import type { Controller } from './group-version.ts';

/** Where groups can be created in version 2, and which controllers they have. */
export interface UnifiedPlace {
  readonly parent: string;
  /** The group of this process. */
  readonly own: string;
  readonly controllers: readonly Controller[];
}

const WANTED: readonly Controller[] = ['memory', 'cpu', 'pids', 'io'];
/** The group for the node and its runner process, beside those of jobs. */
const NODE_GROUP = 'quorate-node';
/** The one that systemd creates for `DelegateSubgroup=node`. Others in a service may be those of jobs. */
const SERVICE_GROUP = /\.(service|scope)\/node$/;

/**
 * A group that contains processes cannot have controllers for the groups in it. So this process must be in a group of
 * its own, inside one that was delegated to it: systemd creates both if a service has `DelegateSubgroup`. In a
 * container, this process creates the group and moves the others there.
 * @param parentPid the node, which has started this process
 * @throws Fault `runnerUnavailable` with the reason why no groups can be created; system errors
 */
export function prepareUnified(files: GroupFiles, own: string, parentPid: number): UnifiedPlace {
  const { parent, leaf } = findDelegated(files, own, parentPid);
  return { parent, own: leaf, controllers: enableControllers(files, parent) };
}

function findDelegated(
  files: GroupFiles,
  own: string,
  parentPid: number,
): { readonly parent: string; readonly leaf: string } {
  // Only the root has no type. It may contain processes and have controllers.
  if (!has(files, join(own, 'cgroup.type'))) return { parent: own, leaf: own };
  const above = dirname(own);
  const isInside = basename(own) === NODE_GROUP || SERVICE_GROUP.test(own);
  if (isInside && pidsOf(files, above).length === 0) return { parent: above, leaf: own };
  if (isInside)
    throw unavailable(`processes of an earlier version run in ${above}; restart the node once they have exited`);
  // The next start of a service fails if its group has controllers and systemd puts the node directly into it.
  if (own.endsWith('.service')) throw unavailable('its service needs Delegate=yes and DelegateSubgroup=node');
  const pids = pidsOf(files, own);
  if (pids.some((pid) => ![process.pid, parentPid, 1].includes(pid))) {
    throw unavailable('other programs run in its control group; start it as a service, or in a scope of its own');
  }
  const leaf = join(own, NODE_GROUP);
  if (!files.childrenOf(own).includes(leaf)) files.create(leaf);
  for (const pid of pids) files.write(join(leaf, 'cgroup.procs'), String(pid));
  return { parent: own, leaf };
}

/** @returns those that the groups inside have now */
function enableControllers(files: GroupFiles, group: string): readonly Controller[] {
  const control = join(group, 'cgroup.subtree_control');
  const available = wordsIn(files, join(group, 'cgroup.controllers'));
  for (const controller of WANTED) {
    if (available.includes(controller) && !wordsIn(files, control).includes(controller)) {
      files.write(control, `+${controller}`);
    }
  }
  const enabled = wordsIn(files, control);
  return WANTED.filter((controller) => enabled.includes(controller));
}

function pidsOf(files: GroupFiles, group: string): readonly number[] {
  return wordsIn(files, join(group, 'cgroup.procs')).map(Number);
}

function wordsIn(files: GroupFiles, path: string): readonly string[] {
  return files.read(path).split(/\s+/).filter(Boolean);
}

function has(files: GroupFiles, path: string): boolean {
  try {
    files.read(path);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}

function unavailable(reason: string): Fault {
  return new Fault('runnerUnavailable', reason);
}
