import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { Rejection } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { blobName, type Digest, type DigestFunction } from './digest.ts';

/**
 * One folder of a tree, encoded as the message `Directory` of Bazel's Remote Execution API 2.0. Its bytes are a blob,
 * and the digest of the root folder names the tree. Names in a folder are unique and sorted by their UTF-8 bytes, and
 * default values are omitted, so that equal folders have equal bytes.
 */
export interface Directory {
  readonly files: readonly FileNode[];
  readonly directories: readonly DirectoryNode[];
  readonly symlinks: readonly SymlinkNode[];
}

export interface FileNode {
  readonly name: string;
  readonly digest: Digest;
  readonly executable: boolean;
  /** The permission bits if they differ from 0644 and 0755; otherwise null, and `executable` is enough. */
  readonly mode: number | null;
}

export interface DirectoryNode {
  readonly name: string;
  readonly digest: Digest;
}

export interface SymlinkNode {
  readonly name: string;
  /** The target as written. It is never resolved. */
  readonly target: string;
}

export const EMPTY_DIRECTORY: Directory = { files: [], directories: [], symlinks: [] };

const utf8 = new TextEncoder();

/** Field numbers of build.bazel.remote.execution.v2. */
const DIRECTORY = { files: 1, directories: 2, symlinks: 3, nodeProperties: 5 } as const;
const FILE = { name: 1, digest: 2, executable: 4, nodeProperties: 6 } as const;
const NODE = { name: 1, digest: 2 } as const;
const SYMLINK = { name: 1, target: 2, nodeProperties: 4 } as const;
const DIGEST = { hash: 1, size: 2 } as const;
const PROPERTIES = { unixMode: 3 } as const;
const UINT32_VALUE = { value: 1 } as const;

/**
 * Encodes a folder in its canonical form. The entries may be in any order, but their names must be unique and pass
 * `checkName`.
 */
export function encodeDirectory({ files, directories, symlinks }: Directory): Uint8Array<ArrayBuffer> {
  const writer = new BinaryWriter();
  for (const file of inOrder(files)) {
    writer.tag(DIRECTORY.files, WireType.LengthDelimited).fork();
    writer.tag(FILE.name, WireType.LengthDelimited).string(file.name);
    writeDigest(writer, FILE.digest, file.digest);
    if (file.executable) writer.tag(FILE.executable, WireType.Varint).bool(true);
    if (file.mode !== null) writeMode(writer, file.mode);
    writer.join();
  }
  for (const directory of inOrder(directories)) {
    writer.tag(DIRECTORY.directories, WireType.LengthDelimited).fork();
    writer.tag(NODE.name, WireType.LengthDelimited).string(directory.name);
    writeDigest(writer, NODE.digest, directory.digest);
    writer.join();
  }
  for (const symlink of inOrder(symlinks)) {
    writer.tag(DIRECTORY.symlinks, WireType.LengthDelimited).fork();
    writer.tag(SYMLINK.name, WireType.LengthDelimited).string(symlink.name);
    writer.tag(SYMLINK.target, WireType.LengthDelimited).string(symlink.target);
    writer.join();
  }
  return writer.finish();
}

/**
 * @param digestFunction the function of the tree, which the message does not contain
 * @throws Rejection `invalidTree` if the bytes are not such a message, or contain an invalid name or digest
 */
export function decodeDirectory(bytes: Uint8Array, digestFunction: DigestFunction): Directory {
  const files: FileNode[] = [];
  const directories: DirectoryNode[] = [];
  const symlinks: SymlinkNode[] = [];
  const reader = new BinaryReader(bytes);
  const readField = (field: number): boolean => {
    if (field === DIRECTORY.files) files.push(readFile(reader, digestFunction));
    else if (field === DIRECTORY.directories) directories.push(readDirectoryNode(reader, digestFunction));
    else if (field === DIRECTORY.symlinks) symlinks.push(readSymlink(reader));
    else return false;
    return true;
  };
  try {
    readFields(reader, readField, reader.len);
  } catch (error) {
    throw error instanceof Rejection
      ? error
      : invalidTreeError('a folder of the tree is not a valid Directory message');
  }
  for (const nodes of [files, directories, symlinks]) expectOrder(nodes);
  // `expectOrder` has ruled out duplicates within each kind of entry, so a folder with only files needs no more checks.
  if (directories.length + symlinks.length > 0) expectUnique([...files, ...directories, ...symlinks]);
  return { files, directories, symlinks };
}

/** @throws Rejection `invalidTree` if the name is not valid for an entry of a folder */
export function checkName(name: string): void {
  const isPart = name !== '' && name !== '.' && name !== '..' && !/[/\0]/.test(name);
  const isShort = name.length <= LIMITS.treeNameBytes / 3 || utf8.encode(name).length <= LIMITS.treeNameBytes;
  if (isPart && isShort && name.isWellFormed()) return;
  throw invalidTreeError(`${JSON.stringify(name.slice(0, 80))} is not a valid file name`);
}

/** @throws Rejection `invalidTree` if no symbolic link can have this target */
export function checkTarget(link: string, target: string): void {
  const isText = target !== '' && !target.includes('\0') && target.isWellFormed();
  if (isText && utf8.encode(target).length <= LIMITS.treeTargetBytes) return;
  throw invalidTreeError(`the symbolic link ${link} has an invalid target`);
}

