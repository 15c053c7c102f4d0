import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);

/**
 * Writes the archive of an npm package into `destination`, and returns its path.
 *
 * @param source a folder with a package.json, or the name of a published package
 */
export async function npmPack(source: string, destination: string): Promise<string> {
  const flags = ['--loglevel=error', '--pack-destination', destination];
  const { stdout } = await run('npm', ['pack', ...flags, source], { cwd: destination });
  // The name of the archive is the last line, after the output of the package's scripts.
  return join(destination, stdout.trim().split('\n').at(-1) ?? '');
}
