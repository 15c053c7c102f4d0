import { chmod, rm, stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { retryRequest } from '../../../../node/client/retry-request.ts';
import type { StoredFolder } from '../../../../node/client/stored-folder.ts';
import { makeFolderAtomically } from '../../../../node/client/write-whole.ts';
import { throwIfArtifactsGone } from '../run/gone-content.ts';
import { outputFolder } from '../run/job-outputs.ts';
import { FOLDERS } from '../../rules/job/ci-job.ts';
import { ATTRIBUTES_SUFFIX, parseAttributes } from '../../../../src/content/file-attributes.ts';
import { allJobs, fullName, hashJobPath, type PipelineState } from '../run/pipeline-state.ts';
import { slugOf } from '../../rules/job/variables.ts';

/** Writes the artifacts of each job to `FOLDER/JOB` and its reports to `FOLDER/JOB.reports`, replacing earlier ones. */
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
        if (stored === null) return;
        const outputs = await outputFolder(client, job.view, '.');
        const list = await outputs?.read(kind + ATTRIBUTES_SUFFIX, 'gitlabAttributesBytes');
        await makeFolderAtomically(target, async (empty) => {
          await stored.writeTo(empty);
          if (list) await setAttributes(stored, empty, list);
        });
      }).catch(throwIfArtifactsGone(job.view));
    }
  }
}

/**
 * Restores modification times and the modes of folders; files already have their modes. Like files, folders respect the
 * umask. They also stay removable for the next run.
 */
async function setAttributes(stored: StoredFolder, folder: string, list: Uint8Array): Promise<void> {
  const kinds = new Map(await Array.fromAsync(stored.entries(), ({ path, kind }) => [path, kind] as const));
  for (const [path, attributes] of await parseAttributes([list], kinds)) {
    const kind = kinds.get(path);
    if (kind === 'symlink') continue;
    const written = join(folder, path);
    if (kind === 'directory') await chmod(written, (await stat(written)).mode & (attributes.permissions | 0o700));
    await utimes(written, attributes.mtime, attributes.mtime);
  }
}
