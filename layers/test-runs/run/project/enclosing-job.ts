import type { JobSpec } from '../../../../src/api/fields/job-spec.ts';
import { REF_NAME_LABEL } from '../../../../src/jobs/listed-checkout.ts';
import type { JobView } from '../../../../src/api/views/views.ts';
import { isJobId } from '../../../../src/base/ids.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import type { WorkerSettings } from '../settings/settings.ts';

type Inherited = Pick<JobSpec, 'queue' | 'priority' | 'isolation' | 'image' | 'services' | 'network'>;

/**
 * Returns the job in which this process runs, or null if there is none, it belongs to another cluster, or the token
 * cannot see it. Without `QUORATE_JOB_ID`, it finds only a job that asks for reuse or lists its inputs.
 */
export async function findEnclosingJob({ jobs }: QuorateClient, env: NodeJS.ProcessEnv): Promise<JobView | null> {
  const id = env['QUORATE_JOB_ID'] ?? '';
  if (isJobId(id)) return await findJob(jobs, id);
  // A script may pass on the job's token without its id. That must not hide a list of inputs, or that the job can be reused.
  const [prefix, idInToken = ''] = (env['QUORATE_TOKEN'] ?? '').split('_');
  const job = prefix === 'qjob' && isJobId(idInToken) ? await findJob(jobs, idInToken) : null;
  return (job?.spec.reuse ?? job?.spec.inputs?.only) === undefined ? null : job;
}

async function findJob(jobs: QuorateClient['jobs'], id: string): Promise<JobView | null> {
  return await jobs.get(id).catch((error: unknown) => {
    if (error instanceof ApiError && (error.code === 'notFound' || error.code === 'forbidden')) return null;
    throw error;
  });
}

/** Adds the name of its ref to the variables of a job that lists its inputs, and has that name only as a label. */
export function withRefOf(job: JobView | null, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const name = job?.spec.labels?.[REF_NAME_LABEL];
  // A label of the greatest length may have only the beginning of the name.
  return name?.length === LIMITS.nameLength ? env : { CI_COMMIT_REF_NAME: name, ...env };
}

/**
 * Returns the fields that workers take from the enclosing job. They run where it does, unless the user chose otherwise.
 */
export function inheritedFrom(job: Pick<JobView, 'spec'> | null, workers: WorkerSettings): Inherited {
  if (job === null) return {};
  const { queue, priority, isolation, image, services, network } = job.spec;
  const named = typeof image === 'string' ? { name: image } : image;
  const environment = { isolation, image: named && { ...named, entrypoint: [] }, services, network };
  const wanted = {
    queue: workers.queue ?? queue,
    priority: workers.priority ?? priority,
    ...((workers.image ?? workers.isolation) === undefined && environment),
  };
  return Object.fromEntries(Object.entries(wanted).filter(([, value]) => value !== undefined));
}
