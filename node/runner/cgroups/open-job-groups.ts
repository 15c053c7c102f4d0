import { dirname } from 'node:path';
import { errorMessage } from '../../../src/base/errors.ts';
import { type AttemptLimits, USUAL_LIMITS } from '../../../src/jobs/attempt-limits.ts';
import type { ProcessLauncher } from '../launch/launcher.ts';
import { ControlGroup, type GroupHierarchies, type Hierarchy } from './control-group.ts';
import { findGroups, GROUP_FILES, type GroupFiles, type ProcessGroups } from './group-files.ts';
import { type CgroupController, CONTROLLERS, CGROUP_V1, CGROUP_V2 } from './group-version.ts';
import { JobGroups, type JobGroupsDependencies } from './job-groups.ts';
import { newGroupName, recordGroups, removeAbandonedGroups } from './left-groups.ts';
import { prepareUnified } from './unified-place.ts';

/** Values that every system accepts. */
const TRIED_LIMITS: AttemptLimits = { ...USUAL_LIMITS, cpuQuotaMilli: 10, memoryBytes: 2 ** 30, processes: 1 };

export interface OpenedGroups {
  /** The groups of jobs, or null where this process may not create any. */
  readonly groups: JobGroups | null;
  /** A sentence that says which limits of jobs do not hold and why, or null if all do. */
  readonly unenforced: string | null;
}

type GroupLauncher = Pick<ProcessLauncher, 'launch'> & JobGroupsDependencies['launcher'];

/** A probe that always fails at exec. Getting `REFUSED_CODE` proves that the process itself could be created. */
const REFUSED_START = {
  executable: '/dev/null/program',
  argv: ['program'],
  env: {},
  cwd: '/',
  stdin: '/dev/null',
  stdout: '/dev/null',
  stderr: '/dev/null',
};
const REFUSED_CODE = 'ENOTDIR';

/** Prepares control groups for jobs, and tries each kind of limit. */
export function openJobGroups(
  { logger, launcher }: Pick<JobGroupsDependencies, 'logger'> & { readonly launcher: GroupLauncher },
  runnerFolder: string,
): OpenedGroups {
  const files = GROUP_FILES;
  try {
    const place = findPlace(files, findGroups('self'));
    const hierarchies = new Set([place.main, ...place.controllers.values(), ...(place.others ?? [])]);
    const prefixes = [...hierarchies].map(({ prefix }) => prefix);
    recordGroups(runnerFolder, prefixes);
    removeAbandonedGroups(prefixes.map(dirname));
    const starter = tryGroup({ files, launcher }, place);
    const unenforced = tryLimits(files, place);
    logger.info({ version: place.version.version }, 'jobs run in control groups');
    return { groups: new JobGroups({ logger, launcher: starter, files }, place), unenforced };
  } catch (err) {
    const reason = errorMessage(err);
    const unenforced = `limits of jobs are not enforced, because the node cannot create control groups (${reason})`;
    return { groups: null, unenforced };
  }
}

/**
 * Tries each kind of limit, and returns the value for `OpenedGroups.unenforced`.
 * @throws a system error
 */
export function tryLimits(files: GroupFiles, place: GroupHierarchies): string | null {
  const group = new ControlGroup(files, place, { name: 'limits', processes: null, memory: 'atOnce' });
  try {
    try {
      group.spread(TRIED_LIMITS.cpuShareMilli);
    } catch {
      // After a failure, the limits in the remaining hierarchies are refused below, and the others still hold.
    }
    const refused = group.limit(TRIED_LIMITS).map(({ name, error }) => `${name} (${error?.code ?? 'no controller'})`);
    return refused.length === 0
      ? null
      : `the control groups of the node cannot enforce these limits of jobs: ${refused.join(', ')}`;
  } finally {
    group.remove();
  }
}

function findPlace(files: GroupFiles, { byController, unified }: ProcessGroups): GroupHierarchies {
  const name = newGroupName();
  const separate = findVersion1Hierarchies(byController, name);
  if (separate !== null) return separate;
  if (unified === null) throw new Error('no control groups are mounted');
  const { parent, own, controllers } = prepareUnified(files, unified, process.ppid);
  const main = { prefix: `${parent}/${name}`, own };
  return { version: CGROUP_V2, main, controllers: new Map(controllers.map((controller) => [controller, main])) };
}

/** Returns the hierarchies of version 1, or null if no controller is mounted in that version. */
function findVersion1Hierarchies(byController: ProcessGroups['byController'], name: string): GroupHierarchies | null {
  const hierarchies = new Map<string, Hierarchy>();
  const controllers = new Map<CgroupController, Hierarchy>();
  for (const controller of CONTROLLERS) {
    const own = byController.get(controller);
    if (own === undefined) continue;
    const hierarchy = hierarchies.get(own) ?? { prefix: `${own}/${name}`, own };
    hierarchies.set(own, hierarchy);
    controllers.set(controller, hierarchy);
  }
  const main = controllers.get('pids') ?? controllers.values().next().value;
  const others = [...new Set(byController.values())]
    .filter((own) => !hierarchies.has(own) && GROUP_FILES.exists(own))
    .map((own) => ({ prefix: `${own}/${name}`, own }));
  return main === undefined ? null : { version: CGROUP_V1, main, controllers, others };
}

/**
 * Finds missing permissions before the first job.
 * @returns the launcher, without `inGroup` where the system does not support it: Linux before 5.7, and services with
 * `RestrictNamespaces=`
 * @throws a system error if this process cannot enter groups
 */
export function tryGroup(
  { files, launcher }: { readonly files: GroupFiles; readonly launcher: GroupLauncher },
  place: GroupHierarchies,
): JobGroupsDependencies['launcher'] {
  const group = new ControlGroup(files, place, { name: 'test', processes: 1, memory: 'atOnce' });
  try {
    try {
      group.enter();
    } finally {
      group.leave();
    }
    const folder = group.unifiedFolder;
    if (folder !== null && canStartIn(launcher, folder)) return launcher;
    return { leftBehind: () => launcher.leftBehind() };
  } finally {
    group.remove();
  }
}

function canStartIn(launcher: GroupLauncher, folder: string): boolean {
  let code: string | null = null;
  const listener = { failed: (reason: string) => void (code = reason), exited() {} };
  launcher.inGroup?.(folder, () => launcher.launch(REFUSED_START, listener));
  return code === REFUSED_CODE;
}
