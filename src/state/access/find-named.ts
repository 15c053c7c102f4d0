import type { Scope } from '../../access/auth.ts';
import { allowsIn, isVisibleTo, type Rights } from '../../access/grants.ts';
import { Rejection } from '../../base/errors.ts';
import type { ScopedName } from '../../projects/project-names.ts';
import type { ProjectTable } from '../tables/project-table.ts';

/** How many projects the refusal of an ambiguous name lists. */
const LISTED_PROJECTS = 10;

/**
 * Finds the record that a caller means by a name. Without a project it is the only one for which the caller has the
 * scope.
 *
 * @param choose picks one of several; undefined: the name is ambiguous
 * @returns null if there is none, or none that the caller may know of
 * @throws Rejection `conflict` if there are several; `forbidden` if the caller may know of it but lacks the scope
 */
export function findNamed<Value>(
  table: Pick<ProjectTable<string, Value>, 'named' | 'nameOf'>,
  { name, project }: ScopedName,
  caller: Rights,
  scope: Scope,
  choose?: (several: readonly Value[]) => Value | undefined,
): Value | null {
  const visible = table
    .named(name)
    .map((value) => ({ value, project: table.nameOf(value).project }))
    .filter((one) => (project === undefined || one.project === project) && isVisibleTo(caller, one.project));
  const allowed = visible.filter((one) => allowsIn(caller, scope, one.project));
  if (allowed.length > 1) {
    const chosen = choose?.(allowed.map(({ value }) => value));
    if (chosen !== undefined) return chosen;
    const listed = allowed.slice(0, LISTED_PROJECTS).map((one) => one.project);
    const more = allowed.length > listed.length ? ` and ${allowed.length - listed.length} more` : '';
    const message = `${name} exists in the projects ${listed.join(', ')}${more}: specify the project`;
    throw new Rejection('conflict', message, { field: 'project' });
  }
  if (allowed[0] !== undefined) return allowed[0].value;
  if (visible[0] === undefined) return null;
  throw new Rejection('forbidden', `this needs the scope ${scope} in the project ${visible[0].project}`);
}
