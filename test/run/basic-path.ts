import { existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { createHash } from 'node:crypto';
import { basename, delimiter, join } from 'node:path';

const MODULES = join(import.meta.dirname, '../../node_modules');

/** What the README requires besides Node, and programs that even a minimal system has. */
const PROGRAMS = `git npm npx
  awk base64 basename bash cat chmod cmp cp cut date dd diff dirname du echo env expr false find fold grep gzip head hostname id
  kill ln ls mkdir mkfifo mktemp mv nice nohup od printenv printf pwd readlink realpath rm rmdir sed seq setsid sh sha256sum
  sleep sort stat stty tail tar tee test timeout touch tr true uname uniq wc xargs yes`.split(/\s+/);

/**
 * The PATH of the core tests: the programs of the project, and a folder with links to `PROGRAMS`. So a test that uses
 * any other program fails on every machine, not only on those that lack it.
 */
export function basicPath(): string {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  const found = PROGRAMS.flatMap(
    (name) => folders.map((folder) => join(folder, name)).find((path) => existsSync(path)) ?? [],
  );
  const links = join(
    MODULES,
    '.cache/basic-path',
    createHash('sha256').update(found.join()).digest('hex').slice(0, 16),
  );
  mkdirSync(links, { recursive: true });
  for (const path of found) {
    try {
      symlinkSync(path, join(links, basename(path)));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    }
  }
  return [join(MODULES, '.bin'), links].join(delimiter);
}
