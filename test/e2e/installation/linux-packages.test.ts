import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { needs } from '../../support/needs/needs.ts';
import { tryInstallation } from '../../support/packages/package-installation.ts';
import { run, usePackages } from './built-packages.ts';

const packages = usePackages('all');

describe('the executable', () => {
  it('runs a job without any other file', async () => {
    await packages.expectRunsJob(await packages.find(/-linux-/));
  });
});

it('the deb package names the libraries that Node needs', needs('dpkg'), async () => {
  const { stdout: libraries } = await run('ldd', [process.execPath]);
  // That of the compiler comes with libstdc++6, the others are parts of libc6.
  const names = [...libraries.matchAll(/^\s*(\S+)\.so\.(\d+) =>/gm)].map(([, name, version]) => `${name}${version}`);
  const needed = names.filter((name) => !/^lib(?:m|dl|gcc_s|pthread)\d/.test(name));
  const { stdout: depends } = await run('dpkg-deb', ['--field', await packages.find(/\.deb$/), 'Depends']);
  expect(depends.split(/ \(.*?\)|, |\n/)).toEqual(expect.arrayContaining(needed));
  expect(needed).toContain('libc6');
});

const INSTALLATION = `== install
systemctl daemon-reload
systemctl try-restart quorate.service
systemctl try-restart quorate-worker.service
== job
quorate
== worker
quorate-worker
== upgrade
apparmor_parser --replace --skip-cache /etc/apparmor.d/quorate
systemctl daemon-reload
systemctl try-restart quorate.service
systemctl try-restart quorate-worker.service
1
etc/apparmor.d/quorate
usr/libexec/quorate/devices.conf
usr/libexec/quorate/images.conf
usr/libexec/quorate/subgroup
== removal
systemctl disable --now quorate-worker.service
systemctl kill quorate.service
systemctl disable --now quorate.service
apparmor_parser --remove /etc/apparmor.d/quorate
var/lib/quorate/admin.token
`;

describe.each([
  { kind: 'deb', tool: 'dpkg' },
  { kind: 'rpm', tool: 'rpm' },
] as const)('the $kind package', ({ kind, tool }) => {
  it('runs jobs as its own user, and keeps settings and data', needs(tool, 'mounts'), async () => {
    const folder = await mkdtemp(join(packages.folder(), 'installed-'));
    expect(await tryInstallation(await packages.find(new RegExp(`\\.${kind}$`)), folder)).toBe(INSTALLATION);
  });
});
