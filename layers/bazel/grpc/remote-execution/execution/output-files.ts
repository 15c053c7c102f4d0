import { Readable } from 'node:stream';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { type BlobName, type Digest, parseName } from '../../../../../src/content/cas/digest.ts';
import { decodeDirectory, type FileNode, type SymlinkNode } from '../../../../../src/content/cas/directory.ts';
import type { AttemptOutputTree } from '../../../../../src/jobs/job.ts';
import { singleChunk } from '../../../../../node/platform/streams/single-chunk.ts';
import { GRPC_LIMITS } from '../../../../../node/server/grpc/index.ts';
import type {
  ActionResultSchema,
  OutputFileSchema,
  OutputSymlinkSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { joinInInputRoot } from '../../translation/action-spec.ts';
import { toDigestMessage } from '../../translation/digests.ts';
import { type CasStore, digestOfBytes } from '../cas/cas-store.ts';

type Entry =
  | ({ readonly kind: 'file' } & FileNode)
  | { readonly kind: 'directory'; readonly digest: BlobName }
  | ({ readonly kind: 'symlink' } & SymlinkNode);

interface OutputFolder {
  readonly path: string;
  readonly digest: BlobName;
}

interface DeclaredOutputs {
  /** The declared paths, relative to the working directory. */
  readonly paths: readonly string[];
  readonly workingDirectory: string;
  /** The project of the action. */
  readonly project: string;
}

/** Field numbers of the message Tree. */
const TREE = { root: 1, children: 2 } as const;

/**
 * Returns the existing outputs of an action in the form of an ActionResult. Symbolic links are listed in both the old
 * and the new field, for clients of any version.
 */
export async function outputFilesOf(
  store: CasStore,
  outputs: AttemptOutputTree | null,
  { paths, workingDirectory, project }: DeclaredOutputs,
): Promise<MessageInitShape<typeof ActionResultSchema>> {
  if (outputs === null) return {};
  const find = finderIn(store, parseName(outputs.rootDigest));
  const outputFiles: MessageInitShape<typeof OutputFileSchema>[] = [];
  const symlinks: MessageInitShape<typeof OutputSymlinkSchema>[] = [];
  const folders: OutputFolder[] = [];
  for (const path of paths) {
    const entry = await find(joinInInputRoot(workingDirectory, path));
    if (entry?.kind === 'file')
      outputFiles.push({ path, digest: toDigestMessage(entry.digest), isExecutable: entry.executable });
    else if (entry?.kind === 'directory') folders.push({ path, digest: entry.digest });
    else if (entry?.kind === 'symlink') symlinks.push({ path, target: entry.target });
  }
  const found = { outputFiles, outputSymlinks: symlinks, outputFileSymlinks: symlinks };
  if (folders.length === 0) return found;
  const outputDirectories = await Readable.from(folders)
    .map(async ({ path, digest }: OutputFolder) => ({ path, ...(await treeBelow(store, digest, project)) }), {
      concurrency: GRPC_LIMITS.batchConcurrency,
    })
    .toArray();
  return { ...found, outputDirectories };
}

/**
 * Returns a function that finds an entry of a tree by a path in the form that `joinInInputRoot` returns. Each folder is
 * read only once, because it may contain thousands of outputs.
 */
function finderIn(store: CasStore, root: BlobName): (path: string) => Promise<Entry | undefined> {
  const folders = new Map<string, ReadonlyMap<string, Entry>>();
  return async (path) => {
    let entry: Entry | undefined = { kind: 'directory', digest: root };
    for (const name of path === '.' ? [] : path.split('/')) {
      if (entry?.kind !== 'directory') return undefined;
      const entries: ReadonlyMap<string, Entry> =
        folders.get(entry.digest.hash) ?? (await entriesOf(store, entry.digest));
      folders.set(entry.digest.hash, entries);
      entry = entries.get(name);
    }
    return entry;
  };
}

async function entriesOf(store: CasStore, folder: BlobName): Promise<ReadonlyMap<string, Entry>> {
  const { files, directories, symlinks } = decodeDirectory(await store.readFolder(folder), folder.function);
  const entries = new Map<string, Entry>();
  for (const node of files) entries.set(node.name, { kind: 'file', ...node });
  for (const node of directories) entries.set(node.name, { kind: 'directory', ...node });
  for (const node of symlinks) entries.set(node.name, { kind: 'symlink', ...node });
  return entries;
}

/** Builds the message Tree of a folder from the stored bytes of each directory, because clients hash them again. */
async function treeBelow(store: CasStore, folder: BlobName, project: string) {
  const writer = new BinaryWriter();
  const seen = new Set([folder.hash]);
  const left: BlobName[] = [folder];
  let rootSize = 0;
  for (let next = left.shift(); next !== undefined; next = left.shift()) {
    const bytes = await store.readFolder(next);
    if (next === folder) rootSize = bytes.length;
    writer.tag(next === folder ? TREE.root : TREE.children, WireType.LengthDelimited).bytes(bytes);
    for (const { digest } of decodeDirectory(bytes, next.function).directories) {
      if (seen.has(digest.hash)) continue;
      seen.add(digest.hash);
      left.push(digest);
    }
  }
  const tree = writer.finish();
  const digest: Digest = await digestOfBytes(tree, folder.function);
  await store.put(digest, singleChunk(tree), project);
  return { treeDigest: toDigestMessage(digest), rootDirectoryDigest: toDigestMessage({ ...folder, size: rootSize }) };
}
