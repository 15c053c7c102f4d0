import { readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { Readable } from 'node:stream';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import type { ScannedEntry } from '../../blobs/trees/scan-folder.ts';
import { treeOf } from '../../blobs/trees/tree-of-folder.ts';
import { retryRequest } from '../../client/retry-request.ts';
import { sendMissing } from '../../client/upload-folder.ts';
import { UsageError } from '../../client/usage-error.ts';
import { nameSome } from '../results/name-some.ts';
import type { TestRunListener } from '../results/test-run-event.ts';
import { DigestCache } from './digest-cache.ts';
import { entriesAt } from './ignored-files.ts';
import { isMissing, type Place, realPathOf, targetInCopy } from './places.ts';
import { PROJECT, type ProjectFiles } from './project-files.ts';

interface UploadRequest {
  readonly files: ProjectFiles;
  readonly env: NodeJS.ProcessEnv;
  readonly signal: AbortSignal;
  readonly onEvent: TestRunListener;
}

const FILES_PER_EVENT = 256;
/** The files of a virtual environment in which users keep passwords. */
const PRIVATE = /^(?:pip\.conf|bin\/(?:pre|post)(?:de)?activate)$/;
const SETS_SECRET = /(?:KEY|TOKEN|SECRET|PASSW)\w*[= ]|:\/\/[^/\s]*:[^/\s]*@/;

/** Uploads what the cluster lacks of a work folder. @returns the digest of its root */
export async function uploadProject(client: QuorateClient, request: UploadRequest): Promise<string> {
  const { files, env, signal, onEvent } = request;
  const cache = await DigestCache.open(env, files.root, Date.now());
  const entries = await workFolderOf(request);
  if (entries.length > LIMITS.treeEntries) {
    const what = `${files.root} has more than ${LIMITS.treeEntries} files, folders and links with its dependencies`;
    throw new UsageError(what, 'choose a smaller folder with --root, or install the dependencies with --prepare');
  }
  const total = entries.filter(({ kind }) => kind === 'file').length;
  let done = 0;
  onEvent({ kind: 'uploading', phase: 'read', done, total });
  const tree = await treeOf(Readable.from(entries), {
    async lookUp(source, read) {
      signal.throwIfAborted();
      const digest = await cache.digestOf(source, read);
      if ((done += 1) % FILES_PER_EVENT === 0 || done === total)
        onEvent({ kind: 'uploading', phase: 'read', done, total });
      return digest;
    },
  });
  const onSent = (sent: number, missing: number): void =>
    onEvent({ kind: 'uploading', phase: 'sent', done: sent, total: missing });
  await Promise.all([cache.save(), retryRequest(() => sendMissing(client, tree, { signal, onSent }), signal)]);
  return formatName(tree.root);
}

/** The entries of a worker's folder, in which links lead to the copies of their targets. */
export async function workFolderOf({
  files,
  signal,
  onEvent,
}: Omit<UploadRequest, 'env'>): Promise<readonly ScannedEntry[]> {
  const { root, cwd, sources, dependencies, outside, corrections } = files;
  const folders = [
    ...dependencies.map((path) => ({ source: join(root, path), path: join(PROJECT, path) })),
    ...outside,
  ];
  const leadingOut: string[] = [];
  const inCopy =
    (folder: Place) =>
    (entry: ScannedEntry): ScannedEntry => {
      const path = join(folder.path, entry.path);
      if (entry.kind !== 'symlink') return { ...entry, path };
      const written = join(folder.source, entry.path);
      const source = join(realPathOf(dirname(written)) ?? dirname(written), relative(dirname(written), written));
      const target = targetInCopy(corrections.places, { source, path }, entry.target);
      const isInterpreter = corrections.environments.some((one) => dirname(path) === `${one.path}/bin`);
      if (!isInterpreter && isMissing(corrections.places, target)) leadingOut.push(relative(join(root, cwd), written));
      return { ...entry, path, target };
    };
  const caches = new Set(files.caches.map((path) => join(root, path)));
  const shared = await Array.fromAsync(folders, async (folder) => {
    const skips = (path: string): boolean => caches.has(`${folder.source}/${path}`);
    return (await entriesAt(folder.source, '', { signal, skips }))
      .filter((entry) => !isPrivate(entry))
      .map(inCopy(folder));
  });
  const entries = [...sources.map(inCopy({ source: root, path: PROJECT })), ...shared.flat()];
  if (leadingOut.length > 0)
    onEvent({
      kind: 'notice',
      text: `workers do not get what these links lead to: ${nameSome(leadingOut)}; add --include PATH`,
    });
  const listed = new Set(entries.map(({ path }) => path));
  const tops = [join(PROJECT, cwd), ...folders.map(({ path }) => path)].filter((path) => !listed.has(path));
  return [...tops.map((path) => ({ kind: 'directory', path }) as const), ...entries];
}

/** Users also add their passwords to the script that activates an environment. */
function isPrivate(entry: ScannedEntry): boolean {
  const isActivation = entry.kind === 'file' && /^bin\/activate(?:\.\w+)?$/.test(entry.path);
  return PRIVATE.test(entry.path) || (isActivation && SETS_SECRET.test(readFileSync(entry.source, 'latin1')));
}
