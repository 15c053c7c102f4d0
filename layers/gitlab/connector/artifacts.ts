import { randomUUID } from 'node:crypto';
import { Readable } from 'node:stream';
import { createGzip } from 'node:zlib';
import { Rejection } from '../../../src/base/errors.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { type Digest, parseName } from '../../../src/content/cas/digest.ts';
import { type TreeEntry, TreeFolders, walkTree } from '../../../src/content/cas/tree.ts';
import { ATTRIBUTES_SUFFIX, type FileAttributes, parseAttributes } from '../../../src/content/file-attributes.ts';
import { pathPattern } from '../../../src/jobs/path-pattern.ts';
import type { BlobStore } from '../../../node/blobs/index.ts';
import { readDirectory } from '../../../node/blobs/trees/index.ts';
import { writeZip, type ZipEntry } from '../archives/zip.ts';
import type { PlannedArtifact } from './translation/job-spec.ts';

/** The description of one artifact to upload, in the form of this version or of version 0.2. */
export type ArtifactPlan = PlannedArtifact | (Omit<PlannedArtifact, 'folder'> & EarlierSelection);

type Blobs = Pick<BlobStore, 'open'>;
type ArtifactEntry = TreeEntry & { readonly attributes?: FileAttributes | undefined };

/**
 * The patterns by which the leader selects an artifact's files for a job that version 0.2 submitted, and that still
 * runs after an upgrade. They are relative to the project's folder. The empty pattern selects that whole folder.
 */
interface EarlierSelection {
  readonly paths: readonly string[];
  readonly exclude: readonly string[];
  readonly untracked: boolean;
}

/**
 * The fixed time of entries in an archive. Equal files must produce equal archives, because GitLab recognises a
 * repeated upload by its hash.
 */
const ZIP_TIME = { mtime: new Date(Date.UTC(1980, 0, 1)), forceDosTimestamp: true };

/** Returns the entries of a job's outputs that belong to an artifact, with paths relative to the project's folder. */
export async function selectEntries(
  blobs: Blobs,
  rootDigest: string,
  plan: ArtifactPlan,
): Promise<readonly ArtifactEntry[]> {
  const select = 'folder' in plan ? folderSelector(`${plan.folder}/`) : earlierSelector(plan);
  const hasFolders = 'folder' in plan && plan.format === 'zip';
  const found = new Map<string, TreeEntry>();
  let list: Digest | undefined;
  let bytes = 0;
  for await (const entry of walkTree(parseName(rootDigest), new TreeFolders((name) => readDirectory(blobs, name)))) {
    if (hasFolders && entry.kind === 'file' && entry.path === plan.folder + ATTRIBUTES_SUFFIX) list = entry.digest;
    const path = select(entry.path);
    if (path === null || found.has(path) || (entry.kind === 'directory' && !hasFolders)) continue;
    if (entry.kind === 'symlink' && plan.format !== 'zip') {
      throw new Rejection('invalidRequest', `the report ${path} is a symbolic link`);
    }
    bytes += entry.kind === 'file' ? entry.digest.size : 0;
    if (bytes > LIMITS.gitlabArtifactBytes) {
      throw new Rejection('tooLarge', `more than ${LIMITS.gitlabArtifactBytes} bytes (gitlabArtifactBytes)`);
    }
    found.set(path, { ...entry, path });
  }
  if (plan.format === 'raw' && found.size > 1) {
    throw new Rejection('invalidRequest', `a report of the type ${plan.type} must be one file, not ${found.size}`);
  }
  const attributes = list && (await parseAttributes(await openList(blobs, list), found));
  return Array.from(found.values(), (entry) => ({ ...entry, attributes: attributes?.get(entry.path) }));
}

async function openList(blobs: Blobs, list: Digest): Promise<AsyncIterable<Uint8Array>> {
  if (list.size <= LIMITS.gitlabAttributesBytes) return (await blobs.open(list)).stream;
  throw new Rejection(
    'tooLarge',
    `their list has more than ${LIMITS.gitlabAttributesBytes} bytes (gitlabAttributesBytes)`,
  );
}

