import { realpath, stat } from 'node:fs/promises';
import { errorCode, errorMessage } from '../../../src/base/errors.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { FileSelection } from '../../../src/jobs/file-selection.ts';
import { scanFolder, type ScannedEntry, type ScanOptions } from '../../blobs/trees/index.ts';
import { DigestCache } from '../../client/digest-cache.ts';
import { uploadTree } from '../../client/upload-tree.ts';
import { UsageError } from '../../client/usage-error.ts';
import { undoneByInterrupt } from './interrupt.ts';
import { ProgressMeter } from './progress-meter.ts';
import type { ActionContext } from './result.ts';

interface UploadOptions {
  readonly ignore: 'nothing' | 'git';
  /** The patterns of `inputs.only`. Files that the cluster would leave out are not uploaded. */
  readonly only?: readonly string[] | undefined;
  /** The message after an interrupt. */
  readonly ifInterrupted: string;
  /** Receives the path on the disk of each file in the upload. */
  readonly onFile?: (path: string) => void;
}

/**
 * Uploads the files of a folder that the cluster lacks.
 * @returns the digest of the tree's root, as `sha256:…`
 * @throws UsageError if the path is not a folder or cannot be examined; Rejection `invalidTree`, `tooLarge`
 */
export async function uploadWithProgress(
  context: ActionContext,
  client: QuorateClient,
  folder: string,
  { ignore, only = ['**'], ifInterrupted, onFile }: UploadOptions,
): Promise<string> {
  await expectFolder(folder);
  return undoneByInterrupt(context, ifInterrupted, async (signal) => {
    using bars = new DisposableStack();
    let sending = null as ProgressMeter | null;
    const onSent = (sent: number, total: number | null): void => {
      sending ??= bars.use(new ProgressMeter(context, { what: 'blobs sent', total: null }));
      sending.set(sent, total === null ? {} : { total });
    };
    const known = await DigestCache.open({
      env: context.env,
      use: 'input',
      folder: await realpath(folder),
      now: Date.now(),
    });
    const entries = counted(context, selected(folder, { ignore, signal }, FileSelection.of(only)), { signal, onFile });
    const root = await uploadTree(client, entries, { signal, onSent, known });
    await known.save();
    signal.throwIfAborted();
    return root;
  });
}

async function expectFolder(path: string): Promise<void> {
  const found = await stat(path).catch((error: unknown) => {
    const code = errorCode(error);
    if (code === 'ENOENT' || code === 'ENOTDIR') throw new UsageError(`there is no folder ${path}`);
    throw new UsageError(`${path} cannot be read: ${errorMessage(error)}`);
  });
  if (!found.isDirectory()) throw new UsageError(`${path} is not a folder`, 'name the folder that contains it');
}

async function* selected(folder: string, options: ScanOptions, all: FileSelection): AsyncGenerator<ScannedEntry, void> {
  const skips = (path: string): boolean => {
    const { isSettled, isSelected } = all.at(path, 'folder');
    return isSettled && !isSelected && !all.at(path, 'file').isSelected;
  };
  for await (const entry of scanFolder(folder, { ...options, skips }))
    if (entry.kind === 'directory' || all.at(entry.path, 'file').isSelected) yield entry;
}

async function* counted(
  context: ActionContext,
  entries: AsyncIterable<ScannedEntry>,
  { signal, onFile }: { readonly signal: AbortSignal; readonly onFile: UploadOptions['onFile'] },
): AsyncGenerator<ScannedEntry, void> {
  using progress = new ProgressMeter(context, { what: 'files and folders read', total: null });
  for await (const entry of entries) {
    signal.throwIfAborted();
    progress.increment();
    if (entry.kind === 'file') onFile?.(entry.source);
    yield entry;
  }
}
