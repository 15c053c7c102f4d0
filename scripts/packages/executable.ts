import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmod, readdir, readFile, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { rolldown } from 'rolldown';
import { writeManual } from './manual.ts';
import { copyProgram, type PackageContents } from './package-contents.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../..');

/**
 * Builds the program as one file that contains Node.
 *
 * @param work an empty folder
 * @returns the path of the file
 */
export async function buildExecutable(parts: PackageContents, work: string, destination: string): Promise<string> {
  const program = join(work, 'program');
  await copyProgram(parts, program);
  await writeManual(join(program, 'docs'));
  // The script that is embedded in the executable cannot import modules, so it imports through this file on the disk.
  await writeFile(join(program, 'lib/import.cjs'), 'import(process.argv[1]);\n');
  const main = join(work, 'main.cjs');
  await using bundle = await rolldown({ input: join(ROOT, 'node/executable.ts'), platform: 'node' });
  await bundle.write({ file: main, format: 'cjs' });
  const { version } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8')) as { readonly version: string };
  const output = join(destination, `quorate-${version}-linux-${parts.arch}`);
  await writeFile(
    join(work, 'config.json'),
    JSON.stringify({
      main,
      output,
      executable: parts.node,
      disableExperimentalSEAWarning: true,
      execArgv: ['--max-old-space-size-percentage=50', '--disable-sigusr1', '--disable-warning=ExperimentalWarning'],
      assets: await assetsOf(program, join(work, 'build')),
    }),
  );
  await run(process.execPath, ['--build-sea', join(work, 'config.json')]);
  await chmod(output, 0o755);
  return output;
}

/**
 * Returns the files to embed, by their paths within the program. The further asset `build`, which is written to
 * `buildFile`, holds a hash of them all. That hash names the folder into which the executable unpacks them.
 */
async function assetsOf(program: string, buildFile: string): Promise<Readonly<Record<string, string>>> {
  const hash = createHash('sha256');
  const assets: Record<string, string> = {};
  const entries = await readdir(program, { recursive: true, withFileTypes: true });
  for (const entry of entries.filter((found) => found.isFile())) {
    const path = join(entry.parentPath, entry.name);
    assets[relative(program, path)] = path;
  }
  for (const [name, path] of Object.entries(assets)) hash.update(name).update(await readFile(path));
  await writeFile(buildFile, hash.digest('hex').slice(0, 16));
  return { ...assets, build: buildFile };
}