function folderSelector(prefix: string): (path: string) => string | null {
  return (path) => (path.startsWith(prefix) ? path.slice(prefix.length) : null);
}

/** Returns the content type and the body of the request that uploads an artifact. The body is made while it is sent. */
export function buildUpload(blobs: Blobs, plan: ArtifactPlan, entries: readonly ArtifactEntry[]) {
  const boundary = randomUUID();
  const isZip = plan.format === 'zip';
  const filename = `${plan.name.replaceAll(/[^\w.-]/g, '_') || 'artifacts'}.${extensionOf(plan.format)}`;
  const content = isZip ? writeZip(toZipEntries(blobs, entries), ZIP_TIME) : concatFiles(blobs, entries, plan.format);
  return {
    contentType: `multipart/form-data; boundary=${boundary}`,
    body: formPart(boundary, filename, content),
  };
}

function extensionOf(format: string): string {
  if (format === 'zip') return 'zip';
  return format === 'gzip' ? 'gz' : 'raw';
}

async function* formPart(boundary: string, filename: string, content: AsyncIterable<Uint8Array>) {
  const head = `content-disposition: form-data; name="file"; filename="${filename}"`;
  yield Buffer.from(`--${boundary}\r\n${head}\r\ncontent-type: application/octet-stream\r\n\r\n`);
  yield* content;
  yield Buffer.from(`\r\n--${boundary}--\r\n`);
}

function* toZipEntries(blobs: Blobs, entries: readonly ArtifactEntry[]): Generator<ZipEntry, void> {
  for (const entry of entries) {
    const { path, attributes } = entry;
    if (entry.kind === 'symlink') {
      yield { kind: 'symlink', path, size: Buffer.byteLength(entry.target), target: async () => entry.target };
    } else if (entry.kind === 'directory') {
      yield { kind: 'directory', path, size: 0, ...attributes };
    } else {
      const permissions = entry.mode ?? (entry.executable ? 0o755 : 0o644);
      yield {
        kind: 'file',
        path,
        size: entry.digest.size,
        ...attributes,
        permissions,
        open: () => readFile(blobs, entry.digest),
      };
    }
  }
}

/** Yields several reports as one. Each can be compressed alone, because a gzip file may consist of several members. */
async function* concatFiles(
  blobs: Blobs,
  entries: readonly TreeEntry[],
  format: string,
): AsyncGenerator<Uint8Array, void> {
  for (const entry of entries) {
    if (entry.kind !== 'file') continue;
    const stream = await readFile(blobs, entry.digest);
    yield* (format === 'gzip' ? stream.compose(createGzip()) : stream) as AsyncIterable<Uint8Array>;
  }
}

async function readFile(blobs: Blobs, digest: Digest): Promise<Readable> {
  return Readable.from((await blobs.open(digest)).stream, { objectMode: false });
}

/** Returns a function that maps a path in the job's outputs to its path in the artifact, or to null if it has none. */
function earlierSelector({ paths, exclude, untracked }: EarlierSelection): (path: string) => string | null {
  const isWanted = paths.includes('') ? () => true : pathMatcher(paths);
  const isExcluded = pathMatcher(exclude);
  return (whole) => {
    const [, folder, path = ''] = /^(build|untracked)\/(.*)$/s.exec(whole) ?? [];
    const belongs = folder === 'build' ? isWanted(path) : folder === 'untracked' && untracked;
    return belongs && !isExcluded(path) ? path : null;
  };
}

/** Returns a test for whether a path, or any folder above it, matches one of the patterns. */
function pathMatcher(patterns: readonly string[]): (path: string) => boolean {
  const all = patterns.flatMap((pattern) => pathPattern(pattern) ?? []);
  return (path) => {
    for (let end = path.length; end > 0; end = path.lastIndexOf('/', end - 1)) {
      const part = path.slice(0, end);
      if (all.some((matches) => matches(part))) return true;
    }
    return false;
  };
}