/** Compares by code points, which is also the order of the UTF-8 bytes. */
export function compareNames(one: string, other: string): number {
  const length = Math.min(one.length, other.length);
  for (let at = 0; at < length; at += 1) {
    const a = one.charCodeAt(at);
    const b = other.charCodeAt(at);
    if (a !== b) return rankOfUnit(a) - rankOfUnit(b);
  }
  return one.length - other.length;
}

/** Surrogates are ranked above all other code units, because they encode the highest code points. */
function rankOfUnit(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

function inOrder<Node extends { readonly name: string }>(nodes: readonly Node[]): readonly Node[] {
  return nodes.toSorted((a, b) => compareNames(a.name, b.name));
}

function writeDigest(writer: BinaryWriter, field: number, { hash, size }: Digest): void {
  writer.tag(field, WireType.LengthDelimited).fork();
  writer.tag(DIGEST.hash, WireType.LengthDelimited).string(hash);
  if (size !== 0) writer.tag(DIGEST.size, WireType.Varint).int64(size);
  writer.join();
}

function writeMode(writer: BinaryWriter, mode: number): void {
  writer.tag(FILE.nodeProperties, WireType.LengthDelimited).fork();
  writer.tag(PROPERTIES.unixMode, WireType.LengthDelimited).fork();
  if (mode !== 0) writer.tag(UINT32_VALUE.value, WireType.Varint).uint32(mode);
  writer.join().join();
}

function readFile(reader: BinaryReader, digestFunction: DigestFunction): FileNode {
  let name = '';
  let digest: Digest | null = null;
  let executable = false;
  let mode: number | null = null;
  readFields(reader, (field) => {
    if (field === FILE.name) name = reader.string(true);
    else if (field === FILE.digest) digest = readDigest(reader, digestFunction);
    else if (field === FILE.executable) executable = reader.bool();
    else if (field === FILE.nodeProperties) mode = readMode(reader);
    else return false;
    return true;
  });
  checkName(name);
  return { name, digest: expectDigest(digest, name), executable, mode };
}

function readDirectoryNode(reader: BinaryReader, digestFunction: DigestFunction): DirectoryNode {
  let name = '';
  let digest: Digest | null = null;
  readFields(reader, (field) => {
    if (field === NODE.name) name = reader.string(true);
    else if (field === NODE.digest) digest = readDigest(reader, digestFunction);
    else return false;
    return true;
  });
  checkName(name);
  return { name, digest: expectDigest(digest, name) };
}

function readSymlink(reader: BinaryReader): SymlinkNode {
  let name = '';
  let target = '';
  readFields(reader, (field) => {
    if (field === SYMLINK.name) name = reader.string(true);
    else if (field === SYMLINK.target) target = reader.string(true);
    else return false;
    return true;
  });
  checkName(name);
  checkTarget(name, target);
  return { name, target };
}

function readDigest(reader: BinaryReader, digestFunction: DigestFunction): Digest {
  let hash = '';
  let size = 0;
  readFields(reader, (field) => {
    if (field === DIGEST.hash) hash = reader.string(true);
    else if (field === DIGEST.size) size = Number(reader.int64());
    else return false;
    return true;
  });
  if (!Number.isSafeInteger(size) || size < 0) throw invalidTreeError(`a blob cannot have ${size} bytes`);
  try {
    return { function: digestFunction, hash: blobName(digestFunction, hash).hash, size };
  } catch (error) {
    throw error instanceof Rejection ? invalidTreeError(error.message) : error;
  }
}

function readMode(reader: BinaryReader): number | null {
  let mode: number | null = null;
  readFields(reader, (field) => {
    if (field !== PROPERTIES.unixMode) return false;
    mode = 0;
    readFields(reader, (inner) => {
      if (inner === UINT32_VALUE.value) mode = reader.uint32() & 0o777;
      return inner === UINT32_VALUE.value;
    });
    return true;
  });
  return mode;
}

/**
 * Reads the fields of one message. All messages share one reader, because creating a reader costs more than reading an
 * entry.
 * @param readField reads one field, or returns false for an unknown field, which is then skipped
 * @param length the length of the message; by default, it is read from the bytes before the message
 */
function readFields(reader: BinaryReader, readField: (field: number) => boolean, length = reader.uint32()): void {
  const end = reader.pos + length;
  while (reader.pos < end && end <= reader.len) {
    const [field, type] = reader.tag();
    if (!readField(field)) reader.skip(type, field);
  }
  if (reader.pos !== end || end > reader.len) throw new RangeError('a field exceeds its message');
}

function expectDigest(digest: Digest | null, name: string): Digest {
  if (digest === null) throw invalidTreeError(`${name} has no digest`);
  return digest;
}

function expectOrder(nodes: readonly { readonly name: string }[]): void {
  for (let at = 1; at < nodes.length; at += 1) {
    const before = nodes[at - 1];
    const node = nodes[at];
    if (before === undefined || node === undefined || compareNames(before.name, node.name) < 0) continue;
    throw invalidTreeError(`the entries of a folder are not sorted: ${before.name}, ${node.name}`);
  }
}

function expectUnique(nodes: readonly { readonly name: string }[]): void {
  const names = new Set<string>();
  for (const { name } of nodes) {
    if (names.has(name)) throw invalidTreeError(`a folder has two entries named ${name}`);
    names.add(name);
  }
}

export function invalidTreeError(message: string): Rejection {
  return new Rejection('invalidTree', message);
}
