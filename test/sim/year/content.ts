import { hash } from 'node:crypto';
import { type Digest, formatName } from '../../../src/content/cas/digest.ts';
import { encodeDirectory } from '../../../src/content/cas/directory.ts';

/** What content is to its team. The product does not know this, and the rules of the simulation do. */
export type Purpose =
  | 'sources'
  | 'artifacts'
  | 'short-lived artifacts'
  | 'logs'
  | 'caches'
  | 'build cache'
  | 'test results'
  | 'images';

export interface SimBlob {
  readonly digest: Digest;
  /** Only folders have bytes, because the product reads those. */
  readonly folder: Uint8Array | null;
  readonly purpose: Purpose;
}

/** A file, or a folder with all below it. */
export interface Content {
  readonly root: SimBlob;
  /** For example `sha256:…`. */
  readonly name: string;
  /** The root is the last one. */
  readonly blobs: readonly SimBlob[];
  readonly bytes: number;
}

/** @param label stands for its bytes */
export function fileOf(purpose: Purpose, label: string, size: number): Content {
  return contentOf({ digest: digestOf(label, size), folder: null, purpose }, []);
}

export function folderOf(purpose: Purpose, entries: readonly Content[]): Content {
  const nodes = entries.map(({ root: { digest, folder } }, at) => ({ name: `entry-${at}`, digest, folder }));
  const folder = encodeDirectory({
    files: nodes.filter((node) => node.folder === null).map((node) => ({ ...node, executable: false, mode: null })),
    directories: nodes.filter((node) => node.folder !== null),
    symlinks: [],
  });
  return contentOf({ digest: digestOf(folder, folder.length), folder, purpose }, entries);
}

function contentOf(root: SimBlob, entries: readonly Content[]): Content {
  const blobs = [...entries.flatMap((entry) => entry.blobs), root];
  return { root, name: formatName(root.digest), blobs, bytes: blobs.reduce((sum, { digest }) => sum + digest.size, 0) };
}

function digestOf(identity: string | Uint8Array, size: number): Digest {
  return { function: 'sha256', hash: hash('sha256', identity), size };
}
