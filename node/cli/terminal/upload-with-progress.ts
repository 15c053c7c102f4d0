import { stat } from 'node:fs/promises';
import type { QuorateClient } from '../../../src/client/client.ts';
import { formatName } from '../../../src/content/cas/digest.ts';
import { type ScannedEntry, scanFolder, type ScanOptions } from '../../blobs/trees/scan-folder.ts';
import { type FolderTree, treeOf } from '../../blobs/trees/tree-of-folder.ts';
import { sendMissing } from '../../client/upload-folder.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { CommandContext } from './command-context.ts';
import { undoneByInterrupt } from './interrupt.ts';
import { Progress } from './progress.ts';

/**
 * Puts what of a folder the cluster does not have. @returns the name of the tree's root, as `sha256:…`
 * @param left what a user reads who interrupts it
 * @throws UsageError when it is no folder; Rejection `invalidTree`, `tooLarge`
 */
export async function uploadWithProgress(
  context: CommandContext,
  client: QuorateClient,
  folder: string,
  { ignore, left }: { readonly ignore: 'nothing' | 'git'; readonly left: string },
): Promise<string> {
  const isFolder = (await stat(folder).catch(() => null))?.isDirectory() ?? false;
  if (!isFolder) throw new UsageError(`${folder} is no folder`);
  return undoneByInterrupt(context, left, async (signal) => {
    const tree = await readFolder(context, folder, { ignore, signal });
    const progress = new Progress(context, { what: 'blobs sent', total: null });
    try {
      await sendMissing(client, tree, { signal, onSent: (sent, total) => progress.set(sent, { total }) });
    } finally {
      progress.stop();
    }
    signal.throwIfAborted();
    return formatName(tree.root);
  });
}

async function readFolder(context: CommandContext, folder: string, options: ScanOptions): Promise<FolderTree> {
  const progress = new Progress(context, { what: 'files and folders read', total: null });
  async function* counted(): AsyncGenerator<ScannedEntry, void> {
    let found = 0;
    for await (const entry of scanFolder(folder, options)) {
      options.signal?.throwIfAborted();
      progress.set((found += 1));
      yield entry;
    }
  }
  try {
    return await treeOf(counted());
  } finally {
    progress.stop();
  }
}
