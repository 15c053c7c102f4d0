import { FEATURES, levelHas } from '../../../src/base/features.ts';
import { type Isolation, isolationLabel, isolationOf, isPrivileged, OFFERED } from '../../../src/jobs/isolation.ts';
import { runnerLevelFor } from '../../../src/jobs/spec-level.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import type { Assignment, OfferedIsolations } from '../../runner/index.ts';

/** How the configuration wants jobs to run. */
export interface WantedIsolation {
  /** The allowed isolations, with the default first. */
  readonly isolations: readonly Isolation[];
  /** The user as which jobs run; null for that of the node. */
  readonly jobUser: string | null;
  /** Absolute paths that sandboxes see besides the system. */
  readonly sandboxPaths?: readonly string[];
  readonly privileged?: true;
}

/** What the connected runner process can do. */
export interface RunnerAbilities extends OfferedIsolations {
  /** The highest level of a cluster whose jobs the runner process can run. */
  readonly level: number;
  /** Privileged services are allowed and can run. */
  readonly privileged?: true;
}

/**
 * Returns the isolations that this machine supports and its configuration allows, in the order of the configuration.
 */
export function isolationsHere(allowed: readonly Isolation[], supported: readonly Isolation[]): readonly Isolation[] {
  return allowed.filter((isolation) => supported.includes(isolation));
}

export function isolationLabels(here: readonly Isolation[]): Readonly<Record<string, string>> {
  return Object.fromEntries(here.map((isolation) => [isolationLabel(isolation), OFFERED]));
}

export function privilegedLabel(abilities: RunnerAbilities): Readonly<Record<string, string>> {
  return abilities.privileged ? { [isolationLabel('privileged')]: OFFERED } : {};
}

/**
 * Returns why a job with privileged services cannot run here, or null if nothing prevents it. The label is not enough,
 * because a job may have been assigned before a restart.
 */
export function privilegeObstacle(spec: JobSpec, { privileged }: WantedIsolation): MachineObstacle | null {
  if (privileged || !isPrivileged(spec)) return null;
  return { kind: 'missing', reason: 'this machine was started without --privileged, which a service of the job needs' };
}

/**
 * Returns the isolation with which a job runs on this machine, or why it cannot run. The default does not depend on
 * what the machine supports: a job that specifies none must not run with weaker isolation because a program is missing.
 */
export function isolationHere(spec: JobSpec, allowed: readonly Isolation[]): Isolation | MachineObstacle {
  const isolation = isolationOf(spec) ?? defaultIsolationOf(allowed);
  if (isolation !== null && allowed.includes(isolation)) return isolation;
  return { kind: 'missing', reason: `this machine allows only the isolation ${allowed.join(', ')}` };
}

/**
 * Why jobs cannot run on this machine.
 * - `probing`: the check of the machine is still running.
 * - `outdated`: they can run once the runner process is replaced.
 * - `missing`: the machine or its configuration lacks something.
 */
export interface MachineObstacle {
  readonly kind: 'probing' | 'outdated' | 'missing';
  readonly reason: string;
}

/**
 * Returns an obstacle if the job has fields of level 3 or higher that the runner process would ignore, or else null.
 * @param level the level of the runner process
 */
export function levelObstacle(spec: JobSpec, level: number): MachineObstacle | null {
  if (level >= LATEST_LEVEL) return null;
  if (runnerLevelFor(spec) <= Math.max(level, FEATURES.runnerIsolation)) return null;
  return { kind: 'outdated', reason: 'the runner process of an earlier version does not know all fields of the job' };
}

/** Returns why jobs with the default isolation, which any runner may get, cannot run, or null if they can. */
export function findObstacle(wanted: WantedIsolation, runner: RunnerAbilities): MachineObstacle | null {
  const isolation = defaultIsolationOf(wanted.isolations);
  if (isolation === null) return { kind: 'missing', reason: '--isolation allows only jobs with an image' };
  if (!levelHas(runner.level, 'runnerIsolation') && (isolation !== 'process' || wanted.jobUser !== null)) {
    const reason = 'jobs that an earlier version has started still run, and its runner process cannot isolate others';
    return { kind: 'outdated', reason };
  }
  if (runner.isolations.includes(isolation)) return null;
  const missing = runner.missing[isolation];
  return missing === undefined
    ? { kind: 'probing', reason: `checking whether jobs can run here with the isolation "${isolation}"` }
    : { kind: 'missing', reason: `jobs cannot run here with the isolation "${isolation}": ${missing}` };
}

/**
 * Whether an allowed isolation is still being tried. A runner process that predates isolations never reports on them.
 */
export function isProbing(
  { isolations: allowed }: WantedIsolation,
  { level, isolations, missing }: RunnerAbilities,
): boolean {
  return (
    levelHas(level, 'runnerIsolation') && allowed.some((one) => !isolations.includes(one) && missing[one] === undefined)
  );
}

/** Returns the fields of an assignment that say how its job is separated from the machine. */
export function enclosureOf(
  isolation: Isolation,
  { jobUser, sandboxPaths = [] }: Pick<WantedIsolation, 'jobUser' | 'sandboxPaths'>,
): Pick<Assignment, 'isolation' | 'user' | 'sandboxPaths'> {
  return {
    ...(isolation !== 'process' && { isolation }),
    ...(jobUser !== null && { user: jobUser }),
    ...(isolation === 'sandbox' && sandboxPaths.length > 0 && { sandboxPaths }),
  };
}

/** Returns the isolation of jobs that do not choose one, or null if only images are allowed. */
export function defaultIsolationOf(allowed: readonly Isolation[]): Isolation | null {
  return allowed.find((isolation) => isolation !== 'image') ?? null;
}
