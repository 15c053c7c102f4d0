import type { ContentName } from '../../../src/content/names/content-name.ts';
import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import type { Need, StorageLimits } from '../../blobs/local/needs.ts';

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

export function storageLimitsOf({ projects }: Pick<ClusterState, 'projects'>): StorageLimits {
  const quotas = new Map<string, number>();
  for (const [name, { limits }] of projects) if (limits.storageBytes !== null) quotas.set(name, limits.storageBytes);
  return { quotas, soleProject: soleProjectOf({ projects }) };
}

/** A cluster in which no project has settings is taken to be that of one team, which uses `default`. */
export function soleProjectOf({ projects }: Pick<ClusterState, 'projects'>): string | null {
  return projects.size === 0 ? DEFAULT_NAME : null;
}
