import { execFile } from 'node:child_process';
import { copyFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import {
  INSTALLED_PATHS,
  readPackageMetadata,
  SETTINGS_FILES,
  writePackageFiles,
  type PackageMetadata,
} from './linux-files.ts';
import type { PackageContents } from './package-contents.ts';

const run = promisify(execFile);
/** The name that rpm uses for each architecture, by Node's name. */
const ARCHITECTURES: Readonly<Record<string, string>> = { x64: 'x86_64', arm64: 'aarch64' };

/**
 * Builds the package for Fedora, RHEL and openSUSE.
 *
 * @param work an empty folder
 * @returns the path of the package
 */
export async function buildRpm(parts: PackageContents, work: string, destination: string): Promise<string> {
  const about = await readPackageMetadata();
  const architecture = ARCHITECTURES[parts.arch] ?? parts.arch;
  await writePackageFiles(parts, join(work, 'files'));
  await writeFile(join(work, 'quorate.spec'), specification(about));
  const flags = ['--define', `_topdir ${work}`, '--target', `${architecture}-linux`];
  await run('rpmbuild', ['-bb', '--quiet', ...flags, join(work, 'quorate.spec')]);
  const name = `quorate-${about.version}-1.${architecture}.rpm`;
  await copyFile(join(work, 'RPMS', architecture, name), join(destination, name));
  return join(destination, name);
}

/**
 * Returns the text of the spec file. The files are packaged as they are, so nothing is compiled or stripped. rpm itself
 * finds the libraries that Node needs.
 */
function specification({ version, summary, license, afterInstall, beforeRemoval }: PackageMetadata): string {
  return `%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global _buildhost localhost
%global _binary_payload w3.zstdio
%global __requires_exclude ^libc\\.musl

Name: quorate
Version: ${version}
Release: 1
Summary: ${summary}
License: ${license}
AutoProv: no
Requires(post): /bin/sh, /usr/bin/getent, /usr/sbin/useradd
Recommends: bubblewrap, passt, iproute, git-core

%description
${summary}.

%install
cp --archive --link %{_topdir}/files/. %{buildroot}

%post
${escape(afterInstall)}
%preun
${escape(beforeRemoval)}
%files
%defattr(-,root,root)
%dir /etc/quorate
${SETTINGS_FILES.map((file) => `%attr(0640,root,root) %config(noreplace) ${file}`).join('\n')}
${INSTALLED_PATHS.join('\n')}
`;
}

/** Doubles the percent signs of a script, which rpm would otherwise expand as macros. */
function escape(script: string): string {
  return script.replaceAll('%', '%%');
}
