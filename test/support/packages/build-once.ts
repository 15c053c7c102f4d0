import { createHash, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
const BUNDLES = join(ROOT, 'node_modules/.cache/quorate-bundles');
const SOURCES = ['console', 'docs', 'layers', 'node', 'raft', 'src', 'scripts', 'package.json', 'package-lock.json'];
/** Longer than any run of the tests, which may still use the bundle of older sources. */
const UNUSED_MS = 60 * 60_000;

/**
 * Returns a folder that all tests share and must not change. The first test after a change of the sources builds it.
 * @param others files besides the sources that the result depends on
 */
export function buildOnce(name: string, build: (folder: string) => void, others: readonly string[] = []): string {
  const folder = join(BUNDLES, `${name}-${hashOf([...SOURCES, ...others])}`);
  if (!existsSync(folder)) buildFolder(folder, build);
  const now = new Date();
  utimesSync(folder, now, now);
  return folder;
}

function hashOf(sources: readonly string[]): string {
  const hash = createHash('sha256').update(ROOT);
  for (const source of sources) {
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
function buildFolder(folder: string, build: (folder: string) => void): void {
  removeUnused();
  const work = `${folder}.${randomUUID()}.tmp`;
  build(work);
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
