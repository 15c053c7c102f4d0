import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { type BlobName, type Digest, parseName } from '../../../../../src/content/cas/digest.ts';
import { decodeDirectory, type Directory } from '../../../../../src/content/cas/directory.ts';
import type { Outputs } from '../../../../../src/jobs/job.ts';
import { join } from '../../translation/action-spec.ts';
import { messageOf } from '../../translation/digests.ts';
import type {
  ActionResultSchema,
  OutputDirectorySchema,
  OutputFileSchema,
  OutputSymlinkSchema,
} from '../../protocol/gen/build/bazel/remote/execution/v2/remote_execution_pb.js';
import { singleChunk } from '../../../../platform/streams/single-chunk.ts';
import { digestOfBytes } from '../cas/digest-of-bytes.ts';
import type { CasStore } from '../cas/store.ts';

type Found =
  | { readonly kind: 'file'; readonly message: MessageInitShape<typeof OutputFileSchema> }
  | { readonly kind: 'directory'; readonly message: MessageInitShape<typeof OutputDirectorySchema> }
  | { readonly kind: 'symlink'; readonly message: MessageInitShape<typeof OutputSymlinkSchema> };

/** Field numbers of the message Tree. */
const TREE = { root: 1, children: 2 } as const;

/**
 * The existing outputs of an action in the form of an ActionResult. Symbolic links are listed in both fields, for
 * clients of any version.
 * @param paths relative to the working directory
 */
export async function outputFilesOf(
  store: CasStore,
  outputs: Outputs | null,
  { paths, workingDirectory }: { readonly paths: readonly string[]; readonly workingDirectory: string },
): Promise<MessageInitShape<typeof ActionResultSchema>> {
  if (outputs === null) return {};
  const root = parseName(outputs.rootDigest);
  const all = await Promise.all(paths.map((path) => find(store, root, join(workingDirectory, path), path)));
  const found = all.filter((one) => one !== null);
  const symlinks = found.flatMap((one) => (one.kind === 'symlink' ? [one.message] : []));
  return {
    outputFiles: found.flatMap((one) => (one.kind === 'file' ? [one.message] : [])),
    outputDirectories: found.flatMap((one) => (one.kind === 'directory' ? [one.message] : [])),
    outputSymlinks: symlinks,
    outputFileSymlinks: symlinks,
  };
}

async function find(store: CasStore, root: BlobName, at: string, path: string): Promise<Found | null> {
  const names = at.split('/').filter((name) => name !== '' && name !== '.');
  const last = names.pop();
  let folder: BlobName = root;
  for (const name of names) {
    const next = (await read(store, folder)).directories.find((node) => node.name === name);
    if (next === undefined) return null;
    folder = next.digest;
  }
  // The requested path is the input root itself.
  if (last === undefined) return { kind: 'directory', message: { path, ...(await treeBelow(store, folder)) } };
  const { files, directories, symlinks } = await read(store, folder);
  const file = files.find(({ name }) => name === last);
  if (file !== undefined) {
    return { kind: 'file', message: { path, digest: messageOf(file.digest), isExecutable: file.executable } };
  }
  const directory = directories.find(({ name }) => name === last);
  if (directory !== undefined) {
    return { kind: 'directory', message: { path, ...(await treeBelow(store, directory.digest)) } };
  }
  const symlink = symlinks.find(({ name }) => name === last);
  return symlink === undefined ? null : { kind: 'symlink', message: { path, target: symlink.target } };
}

async function read(store: CasStore, folder: BlobName): Promise<Directory> {
  return decodeDirectory(await store.readFolder(folder), folder.function);
}

/** Builds the message Tree of a folder from the stored bytes of each directory, because clients hash them again. */
async function treeBelow(store: CasStore, folder: BlobName) {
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
  await store.put(digest, singleChunk(tree));
  return { treeDigest: messageOf(digest), rootDirectoryDigest: messageOf({ ...folder, size: rootSize }) };
}
