import { type Refusal, refuse, refuseOver } from '../../base/refusal.ts';
import type { ProjectAmount } from '../../base/shares.ts';
import { DEFAULT_NAME } from '../../jobs/plan.ts';
import type { JobSpec } from '../../jobs/spec.ts';
import { NOTHING_STORED, type ProjectStoredBytes } from '../../projects/stored-bytes.ts';
import { findInProjectOrAbove, refuseTooManyJobs } from '../placement/project-limits.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { StateLimit } from '../tables/holdings.ts';
import { limitOf } from '../tables/limit-of.ts';
import type { ClusterState } from '../tables/state.ts';

const COUNTED = {
  liveJobs: 'jobs that are not final',
  idempotencyKeys: 'idempotency keys',
  groups: 'groups',
  schedules: 'schedules',
  secrets: 'secrets',
  contentNames: 'names for content',
  allContentParts: 'references to blobs in names',
  pipelines: 'pipelines',
  runningPipelines: 'running pipelines',
  pipelineSecretBytes: 'bytes of private variables of pipelines',
  allPipelineSettingsLength: 'characters of pipeline settings',
  tokens: 'tokens',
  exchangedTokens: 'exchanged identity tokens',
  cacheDiscards: 'projects with a discarded build cache',
  repositories: 'connected repositories',
  allRepositoryRefs: 'refs of connected repositories',
  allDeployments: 'last deployments',
  allAlerts: 'failures to report',
} as const satisfies Partial<Record<StateLimit, string>>;

/** Refuses amounts that would exceed a limit which all projects share, unless each project stays within its share. */
export function refuseOverShare(
  state: Pick<ClusterState, 'cluster' | 'holdings'>,
  name: keyof typeof COUNTED,
  ...wanted: readonly ProjectAmount[]
): Refusal | null {
  const shares = state.holdings[name];
  const value = limitOf(state, name);
  if (wanted.reduce((sum, [, amount]) => sum + amount, shares.total) <= value) return null;
  const code = name === 'liveJobs' ? 'queueFull' : 'tooManyRequests';
  const full = `the cluster holds ${value} ${COUNTED[name]} (${name})`;
  // Lower cluster levels return the limit's name as a field only for `liveJobs`, and every replica must refuse alike.
  if (!clusterHas(state, 'sharedLimits'))
    return name === 'liveJobs' ? refuseOver(code, { name, value }, full) : refuse(code, full);
  if (shares.hasRoom(value, wanted)) return null;
  return refuseOver(code, { name, value }, `${full}; its reserve is for projects that hold fewer`);
}

/**
 * Returns the field that charges a record to a project, for records that name no project otherwise. Lower cluster
 * levels do not store the field.
 */
export function chargedTo(state: Pick<ClusterState, 'cluster'>, project: string): { readonly project?: string } {
  return clusterHas(state, 'sharedLimits') ? { project } : {};
}

/** Returns the field `sizes` of a new name. Lower cluster levels do not store the field. */
export function sizesOfName(
  state: Pick<ClusterState, 'cluster'>,
  sizes: readonly number[],
): { readonly sizes?: readonly number[] } {
  return clusterHas(state, 'blobSizesOfNames') ? { sizes } : {};
}

type StorageState = Pick<ClusterState, 'projects' | 'storedBytes' | 'names'>;

/** Returns the bytes that a project and all projects below it have stored. Caches and images count as files. */
export function storageOf({ storedBytes, names }: Omit<StorageState, 'projects'>, project: string): ProjectStoredBytes {
  const { files, logs } = storedBytes.get(project) ?? NOTHING_STORED;
  return { files: files + names.bytes.of(project), logs };
}

/**
 * Refuses to store more while the project, or one that contains it, has reached its limit. Jobs that were accepted
 * before still store their files and logs.
 * @param growthOf returns the additional bytes of files in a project. It is null for a job, whose files and logs are
 *   not known yet
 */
export function refuseFullStorage(
  state: StorageState,
  project: string,
  growthOf: ((project: string) => number) | null,
): Refusal | null {
  return findInProjectOrAbove(state, project, (name, { storageBytes, logBytes }) => {
    const growth = growthOf?.(name) ?? null;
    if (growth !== null && growth <= 0) return null;
    const { files, logs } = storageOf(state, name);
    if (storageBytes !== null && files + (growth ?? 1) > storageBytes) {
      const what = `the project ${name} stores ${files} bytes of ${storageBytes} in outputs, caches and images`;
      return refuseOver('storageFull', { name: 'storage', value: storageBytes }, `${what} (storage)`);
    }
    if (growth !== null || logBytes === null || logs < logBytes) return null;
    const message = `the project ${name} stores ${logs} bytes of ${logBytes} in logs (logs)`;
    return refuseOver('storageFull', { name: 'logs', value: logBytes }, message);
  });
}

/** Refuses a job that is submitted, or retried, while there are too many already or its project has stored too much. */
export function refuseMoreJobs(state: ClusterState, spec: Pick<JobSpec, 'project'>): Refusal | null {
  const { project = DEFAULT_NAME } = spec;
  return (
    refuseOverShare(state, 'liveJobs', [project, 1]) ??
    refuseTooManyJobs(state, spec) ??
    refuseFullStorage(state, project, null)
  );
}
