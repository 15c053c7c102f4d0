// Turns folders into trees and reads trees. Clients use this too.
export { DIRECTORY_BYTES_MAX, expectSize, openListed, readDirectory } from './read-directory.ts';
export { readTar, type TarEntry } from './read-tar.ts';
export {
  describeAt,
  scanFolder,
  type ScannedEntry,
  type ScannedFile,
  type ScanOptions,
  stampOf,
} from './scan-folder.ts';
export {
  type FileBuffer,
  type FolderFile,
  type FolderTree,
  hashEntries,
  type KnownDigests,
  READ_ONLY,
  readSmallFile,
  treeOf,
} from './tree-of-folder.ts';
