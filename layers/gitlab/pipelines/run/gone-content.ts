// Only a running pipeline keeps its sources and artifacts, so a job that is played or retried later may find them gone.
import type { JobView } from '../../../../src/api/views/views.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';

const CAUSE = 'have expired, or gave way to newer content when space ran out';

/** Rethrows an error of reading the sources. A missing blob becomes the Rejection `gone`. */
export function throwIfSourcesGone(error: unknown): never {
  throw isMissing(error) ? new Rejection('gone', `the sources of the pipeline ${CAUSE}: start a new pipeline`) : error;
}

/**
 * Returns a function that rethrows an error of reading a job's artifacts. A missing blob becomes the Rejection `gone`.
 */
export function throwIfArtifactsGone(job: JobView | null): (error: unknown) => never {
  return (error) => {
    if (job === null || !isMissing(error)) throw error;
    const what = `the artifacts of the job ${job.spec.name ?? job.id}`;
    throw new Rejection('gone', `${what} ${CAUSE}: retry that job, or start a new pipeline`);
  };
}

function isMissing(error: unknown): boolean {
  return error instanceof ApiError && error.code === 'notFound';
}
