import { lstatSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { getAsset, getAssetKeys, getRawAsset } from 'node:sea';

// This is the entry file of the single executable, which contains Node and the bundled program. Node can load neither
// threads nor native code from within an executable, so the first start of a version unpacks the files to a folder.

const BUILD = 'build';
const OWN_ID = process.getuid?.() ?? 0;
const PROGRAM = 'lib/program';
const OWN_FILE = /\/quorate(-\d+)?\/[0-9a-f]{16}\/lib\/program\/[\w-]+\.js$/;

function start(): void {
  const build = getAsset(BUILD, 'utf8');
  // The program starts further processes as `node [flags] FILE …`, and this executable serves as their Node.js. In
  // that case FILE is run as given, because it may belong to an earlier build whose Quorate node is still running.
  const fileIndex = process.argv.findIndex((word) => OWN_FILE.test(word));
  const file = process.argv[fileIndex] ?? join(unpack(build), PROGRAM, 'main.js');
  process.argv.splice(1, Math.max(fileIndex, 1), file);
  createRequire(file)('../import.cjs');
}

/**
 * Unpacks the program, and returns its folder. That is in the user's cache or, if that fails, in the temporary folder.
 */
function unpack(build: string): string {
  const cache = process.env['XDG_CACHE_HOME'] ?? join(process.env['HOME'] ?? tmpdir(), '.cache');
  try {
    return unpackInto(join(cache, 'quorate', build));
  } catch {
    return unpackInto(join(tmpdir(), `quorate-${OWN_ID}`, build));
  }
}

function unpackInto(folder: string): string {
  const parent = dirname(folder);
  mkdirSync(parent, { recursive: true, mode: 0o700 });
  expectOwn(parent);
  if (lstatSync(folder, { throwIfNoEntry: false }) !== undefined) return folder;
  const work = mkdtempSync(join(parent, 'unpacking-'));
  for (const path of getAssetKeys()) {
    const file = join(work, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, new Uint8Array(getRawAsset(path)));
  }
  try {
    renameSync(work, folder);
  } catch (error) {
    // Another process may have unpacked the same build first.
    rmSync(work, { recursive: true, force: true });
    if (lstatSync(folder, { throwIfNoEntry: false }) === undefined) throw error;
  }
  return folder;
}

/** Throws if another user of this machine could put code into the folder. */
function expectOwn(folder: string): void {
  const { uid, mode } = lstatSync(folder);
  if (uid !== OWN_ID || (mode & 0o022) !== 0) throw new Error(`${folder} can be changed by other users`);
}

start();
