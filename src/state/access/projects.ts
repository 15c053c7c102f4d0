import { allowsIn, type Grant, isVisibleTo, type Rights, type Scope } from '../../access/grants.ts';
import { Rejection } from '../../base/errors.ts';
import type { GroupId, JobId } from '../../base/ids.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import { projectAbove } from '../../projects/project-settings.ts';
import type { ProjectTable } from '../tables/project-table.ts';
import type { ClusterState } from '../tables/state.ts';
import type { TableName } from '../tables/table-names.ts';
import { type Caller, mayKnow } from './permissions.ts';

/** This file finds the projects to which records belong. A record that does not exist has no project. */

export function projectOfSpec({ project = DEFAULT_NAME }: Pick<JobSpec, 'project'>): string {
  return project;
}

/**
 * Returns the projects that a command on a job concerns. A final job is no longer in the state, but the command may
 * still affect its children, so their projects are returned. For an unfinished job, its own project is enough: only a
 * caller that may change the job could have submitted its children.
 */
export function projectsOfJob(
  { jobs, relations }: ClusterState,
  { job: id }: { readonly job: JobId },
): readonly string[] {
  const job = jobs.get(id);
  if (job !== undefined) return [job.plan.project];
  const projects = new Set<string>();
  for (const child of relations.childrenOf(id).values()) {
    const project = jobs.get(child)?.plan.project;
    if (project !== undefined) projects.add(project);
  }
  return [...projects];
}

export function projectsOfGroup({ groups }: ClusterState, { id }: { readonly id: GroupId }): readonly string[] {
  const group = groups.get(id);
  return group === undefined ? [] : [group.project];
}

export function projectsOfSchedule({ schedules }: ClusterState, name: ScopedName): readonly string[] {
  if (name.project !== undefined) return [name.project];
  const schedule = schedules.find(name);
  return schedule === undefined ? [] : [projectOfSpec(schedule.spec)];
}

/**
 * Refuses project names that differ only in case from names that administrators have used before. Names are compared
 * exactly elsewhere, so the new name would have rights or settings that no job gets. A name that is already in use is
 * accepted.
 * @param names names of projects, or patterns such as `team-a/*`
 */
export function refuseSimilarProjects(state: ClusterState, caller: Caller, names: readonly string[]): Refusal | null {
  const known = new Set([...namesOfAdministrators(state)].flatMap(withProjectsAbove));
  const byLowerCase = Map.groupBy(known, (name) => name.toLowerCase());
  for (const pattern of names) {
    const name = pattern.replace(/\/\*$/, '');
    const unknown = withProjectsAbove(name).find((other) => !known.has(other));
    if (unknown === undefined) continue;
    const similar = byLowerCase.get(unknown.toLowerCase()) ?? [];
    // The order in which names are found differs between replicas, so they are sorted.
    const [first] = similar.filter((other) => mayKnow(caller, other)).toSorted();
    if (first === undefined) continue;
    return refuse('conflict', `${unknown} differs only in case from the existing project ${first}`);
  }
  return null;
}

export function projectsIn(grants: readonly Grant[]): readonly string[] {
  return grants.flatMap(({ projects }) => projects);
}

/**
 * Yields the project names in settings, tokens and identity providers. The names that jobs use are left out, because
 * they would be too many to compare.
 */
function* namesOfAdministrators({ projects, tokens, identityProviders }: ClusterState): Generator<string, void> {
  yield* projects.keys();
  // Tokens of logins are skipped, because their rights come from the rules of their provider, which are read below.
  const made = tokens.values().filter(({ provider }) => provider === undefined);
  const rules = identityProviders.values().flatMap((provider) => provider.rules);
  for (const { grants = [] } of [...made, ...rules]) {
    for (const name of projectsIn(grants)) yield name.replace(/\/\*$/, '');
  }
}

/** Returns the project and those that contain it, the outermost first. */
function withProjectsAbove(name: string): readonly string[] {
  const above = projectAbove(name);
  return above === null ? [name] : [...withProjectsAbove(above), name];
}

/** How many projects the refusal of an ambiguous name lists. */
const LISTED_PROJECTS = 10;

/**
 * Finds the record that a caller means by a name. If the name has no project, this is the only record of that name for
 * which the caller has the scope.
 * @param choose picks one of several records, or returns undefined if the name is ambiguous
 * @returns null if there is no record that the caller may see
 * @throws Rejection `conflict` if there are several; `forbidden` if the caller may see the record but lacks the scope
 */
export function findNamed<Value>(
  table: Pick<ProjectTable<TableName, Value>, 'named' | 'nameOf'>,
  { name, project }: ScopedName,
  caller: Rights,
  scope: Scope,
  choose?: (several: readonly Value[]) => Value | undefined,
): Value | null {
  const visible = table
    .named(name)
    .map((value) => ({ value, project: table.nameOf(value).project }))
    .filter((entry) => (project === undefined || entry.project === project) && isVisibleTo(caller, entry.project));
  const allowed = visible.filter((entry) => allowsIn(caller, scope, entry.project));
  if (allowed.length > 1) {
    const chosen = choose?.(allowed.map(({ value }) => value));
    if (chosen !== undefined) return chosen;
    const listed = allowed.slice(0, LISTED_PROJECTS).map((entry) => entry.project);
    const more = allowed.length > listed.length ? ` and ${allowed.length - listed.length} more` : '';
    const message = `${name} exists in the projects ${listed.join(', ')}${more}: specify the project`;
    throw new Rejection('conflict', message, { field: 'project' });
  }
  if (allowed[0] !== undefined) return allowed[0].value;
  if (visible[0] === undefined) return null;
  throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${visible[0].project}`);
}
