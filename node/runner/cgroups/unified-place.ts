import { basename, dirname, join } from 'node:path';
import { Fault } from '../../../src/base/errors.ts';
import { type GroupFiles, moveProcess } from './group-files.ts';
import type { CgroupController } from './group-version.ts';

/** Where groups can be created in version 2, and which controllers they have. */
export interface UnifiedPlace {
  readonly parent: string;
  /** The group of this process. */
  readonly own: string;
  readonly controllers: readonly CgroupController[];
}

const WANTED: readonly CgroupController[] = ['memory', 'cpu', 'pids', 'io'];
/** The group for the node and its runner process, beside those of jobs. */
const NODE_GROUP = 'quorate-node';
/** Processes may fork while they are moved. */
const MOVE_ROUNDS_MAX = 100;
/**
 * Matches the group that systemd creates for `DelegateSubgroup=node`. Other groups in a service may be those of jobs.
 */
const SERVICE_GROUP = /\.(service|scope)\/node$/;

/**
 * Prepares a group of version 2 in which the groups of jobs can be created. A group that contains processes cannot have
 * controllers for the groups in it. So this process must be in a group of its own, inside one that was delegated to it.
 * systemd creates both if a service has `DelegateSubgroup`. In a container, a scope or a service of an older systemd,
 * this process moves itself and the node there.
 * @param parentPid the node, which has started this process
 * @throws Fault `runnerUnavailable` with the reason why no groups can be created; system errors
 */
export function prepareUnified(files: GroupFiles, own: string, parentPid: number): UnifiedPlace {
  const { parent, leaf } = findDelegated(files, own, parentPid);
  return { parent, own: leaf, controllers: enableControllers(files, parent) };
}

/**
 * Moves a restarted node out of the group of its service, and turns the controllers on again. Before version 254,
 * systemd restarts the node in that group, so deploy/systemd/subgroup turns its controllers off.
 * @param own the group of this process
 * @returns whether the controllers were off, so that the groups of jobs have lost their settings
 * @throws system errors
 */
export function restoreControllers(files: GroupFiles, own: string): boolean {
  const parent = dirname(own);
  if (basename(own) !== NODE_GROUP || wordsIn(files, join(parent, 'cgroup.subtree_control')).length > 0) return false;
  moveAll(files, parent, own);
  return enableControllers(files, parent).length > 0;
}

function findDelegated(
  files: GroupFiles,
  own: string,
  parentPid: number,
): { readonly parent: string; readonly leaf: string } {
  // Only the root group lacks `cgroup.type`. It may have both processes and controllers, so it is used as it is.
  if (!files.exists(join(own, 'cgroup.type'))) return { parent: own, leaf: own };
  const above = dirname(own);
  const isInside = basename(own) === NODE_GROUP || SERVICE_GROUP.test(own);
  if (isInside && pidsOf(files, above).length === 0) return { parent: above, leaf: own };
  if (isInside)
    throw unavailable(`processes of an earlier version run in ${above}; restart the node once they have exited`);
  const leaf = join(own, NODE_GROUP);
  // A service must create the subgroup in its unit. Such a unit also prepares the next start, which would otherwise
  // fail.
  if (!files.exists(leaf)) {
    if (own.endsWith('.service')) {
      throw unavailable('its service needs Delegate=yes and a subgroup, as in the unit of the packages');
    }
    if (pidsOf(files, own).some((pid) => ![process.pid, parentPid, 1].includes(pid))) {
      throw unavailable('other programs run in its control group; start it as a service, or in a scope of its own');
    }
    files.create(leaf);
  }
  moveAll(files, own, leaf);
  return { parent: own, leaf };
}

function moveAll(files: GroupFiles, from: string, to: string): void {
  for (let round = 0; round < MOVE_ROUNDS_MAX; round += 1) {
    const pids = pidsOf(files, from);
    if (pids.length === 0) return;
    for (const pid of pids) moveProcess(files, pid, to);
  }
}

/** Turns on the available controllers for the groups inside a group, and returns those that are now on. */
export function enableControllers(files: GroupFiles, group: string): readonly CgroupController[] {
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

function unavailable(reason: string): Fault {
  return new Fault('runnerUnavailable', reason);
}
