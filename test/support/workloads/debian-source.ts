import { execFile } from 'node:child_process';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** Where the machine has its packages from, the sources are, too. */
async function sourcesOfMachine(): Promise<string> {
  const format = 'deb-src $(REPO_URI) $(CODENAME) $(COMPONENT)';
  const targets = ['indextargets', '--format', format, 'Origin: Debian', 'Component: main'];
  const { stdout } = await promisify(execFile)('apt-get', targets);
  const lines = [...new Set(stdout.split('\n'))];
  if (stdout.trim() === '') throw new Error('this machine has no packages of Debian: run `apt-get update` first');
  return lines.join('\n');
}

/**
 * Fetches and unpacks a source package with apt, whose own settings and lists stay as they are.
 * @returns the folder of the sources
 */
export async function fetchDebianSource(name: string, folder: string): Promise<string> {
  const state = join(folder, 'apt');
  await mkdir(join(state, 'lists/partial'), { recursive: true });
  await mkdir(join(state, 'archives/partial'), { recursive: true });
  const settings = [
    `Dir::State "${state}";`,
    'Dir::State::status "/var/lib/dpkg/status";',
    `Dir::Cache "${state}";`,
    `Dir::Etc::sourcelist "${state}/sources.list";`,
    'Dir::Etc::sourceparts "/dev/null";',
    // Who runs it may not become apt's own user, and need not.
    'APT::Sandbox::User "";',
  ];
  await writeFile(join(state, 'apt.conf'), settings.join('\n'));
  await writeFile(join(state, 'sources.list'), await sourcesOfMachine());
  const apt = async (...args: readonly string[]): Promise<void> => {
    await promisify(execFile)('apt-get', ['-q', ...args], {
      cwd: folder,
      env: { ...process.env, APT_CONFIG: join(state, 'apt.conf') },
    });
  };
  await apt('update');
  await apt('source', name);
  const unpacked = (await readdir(folder, { withFileTypes: true })).find(
    (entry) => entry.isDirectory() && entry.name.startsWith(`${name}-`),
  );
  if (unpacked === undefined) throw new Error(`apt-get source ${name} left no folder`);
  return join(folder, unpacked.name);
}
