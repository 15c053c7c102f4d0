import type { JobId } from '../../../src/base/ids.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { JobSpec } from '../../../src/jobs/spec.ts';
import { UsageError } from '../../client/usage-error.ts';
import { plain } from '../terminal/plain-text.ts';
import type { ActionContext } from '../terminal/result.ts';
import type { FileOptions } from './options.ts';
import { resolveJobId } from './resolve-id.ts';

type Files = Pick<JobSpec, 'inputs' | 'outputs' | 'caches' | 'dependsOn'>;

/** Returns the part of a spec that describes the files of a job, after uploading the folders that it names. */
export async function filesFromFlags(
  context: ActionContext,
  client: QuorateClient,
  { input, gitIgnore, only, outputsOf = [], writable, output, cache }: FileOptions,
): Promise<Files> {
  const caches = cache?.map(cacheOf);
  if (gitIgnore === true && input === undefined) throw new UsageError('--git-ignore requires --input DIR');
  if (only !== undefined && input === undefined) throw new UsageError('--only requires --input DIR, such as --input .');
  if (only?.includes('')) throw new UsageError('a pattern of --only is empty');
  if (writable === true && input === undefined && outputsOf.length === 0) {
    throw new UsageError('--writable requires --input DIR or --outputs-of ID');
  }
  const ignore = gitIgnore === true ? 'git' : 'nothing';
  const rootDigest = input === undefined ? undefined : await uploadInput(context, client, input, { ignore, only });
  const sources: { job: JobId; at?: string }[] = [];
  for (const text of outputsOf) sources.push(await outputSourceOf(client, text));
  return {
    ...(rootDigest === undefined && sources.length === 0
      ? {}
      : {
          inputs: {
            ...(rootDigest && { rootDigest }),
            ...(only && { only: [...only] }),
            ...(sources.length > 0 && { outputsOf: sources }),
            ...(writable && { writable }),
          },
        }),
    ...(output === undefined ? {} : { outputs: [...output] }),
    ...(caches === undefined ? {} : { caches }),
    ...(sources.length === 0 ? {} : { dependsOn: sources.map(({ job }) => ({ job })) }),
  };
}

/** Adds the files to a spec, and merges the dependencies of both. */
export function withFiles(spec: Partial<JobSpec>, { dependsOn = [], ...files }: Files): Partial<JobSpec> {
  const named = new Set(spec.dependsOn?.map(({ job }) => job));
  const more = dependsOn.filter(({ job }) => !named.has(job));
  const all = [...(spec.dependsOn ?? []), ...more];
  return { ...spec, ...files, ...(all.length === 0 ? {} : { dependsOn: all }) };
}

/**
 * Parses `KEY:PATH`, in which the key may contain colons too.
 * @throws UsageError
 */
function cacheOf(text: string): { key: string; path: string } {
  const colon = text.lastIndexOf(':');
  const key = text.slice(0, Math.max(colon, 0));
  const path = text.slice(colon + 1);
  if (key === '' || path === '')
    throw new UsageError(`--cache must be KEY:PATH, such as deps:node_modules, not ${text}`);
  return { key, path };
}

/** Parses `ID` or `ID:PATH`, and resolves the id of the job. */
async function outputSourceOf(client: QuorateClient, text: string): Promise<{ job: JobId; at?: string }> {
  const colon = text.indexOf(':');
  const job = (await resolveJobId(client, colon === -1 ? text : text.slice(0, colon))) as JobId;
  return colon === -1 ? { job } : { job, at: text.slice(colon + 1) };
}

async function uploadInput(
  context: ActionContext,
  client: QuorateClient,
  folder: string,
  { ignore, only }: { readonly ignore: 'git' | 'nothing'; readonly only: readonly string[] | undefined },
): Promise<string> {
  const { uploadWithProgress } = await import('../terminal/upload-with-progress.ts');
  const { IgnoredEnvFiles } = await import('../../client/ignored-env-files.ts');
  const envFiles = new IgnoredEnvFiles();
  const rootDigest = await uploadWithProgress(context, client, folder, {
    ignore,
    only,
    ifInterrupted: 'no job was submitted',
    onFile: (path) => envFiles.note(path),
  });
  for await (const path of envFiles.find()) {
    const advice = ignore === 'git' ? "name it in the folder's own .gitignore" : 'pass --git-ignore';
    const warning = `${plain(path)} is uploaded although git ignores it; if it holds secrets, ${advice}`;
    await context.print({ note: `quorate: warning: ${warning}` });
  }
  return rootDigest;
}
