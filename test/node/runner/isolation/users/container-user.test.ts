import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { findUser } from '../../../../../node/runner/isolation/users/container-user.ts';
import { needs } from '../../../../support/needs/needs.ts';

/** The root of a system whose `etc` is empty. */
function emptySystem(): string {
  const root = mkdtempSync(join(tmpdir(), 'quorate-users-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  mkdirSync(join(root, 'etc'));
  return root;
}

describe('the users of an image', () => {
  it('are read where links within the image lead', () => {
    const root = emptySystem();
    writeFileSync(join(root, 'users'), 'app:x:12:13::/srv:/bin/sh\n');
    symlinkSync('/../users', join(root, 'etc/passwd'));
    expect(findUser({ layers: [root] }, 'app')).toEqual({
      name: 'app',
      uid: 12,
      gid: 13,
      additionalGids: [],
      home: '/srv',
    });
  });

  it('are root if only a group is given', () => {
    const root = emptySystem();
    writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0:::\n');
    expect(findUser({ layers: [root] }, ':13')).toMatchObject({ uid: 0, gid: 13, home: '/' });
  });

  it.each<[string, (path: string) => void]>([
    ['a pipe', (path) => void execFileSync('mkfifo', [path])],
    ['a folder', (path) => mkdirSync(path)],
    ['a link to itself', (path) => symlinkSync('passwd', path)],
    ['a file of 5 MB', (path) => writeFileSync(path, ' '.repeat(5e6))],
  ])('cannot be %s', (_what, create) => {
    const root = emptySystem();
    create(join(root, 'etc/passwd'));
    expect(() => findUser({ layers: [root] }, 'app')).toThrow(
      '/etc/passwd of the image must be a file of at most 4 MiB',
    );
  });

  it('are those of the topmost layer that has them', () => {
    const top = emptySystem();
    const middle = emptySystem();
    const lowest = emptySystem();
    const isOpaque = (path: string) => path === `${middle}/etc`;
    const system = { layers: [top, middle, lowest], isOpaque };
    writeFileSync(join(lowest, 'etc/passwd'), 'app:x:1:1::/:\n');
    expect(findUser({ layers: system.layers }, 'app').uid).toBe(1);
    expect(() => findUser(system, 'app')).toThrow('the image has no user "app"');
    writeFileSync(join(middle, 'etc/users'), 'app:x:2:2::/:\n');
    symlinkSync('users', join(middle, 'etc/passwd'));
    expect(findUser(system, 'app').uid).toBe(2);
    symlinkSync('/etc/nothing', join(top, 'etc/users'));
    expect(() => findUser(system, 'app')).toThrow('the image has no user "app"');
  });

  it('are not those of a file that an upper layer has removed', needs('root'), () => {
    const top = emptySystem();
    const lowest = emptySystem();
    writeFileSync(join(lowest, 'etc/passwd'), 'app:x:1:1::/:\n');
    execFileSync('mknod', [join(top, 'etc/passwd'), 'c', '0', '0']);
    expect(() => findUser({ layers: [top, lowest] }, 'app')).toThrow('the image has no user "app"');
  });
});
