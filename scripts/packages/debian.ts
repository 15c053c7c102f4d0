import { execFile } from 'node:child_process';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readPackageMetadata, SETTINGS_FILES, writePackageFiles, type PackageMetadata } from './linux-files.ts';
import type { PackageContents } from './package-contents.ts';

const run = promisify(execFile);
/** Debian's name for each architecture, by Node's name. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'amd64', arm64: 'arm64' };

/**
 * Builds the package for Debian and Ubuntu.
 *
 * @param work an empty folder
 * @returns the path of the package
 */
export async function buildDebian(parts: PackageContents, work: string, destination: string): Promise<string> {
  const about = await readPackageMetadata();
  const architecture = ARCHITECTURES[parts.arch] ?? parts.arch;
  await writePackageFiles(parts, work);
  const meta = join(work, 'DEBIAN');
  await mkdir(meta);
  await writeFile(join(meta, 'control'), controlFile(about, architecture));
  await writeFile(join(meta, 'conffiles'), `${SETTINGS_FILES.join('\n')}\n`);
  for (const [name, script] of [
    ['postinst', about.afterInstall],
    ['prerm', about.beforeRemoval],
  ] as const) {
    await writeFile(join(meta, name), script);
    await chmod(join(meta, name), 0o755);
  }
  const file = join(destination, `quorate_${about.version}_${architecture}.deb`);
  await run('dpkg-deb', ['--root-owner-group', '-Zzstd', '-z3', '--build', work, file]);
  return file;
}

function controlFile({ version, summary }: PackageMetadata, architecture: string): string {
  return `Package: quorate
Version: ${version}
Architecture: ${architecture}
Maintainer: Quorate <quorate@localhost>
Depends: libc6 (>= 2.28), libstdc++6, libatomic1, passwd
Recommends: bubblewrap, passt, iproute2, dbus, git, ca-certificates
Section: admin
Priority: optional
Description: ${summary}
`;
}
