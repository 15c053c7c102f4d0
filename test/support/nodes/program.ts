import { execFileSync } from 'node:child_process';
import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
const BUNDLES = join(ROOT, 'node_modules/.cache/quorate-bundles');
const SOURCES = ['console', 'node', 'raft', 'src', 'scripts', 'package-lock.json'];
/** Longer than any run of the tests, which may still use the bundle of older sources. */
const UNUSED_MS = 60 * 60_000;

/**
 * The command that tests start: a bundle of the current sources, which needs less than half of their processor time to
 * start. The first test after a change of the sources builds it.
 */
export const QUORATE: string = join(findBundle(), 'scripts/quorate');

function findBundle(): string {
  const folder = join(BUNDLES, hashOfSources());
  if (!existsSync(folder)) buildBundle(folder);
  const now = new Date();
  utimesSync(folder, now, now);
  return folder;
}

function hashOfSources(): string {
  const hash = createHash('sha256').update(ROOT);
  for (const source of SOURCES) {
    const path = join(ROOT, source);
    const isFolder = statSync(path).isDirectory();
    const files = isFolder ? readdirSync(path, { recursive: true, encoding: 'utf8' }).toSorted() : [''];
    for (const file of files) {
      const { size, mtimeMs } = statSync(join(path, file));
      hash.update(`${source}/${file} ${size} ${mtimeMs}\n`);
    }
  }
  return hash.digest('hex').slice(0, 16);
}

/** Several tests may do this at once: each builds in a folder of its own, and the first to finish provides the bundle. */
function buildBundle(folder: string): void {
  removeUnused();
  const work = `${folder}.${randomUUID()}.tmp`;
  execFileSync(process.execPath, [join(ROOT, 'scripts/bundle-program.ts'), work], { stdio: 'pipe' });
  try {
    renameSync(work, folder);
  } catch (error) {
    rmSync(work, { recursive: true });
    if (!existsSync(folder)) throw error;
  }
}

function removeUnused(): void {
  mkdirSync(BUNDLES, { recursive: true });
  for (const name of readdirSync(BUNDLES)) {
    const path = join(BUNDLES, name);
    const usedAt = statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
    if (Date.now() - usedAt > UNUSED_MS) rmSync(path, { recursive: true, force: true });
  }
}

if (import.meta.main) console.log(QUORATE);
