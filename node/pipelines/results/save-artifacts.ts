import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { QuorateClient } from '../../../src/client/client.ts';
import { retryRequest } from '../../client/retry-request.ts';
import { makeWhole } from '../../client/write-whole.ts';
import { outputFolder } from '../run/job-outputs.ts';
import { FOLDERS } from '../../../src/gitlab/job/ci-job.ts';
import { allJobs, fullName, hashJobPath, type PipelineState } from '../run/pipeline-state.ts';
import { slugOf } from '../../../src/gitlab/job/variables.ts';

/** Writes the artifacts of each job to `FOLDER/JOB` and its reports to `FOLDER/JOB.reports`, in place of earlier ones. */
export async function saveArtifacts(client: QuorateClient, state: PipelineState, folder: string): Promise<void> {
  const taken = new Set(['']);
  for (const job of allJobs(state)) {
    const slug = slugOf(fullName(job)).replaceAll(/-+/g, '-');
    const name = taken.has(slug) ? `${slug}_${hashJobPath(job.path).slice(0, 8)}` : slug;
    taken.add(name);
    for (const [kind, ending] of [
      [FOLDERS.artifacts, ''],
      [FOLDERS.reports, '.reports'],
    ] as const) {
      const target = join(folder, name + ending);
      await rm(target, { recursive: true, force: true });
      await retryRequest(async () => {
        const stored = await outputFolder(client, job.view, kind);
        if (stored !== null) await makeWhole(target, (empty) => stored.writeTo(empty));
      });
    }
  }
}
