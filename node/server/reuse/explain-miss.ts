import { Fault, Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { shorten } from '../../../src/base/text.ts';
import { type BlobName, parseName } from '../../../src/content/cas/digest.ts';
import type { Job } from '../../../src/jobs/job.ts';
import { changedParts } from '../../../src/jobs/reuse-key.ts';
import type { KeyPart, Miss } from '../../../src/jobs/reuse.ts';
import type { ReuseContent } from '../../blobs/index.ts';
import type { KeyedRun, LastRuns } from './last-runs.ts';

export interface ExplainMissDependencies {
  readonly runs: Pick<LastRuns, 'withName'>;
  readonly jobs: { find(id: JobId): Promise<Job | null> };
  readonly content: Pick<ReuseContent, 'findFolder' | 'changedPaths'>;
}

/**
 * Explains the miss of a job with a new key by its differences to the last job with its name. A branch is compared with
 * the last run on any branch or with that of a protected ref, whichever is more alike.
 */
export async function explainNewKey(dependencies: ExplainMissDependencies, run: KeyedRun): Promise<Miss> {
  // The parent of a job can read its explanation, but may not be allowed to read other jobs with the same name.
  if (run.job.plan.parent !== null) return { cause: 'new' };
  const compared = await Promise.all(
    (await dependencies.runs.withName(run.job)).map(async (earlier) => ({
      earlier: earlier.job.id,
      changes: await changesSince(dependencies, earlier, run),
    })),
  );
  const [closest] = compared.toSorted((a, b) => a.changes.length - b.changes.length);
  if (closest === undefined || closest.changes.length === 0) return { cause: 'new' };
  const changes = closest.changes.slice(0, LIMITS.reuseChanges).map((part) => ({ ...part, name: shorten(part.name) }));
  const hasMore = closest.changes.length > changes.length;
  return { cause: 'changed', earlier: closest.earlier, changes, ...(hasMore && { hasMoreChanges: true }) };
}

async function changesSince(
  dependencies: ExplainMissDependencies,
  earlier: KeyedRun,
  run: KeyedRun,
): Promise<readonly KeyPart[]> {
  const { spec } = run.job;
  const { facts } = run.key;
  const changed = spec.inputs?.outputsOf?.filter((_, at) => facts.outputs[at] !== earlier.key.facts.outputs[at]) ?? [];
  const nameOf = async (id: JobId): Promise<string> => (await dependencies.jobs.find(id))?.spec.name ?? id;
  const ids = [...new Set(changed.map(({ job }) => job))];
  const names = await Promise.all(ids.slice(0, LIMITS.reuseChanges + 1).map(nameOf));
  return [
    ...changedParts({ spec: earlier.job.spec, facts: earlier.key.facts }, { spec, facts }),
    ...names.map((name) => ({ kind: 'dependency', name }) as const),
    ...(await changedFiles(dependencies, earlier.job, run.job)),
  ];
}

async function changedFiles({ content }: ExplainMissDependencies, earlier: Job, job: Job): Promise<readonly KeyPart[]> {
  if (earlier.spec.inputs?.rootDigest === job.spec.inputs?.rootDigest) return [];
  const filesOf = async ({ spec: { inputs } }: Job): Promise<BlobName | null> =>
    inputs?.rootDigest === undefined
      ? null
      : await content.findFolder(parseName(inputs.rootDigest), inputs.subtree?.path ?? '');
  try {
    const paths = await content.changedPaths(await filesOf(earlier), await filesOf(job), LIMITS.reuseChanges + 1);
    if (paths.length > 0) return paths.map((name) => ({ kind: 'file', name }));
  } catch (error) {
    // The inputs of a job that has ended may be evicted, and then only the field can be named.
    if (!(error instanceof Rejection || error instanceof Fault)) throw error;
  }
  return [{ kind: 'field', name: 'inputs.rootDigest' }];
}
