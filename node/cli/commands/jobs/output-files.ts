import type { OutputItem } from '../../../../src/api/views/views.ts';
import { formatSize } from '../../../../src/api/wording/format.ts';
import type { CallOptions } from '../../../../src/client/http/calls.ts';
import { type OutputsReference, readOutput } from '../../../client/write-tree.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { ActionContext } from '../../terminal/result.ts';

/** Returns the entry of an output file, if the listing has one, and a stream of its bytes. */
export async function openFile(job: OutputsReference, path: string, call: CallOptions) {
  const [item] = (await job.client.jobs.outputs(job.id, { path, ...job.query }, call)).items;
  return { item, bytes: await readOutput(job, item?.path === path ? item : { path }, call) };
}

export async function printFile({ stdout }: ActionContext, job: OutputsReference, path: string): Promise<void> {
  for await (const chunk of (await openFile(job, path, {})).bytes) await stdout.write(chunk);
}

export function outputRow({ kind, size = 0, path, target = '' }: OutputItem): string[] {
  return [kind === 'file' ? formatSize(size) : '', plain(kind === 'symlink' ? `${path} → ${target}` : path)];
}
