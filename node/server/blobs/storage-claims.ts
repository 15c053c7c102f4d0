import { jobOfPrincipal, type Principal } from '../../../src/access/auth.ts';
import { isRefusal } from '../../../src/base/refusal.ts';
import { type ContentName, IMAGE_SPACE, nameKey, permitNames } from '../../../src/content/content-name.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { projectAbove, topLevelOf } from '../../../src/projects/project-settings.ts';
import { kindOfName } from '../../../src/space/kinds.ts';
import {
  type Caller,
  type ClusterState,
  type Command,
  identify,
  type KeptByCommand,
  limitJob,
  mayIn,
  type NewName,
  storageOf,
} from '../../../src/state/index.ts';
import { definitionOf, restoredWith } from '../../../src/state/member.ts';
import { mayUseAllBlobSpace, type ContentNeed, type StorageLimits } from '../../blobs/index.ts';

/** The parts of the state that show whether several teams share the cluster. */
export type TeamsState = Pick<ClusterState, 'projects' | 'tokens' | 'identityProviders'>;

const NONE: readonly ContentNeed[] = [];

/** Returns the content that the spec of a job or schedule keeps from eviction. */
export function needsOfSpec({ inputs, project = DEFAULT_NAME }: JobSpec): readonly ContentNeed[] {
  const digest = inputs?.rootDigest;
  return digest === undefined ? NONE : [{ project, use: 'inputs', content: 'tree', digest }];
}

/** Returns the needs for the outputs of a job's last attempt. */
export function needsOfOutputs({ past, plan: { project } }: Job): readonly ContentNeed[] {
  const digest = past.at(-1)?.outputs?.rootDigest;
  return digest === undefined ? NONE : [{ project, use: 'outputs', content: 'tree', digest }];
}

/** Returns the needs for input trees. The jobs that get these trees have equal needs, so the trees count once. */
export function needsOfTrees(project: string, digests: readonly string[]): readonly ContentNeed[] {
  return digests.map((digest) => ({ project, use: 'inputs', content: 'tree', digest }));
}

export function needsOfName(name: NewName & Pick<ContentName, 'replaced'>): readonly ContentNeed[] {
  const { project, digest, content, parts } = name;
  const whole: ContentNeed = { project, use: kindOfName(name) ?? 'names', content, digest };
  return [whole, ...parts.map((part): ContentNeed => ({ ...whole, content: 'blob', digest: part }))];
}

export function readStorageLimits(state: TeamsState): StorageLimits {
  const quotas = new Map<string, number>();
  for (const [name, { limits }] of state.projects)
    if (limits.storageBytes !== null) quotas.set(name, limits.storageBytes);
  return { quotas, exempt: exemptProjects(state) };
}

/**
 * Returns which projects are exempt from shares. A cluster in which no project has settings is assumed to belong to one
 * team. If no caller can be limited to projects either, every caller can choose any project, and shares would protect
 * nobody.
 */
export function exemptProjects({ projects, tokens, identityProviders }: TeamsState): StorageLimits['exempt'] {
  if (projects.size > 0) return 'none';
  const hasTeams = identityProviders.size > 0 || tokens.values().some(({ grants = [] }) => grants.length > 0);
  return hasTeams ? 'default' : 'all';
}

/** Returns the bytes that a project must lose before its limit `storage` admits a job, or 0. */
export function bytesMissingForJobs(state: ClusterState, project: string): number {
  const limit = state.projects.get(project)?.limits.storageBytes ?? null;
  return limit === null ? 0 : Math.max(0, storageOf(state, project).files + 1 - limit);
}

/** Returns the projects whose limit `storage` refuses jobs that these commands queue with the caller's permission. */
export function findFullProjects(
  state: ClusterState,
  principal: Principal,
  commands: readonly Command[],
): ReadonlySet<string> {
  const parent = jobOfPrincipal(principal.id);
  const inherited = parent === null ? undefined : state.jobs.get(parent)?.plan.project;
  const full = new Set<string>();
  for (const command of commands) {
    const spec = specQueuedBy(state, command);
    if (spec === undefined) continue;
    const project = spec.project ?? inherited ?? DEFAULT_NAME;
    for (let name: string | null = project; name !== null; name = projectAbove(name)) {
      if (bytesMissingForJobs(state, name) > 0 && mayQueueIn(state, principal, project)) full.add(name);
    }
  }
  return full;
}

