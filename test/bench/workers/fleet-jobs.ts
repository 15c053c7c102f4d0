import type { JobView } from '../../../src/api/views/views.ts';
import type { NodeApi } from '../../support/nodes/node-api.ts';

const BATCH = 1_000;
const PATIENCE_MS = 600_000;

/** Submits jobs that do nothing, and returns their ids. */
export async function submitJobs(api: NodeApi, count: number): Promise<readonly string[]> {
  const ids: string[] = [];
  while (ids.length < count) {
    const specs = Array.from({ length: Math.min(BATCH, count - ids.length) }, () => ({ command: ['true'] }));
    for (const line of await api.submitBatch(specs)) {
      if (!('id' in line)) throw new Error(`a job was refused: ${JSON.stringify(line)}`);
      ids.push(line.id);
    }
  }
  return ids;
}

/** Returns all jobs of the cluster once they are final. @param last the job that was submitted last */
export async function finalJobs(api: NodeApi, last: string): Promise<readonly JobView[]> {
  await api.waitFinal(last, PATIENCE_MS);
  const jobs: JobView[] = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const page = await api.jobs(`limit=${BATCH}${cursor && `&cursor=${cursor}`}`);
    for (const job of page.items) jobs.push(job.finalAt === null ? await api.waitFinal(job.id, PATIENCE_MS) : job);
    cursor = page.nextCursor;
  }
  return jobs;
}
