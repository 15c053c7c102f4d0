import type { ContentName } from '../../../src/content/content-name.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import type { Need, StorageLimits } from '../../blobs/needed/needs.ts';

export type TeamsState = Pick<ClusterState, 'projects' | 'tokens' | 'identityProviders'>;

const NONE: readonly Need[] = [];

/** What a job or a schedule keeps from eviction by its spec. */
export function needsOfSpec({ inputs, project = DEFAULT_NAME }: JobSpec): readonly Need[] {
  const digest = inputs?.rootDigest;
  return digest === undefined ? NONE : [{ project, use: 'inputs', content: 'tree', digest }];
}

export function needsOfName(name: Pick<ContentName, 'project' | 'digest' | 'content' | 'parts'>): readonly Need[] {
  const { project, digest, content, parts } = name;
  const whole: Need = { project, use: 'names', content, digest };
  return [whole, ...parts.map((part): Need => ({ ...whole, content: 'blob', digest: part }))];
}

export function storageLimitsOf(state: TeamsState): StorageLimits {
  const quotas = new Map<string, number>();
  for (const [name, { limits }] of state.projects)
    if (limits.storageBytes !== null) quotas.set(name, limits.storageBytes);
  return { quotas, exempt: exemptOf(state) };
}

/**
 * A cluster in which no project has settings is taken to be that of one team. If no caller can be limited to projects
 * either, each can choose any project, and shares would protect nobody.
 */
export function exemptOf({ projects, tokens, identityProviders }: TeamsState): StorageLimits['exempt'] {
  if (projects.size > 0) return 'none';
  const hasTeams = identityProviders.size > 0 || tokens.values().some(({ grants = [] }) => grants.length > 0);
  return hasTeams ? 'default' : 'all';
}
