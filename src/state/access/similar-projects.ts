import type { Grant } from '../../access/grants.ts';
import { projectAbove } from '../../projects/project-settings.ts';
import { type Refusal, refuse } from '../../base/refusal.ts';
import { type Caller, mayKnow } from './permissions.ts';
import type { ClusterState } from '../tables/state.ts';

/**
 * Refuses names of projects that differ only in case from those that administrators have used before.
 * They are compared exactly, so the new ones would have rights or settings that no job gets. Names that are in use
 * already stay possible.
 * @param names names of projects, or patterns such as `team-a/*`
 */
export function refuseSimilarProjects(state: ClusterState, caller: Caller, names: readonly string[]): Refusal | null {
  const known = new Set([...namesOfAdministrators(state)].flatMap(withProjectsAbove));
  const byLowerCase = Map.groupBy(known, (name) => name.toLowerCase());
  for (const pattern of names) {
    const name = pattern.replace(/\/\*$/, '');
    const unknown = withProjectsAbove(name).find((one) => !known.has(one));
    if (unknown === undefined) continue;
    const similar = byLowerCase.get(unknown.toLowerCase()) ?? [];
    // The order in which names are found depends on when a replica was started.
    const [first] = similar.filter((one) => mayKnow(caller, one)).toSorted();
    if (first === undefined) continue;
    return refuse('conflict', `${unknown} differs only in case from the existing project ${first}`);
  }
  return null;
}

export function projectsIn(grants: readonly Grant[]): readonly string[] {
  return grants.flatMap(({ projects }) => projects);
}

/** The names that jobs use would be too many to compare. */
function* namesOfAdministrators({ projects, tokens, identityProviders }: ClusterState): Generator<string, void> {
  yield* projects.keys();
  // The rights of an identity follow from the rules of its provider.
  const made = tokens.values().filter(({ provider }) => provider === undefined);
  const rules = identityProviders.values().flatMap((provider) => provider.rules);
  for (const { grants = [] } of [...made, ...rules]) {
    for (const name of projectsIn(grants)) yield name.replace(/\/\*$/, '');
  }
}

/** The project and those that contain it, the outermost first. */
function withProjectsAbove(name: string): readonly string[] {
  const above = projectAbove(name);
  return above === null ? [name] : [...withProjectsAbove(above), name];
}
