import { execFileSync } from 'node:child_process';
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll } from 'vitest';
import type { ContainerImage } from '../../../../node/runner/protocol/ports.ts';
import { copyPrograms } from '../../../support/host-system.ts';

/** Part of every Debian system. It opens and uses ports. */
const PERL = '/usr/bin/perl';
const PROGRAMS = [
  PERL,
  '/bin/sh',
  '/bin/cat',
  '/usr/bin/env',
  '/usr/bin/id',
  '/bin/ls',
  '/bin/sleep',
  '/usr/bin/touch',
];

/**
 * Makes a small system of files that this machine has: a few programs with their libraries, and the user `app`. Call it
 * outside of tests.
 * @param owner of its files
 */
export function hostSystem(owner = 0): string {
  const root = mkdtempSync(join(tmpdir(), 'quorate-system-'));
  afterAll(() => rmSync(root, { recursive: true, force: true }));
  for (const folder of ['etc', 'srv', 'tmp']) mkdirSync(join(root, folder));
  copyPrograms(PROGRAMS, root);
  const script = 'print join "\\n", grep { /perl-base$/ } @INC';
  for (const modules of execFileSync(PERL, ['-e', script], { encoding: 'utf8' }).split('\n')) {
    cpSync(modules, join(root, modules), { recursive: true });
  }
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\napp:x:1234:1235::/srv:/bin/sh\n');
  writeFileSync(join(root, 'etc/group'), 'root:x:0:\napp:x:1235:\nmore:x:1300:app\n');
  execFileSync('chown', ['-R', `${owner}:${owner}`, root]);
  chmodSync(root, 0o755);
  return root;
}

export function imageOf(system: string, more: Partial<ContainerImage> = {}): ContainerImage {
  const process = {
    env: ['PATH=/bin', 'FROM=image', 'ONLY=image'],
    entrypoint: [],
    command: [],
    user: '',
    workdir: '',
  };
  return { id: 'test', layers: [system], ...process, ports: [], ...more };
}
