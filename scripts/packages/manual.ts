import { globSync, statSync } from 'node:fs';
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';

const ROOT = join(import.meta.dirname, '../..');

/** The manual and the files that its instructions use. package.json lists the same for npm. */
export const MANUAL_SOURCES: readonly string[] = ['docs', 'deploy', 'examples', 'CHANGELOG.md', 'CONTRIBUTING.md'];

/** Writes the contents of `docs/` into a folder, and the other sources beside them. */
export async function writeManual(folder: string): Promise<void> {
  const patterns = MANUAL_SOURCES.flatMap((source) => [source, `${source}/**`, `${source}/**/.git*`]);
  for (const source of globSync(patterns, { cwd: ROOT, exclude: ['**/node_modules'] })) {
    const stats = statSync(join(ROOT, source));
    if (!stats.isFile()) continue;
    const content = await readFile(join(ROOT, source));
    const file = join(folder, installedPath(source));
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, source.endsWith('.md') ? adjustLinks(source, content.toString()) : content);
    await chmod(file, (stats.mode & 0o100) === 0 ? 0o644 : 0o755);
  }
}

function installedPath(source: string): string {
  return source.replace(/^docs\//, '');
}

/** Points the links of a page at the installed files. A link to a file that is not installed becomes plain text. */
function adjustLinks(page: string, text: string): string {
  return text.replaceAll(
    /\[([^\]\n]+)\]\(([\w./-]+)(#[\w-]+)?\)/g,
    (_link, label: string, path: string, anchor: string | undefined) => {
      const target = join(dirname(page), path);
      if (!MANUAL_SOURCES.includes(target.split('/')[0] ?? '')) return label;
      return `[${label}](${relative(dirname(installedPath(page)), installedPath(target))}${anchor ?? ''})`;
    },
  );
}
