import { hash } from 'node:crypto';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type BlobName, type Digest, formatName, parseName } from '../../../src/content/cas/digest.ts';
import { type Directory, encodeDirectory } from '../../../src/content/cas/directory.ts';
import { TreeFolders } from '../../../src/content/cas/tree.ts';
import { readBlob } from '../../client/stored-content.ts';
import { sendMissing } from '../../client/upload-folder.ts';

/** Combines trees of the cluster, given by their root digests. Only folders that both have are read. */

/** What `after` has at paths that `before` does not have. */
export function addedTo(client: QuorateClient, before: string, after: string): Promise<string> {
  return combine(client, after, before, 'leaveOut');
}

/** All of `upper`, and what `lower` has at other paths. */
export function overlay(client: QuorateClient, lower: string, upper: string): Promise<string> {
  return combine(client, lower, upper, 'keep');
}

/** @param rule for the entries of `upper`, which hide those of `lower` in both cases */
async function combine(
  client: QuorateClient,
  lower: string,
  upper: string,
  rule: 'keep' | 'leaveOut',
): Promise<string> {
  const folders = new TreeFolders((name) => readBlob(client, name));
  const made = new Map<string, { readonly digest: Digest; readonly bytes: Uint8Array<ArrayBuffer> }>();
  const visit = async (lowerName: BlobName, upperName: BlobName): Promise<Digest> => {
    const [below, above] = await Promise.all([folders.get(lowerName), folders.get(upperName)]);
    const { files, symlinks, directories } = without(below, above);
    const lowerFolders = new Map(below.directories.map(({ name, digest }) => [name, digest]));
    const shared = await Array.fromAsync(above.directories, async ({ name, digest }) => {
      const other = lowerFolders.get(name);
      if (other === undefined || other.hash === digest.hash) return rule === 'keep' ? [{ name, digest }] : [];
      const both = await visit(other, digest);
      return rule === 'keep' || both.size > 0 ? [{ name, digest: both }] : [];
    });
    const bytes = encodeDirectory({
      files: rule === 'keep' ? [...files, ...above.files] : files,
      symlinks: rule === 'keep' ? [...symlinks, ...above.symlinks] : symlinks,
      directories: [...directories, ...shared.flat()],
    });
    const digest = { function: 'sha256', hash: hash('sha256', bytes), size: bytes.length } as const;
    made.set(digest.hash, { digest, bytes });
    return digest;
  };
  const root = await visit(parseName(lower), parseName(upper));
  await sendMissing(client, { files: new Map(), directories: made });
  return formatName(root);
}

function without({ files, symlinks, directories }: Directory, other: Directory): Directory {
  const taken = new Set([...other.files, ...other.symlinks, ...other.directories].map(({ name }) => name));
  const isFree = ({ name }: { readonly name: string }): boolean => !taken.has(name);
  return { files: files.filter(isFree), symlinks: symlinks.filter(isFree), directories: directories.filter(isFree) };
}