/** Returns the spec of the job that a command queues, if it queues one. */
function specQueuedBy({ schedules }: ClusterState, command: Command): Pick<JobSpec, 'project'> | undefined {
  if (command.kind === 'submit') return command.spec;
  if (command.kind === 'retry') return command.record.spec;
  const isFiring = command.kind === 'fireSchedule' || command.kind === 'triggerSchedule';
  return isFiring ? schedules.find(command)?.spec : undefined;
}

function mayQueueIn(state: ClusterState, principal: Principal, project: string): boolean {
  const caller = identify(state, principal, state.cluster?.clock ?? 0);
  if (isRefusal(caller)) return false;
  return caller.kind === 'job' ? project === caller.job.plan.project : mayIn(caller, 'jobs:write', project);
}

/** The content that a command makes one project keep from eviction. */
export interface StorageClaim {
  readonly project: string;
  readonly use: 'inputs' | 'names';
  readonly needs: readonly ContentNeed[];
  /** The names that the command sets. */
  readonly names: readonly NewName[];
  /** Returns the number of bytes by which the names of the project, or of one above it, grow in the state. */
  readonly growthOf: (project: string) => number;
  /** Whether other names of the project may give way for the claim. */
  readonly mayReleaseNames: boolean;
}

type NameChange = Extract<KeptByCommand, { readonly kind: 'names' }>;

/**
 * Returns the content that a command keeps from eviction, or null if it keeps none. The firings of a schedule keep
 * nothing, because the schedule keeps their inputs already.
 */
export function contentKeptByCommand(state: ClusterState, command: Command): KeptByCommand | null {
  return definitionOf(state, command)?.keeps?.(command, state) ?? null;
}

/**
 * Returns the claims of a command that have to be measured. A caller without the permission has none: `apply` refuses
 * its command, and the caller must not learn what the project stores.
 */
export function claimsOf(state: ClusterState, principal: Principal, command: Command): readonly StorageClaim[] {
  const kept = contentKeptByCommand(state, command);
  if (kept === null) return [];
  const caller = identify(state, principal, state.cluster?.clock ?? 0);
  if (isRefusal(caller)) return [];
  const claims =
    kept.kind === 'names' ? claimsOfNames(state, caller, kept) : claimsOfInputs(caller, inputsOf(caller, kept));
  const exempt = exemptProjects(state);
  return claims.filter(({ project }) => !mayUseAllBlobSpace(topLevelOf(project), exempt));
}

function inputsOf(caller: Caller, kept: Exclude<KeptByCommand, NameChange>): readonly ContentNeed[] {
  if (kept.kind === 'trees') return needsOfTrees(kept.project, kept.digests);
  // A child job may inherit its project, so apply the limits of the job token before reading the spec.
  const limited = caller.kind === 'job' ? limitJob(caller, kept.spec) : kept;
  return isRefusal(limited) ? NONE : needsOfSpec(limited.spec);
}

/** @param needs needs that all belong to one project */
function claimsOfInputs(caller: Caller, needs: readonly ContentNeed[]): readonly StorageClaim[] {
  const project = needs[0]?.project;
  if (project === undefined || !mayIn(caller, 'jobs:write', project)) return [];
  return [{ project, use: 'inputs', needs, names: [], growthOf: () => 0, mayReleaseNames: true }];
}

/**
 * Returns the needs of a new name and of the replaced images that it restores. An index that lists replaced images
 * makes their layers count towards the share again.
 */
function needsOfPush(names: ClusterState['names'], name: NewName): readonly ContentNeed[] {
  const restored = name.space === IMAGE_SPACE ? restoredWith(names, name) : [];
  return [name, ...restored.map(({ replaced: _, ...lasting }) => lasting)].flatMap(needsOfName);
}

function claimsOfNames({ names }: ClusterState, caller: Caller, { set, deleted }: NameChange): readonly StorageClaim[] {
  const isPermitted = set.every(({ project }) => mayIn(caller, 'blobs:write', project));
  if (!isPermitted || (caller.kind !== 'system' && permitNames(caller, set) !== null)) return [];
  const removed = [...new Set([...set, ...deleted].map(nameKey))].flatMap((key) => names.get(key) ?? []);
  return Array.from(
    Map.groupBy(set, ({ project }) => project),
    ([project, added]) => ({
      project,
      use: 'names',
      needs: added.flatMap((name) => needsOfPush(names, name)),
      names: added,
      growthOf: (payer) =>
        names.bytes.growth(
          payer,
          added,
          removed.filter((name) => name.project === project),
        ),
      mayReleaseNames: mayIn(caller, 'jobs:write', project),
    }),
  );
}
