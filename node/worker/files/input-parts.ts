import { forEachAtOnce } from '../../../src/async/for-each-at-once.ts';
import { EMPTY_BLOB, parseName } from '../../../src/content/cas/digest.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import { expectInside } from '../../../src/jobs/files.ts';
import type { AttemptOutputTree } from '../../../src/jobs/job.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import type { TreePart } from '../../blobs/index.ts';

/**
 * The number of trees that are looked up concurrently. Each tree costs a worker some round trips, and a job that links
 * a program has one tree for each object.
 */
export const PARTS_AT_ONCE = 8;

export interface JobWithOutputs {
  readonly past: readonly { readonly outputs?: Pick<AttemptOutputTree, 'rootDigest'> }[];
}

/**
 * Returns the trees that a job finds in its work folder.
 * @throws Rejection `notFound` if a job whose outputs it needs is no longer kept
 */
export async function inputParts(
  { inputs }: Pick<JobSpec, 'inputs'>,
  findJob: (id: JobId) => Promise<JobWithOutputs | null>,
): Promise<readonly TreePart[]> {
  const parts: TreePart[] = [];
  if (inputs?.rootDigest !== undefined) {
    const { path, at = '' } = inputs.subtree ?? {};
    expectInside(at);
    parts.push({ root: parseName(inputs.rootDigest), at, ...(path !== undefined && { subtree: path }) });
  }
  const outputsOf = inputs?.outputsOf ?? [];
  const roots = new Map<string, string | undefined>();
  await forEachAtOnce(outputsOf, PARTS_AT_ONCE, async ({ job: id, at = '' }) => {
    expectInside(at);
    const job = await findJob(id);
    if (job === null) throw new Rejection('notFound', `the job ${id}, whose outputs are its inputs, is no longer kept`);
    roots.set(id, job.past.at(-1)?.outputs?.rootDigest);
  });
  for (const { job, at = '', path } of outputsOf) {
    const root = roots.get(job);
    if (root === undefined) continue;
    parts.push({ root: parseName(root), at, ...(path !== undefined && { subtree: path, isOptional: true }) });
  }
  for (const at of inputs?.folders ?? []) {
    expectInside(at);
    parts.push({ root: EMPTY_BLOB, at });
  }
  return parts;
}
