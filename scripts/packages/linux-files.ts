import { constants } from 'node:fs';
import { chmod, copyFile, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { writeManual } from './manual.ts';
import { copyProgram, type PackageContents } from './package-contents.ts';

/** What the packages for Linux distributions have in common: the files that they install, and their scripts. */

const ROOT = join(import.meta.dirname, '../..');
const SOURCES = join(ROOT, 'deploy/packages');
/** The folder in which the program is installed. SELinux lets services start the files there. */
const PROGRAM = '/usr/libexec/quorate';
const MANUAL = '/usr/share/doc/quorate';
const UNITS = ['quorate', 'quorate-worker'].map((name) => `/usr/lib/systemd/system/${name}.service`);

/** The files with settings. They have the mode 0640, and package managers keep the administrator's changes to them. */
export const SETTINGS_FILES: readonly string[] = ['/etc/quorate/environment', '/etc/quorate/worker-environment'];
/** All installed paths other than `SETTINGS_FILES`. A folder includes its contents. */
export const INSTALLED_PATHS: readonly string[] = [PROGRAM, '/usr/bin/quorate', ...UNITS, MANUAL];

/** What a package manager needs to know about the package, besides its files. */
export interface PackageMetadata {
  readonly version: string;
  readonly summary: string;
  readonly license: string;
  /** The shell script that the package manager runs after an installation or upgrade. */
  readonly afterInstall: string;
  /** The shell script that the package manager runs before it removes or replaces this version. */
  readonly beforeRemoval: string;
}

export async function readPackageMetadata(): Promise<PackageMetadata> {
  const manifest = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8')) as Manifest;
  return {
    // A pre-release gets a tilde, because package managers sort such a version before the release.
    version: manifest.version.replace('-', '~'),
    summary: manifest.description.split(':')[0] ?? '',
    license: manifest.license,
    afterInstall: await readFile(join(SOURCES, 'after-install'), 'utf8'),
    beforeRemoval: await readFile(join(SOURCES, 'before-removal'), 'utf8'),
  };
}

interface Manifest {
  readonly version: string;
  readonly description: string;
  readonly license: string;
}

/** Writes the files of the package below `root`, at the paths that they have below `/` once they are installed. */
export async function writePackageFiles(parts: PackageContents, root: string): Promise<void> {
  await copyProgram(parts, join(root, PROGRAM));
  await add(root, `${PROGRAM}/bin/node`, parts.node, 0o755);
  await mkdir(join(root, 'usr/bin'), { recursive: true });
  await symlink('../libexec/quorate/scripts/quorate', join(root, 'usr/bin/quorate'));
  for (const file of UNITS) {
    const unit = await readFile(join(ROOT, 'deploy/systemd', basename(file)), 'utf8');
    await mkdir(dirname(join(root, file)), { recursive: true });
    await writeFile(
      join(root, file),
      unit.replaceAll('/opt/quorate/docs/', `${MANUAL}/`).replaceAll(/\/opt\/quorate(?:\/deploy\/systemd)?/g, PROGRAM),
    );
  }
  for (const dropIn of ['images.conf', 'devices.conf']) {
    await add(root, `${PROGRAM}/${dropIn}`, join(ROOT, 'deploy/systemd', dropIn), 0o644);
  }
  await add(root, `${PROGRAM}/subgroup`, join(ROOT, 'deploy/systemd/subgroup'), 0o755);
  await add(root, `${PROGRAM}/apparmor-profile`, join(SOURCES, 'apparmor-profile'), 0o644);
  for (const file of SETTINGS_FILES) await add(root, file, join(SOURCES, basename(file)), 0o640);
  await add(root, `${MANUAL}/copyright`, join(ROOT, 'LICENSE'), 0o644);
  for (const file of ['prometheus.yml', 'alerts.yml', 'dashboard.json']) {
    await add(root, `${MANUAL}/monitoring/${file}`, join(ROOT, 'deploy/monitoring', file), 0o644);
  }
  await writeManual(join(root, MANUAL));
}

/** Copies the file `from` to `path` below `root`, and sets its mode. */
async function add(root: string, path: string, from: string, mode: number): Promise<void> {
  const file = join(root, path);
  await mkdir(dirname(file), { recursive: true });
  await copyFile(from, file, constants.COPYFILE_FICLONE);
  await chmod(file, mode);
}
