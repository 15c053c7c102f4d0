import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { describe, expect, it } from 'vitest';
import { PublicCopy } from '../../../../../node/runner/isolation/sandbox/public-copy.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { tempDataDir } from '../../support.ts';

function setUp() {
  const base = tempDataDir();
  const source = `${base}/etc`;
  const folder = (name: string, mode = 0o755) => {
    mkdirSync(`${source}/${name}`);
    chmodSync(`${source}/${name}`, mode);
  };
  /** Replaces it as the renewal of a certificate does. */
  const file = (name: string, mode = 0o644, text = name) => {
    writeFileSync(`${base}/new`, text);
    chmodSync(`${base}/new`, mode);
    renameSync(`${base}/new`, `${source}/${name}`);
  };
  folder('');
  const target = `${base}/copy${source}`;
  const make = () => PublicCopy.make(`${base}/copy`, [source]);
  const copied = () => readdirSync(target, { recursive: true, encoding: 'utf8' }).toSorted();
  return { source, target, folder, file, make, copied };
}

describe.skipIf(process.platform !== 'linux')('the copy of what every user may read', () => {
  it('has public files, programs and links, and nothing else', async () => {
    const { source, target, folder, file, make, copied } = setUp();
    for (const name of ['a', 'a/b', 'a/b/c', 'a/b/c/d']) folder(name);
    folder('closed', 0o750);
    folder('not-passable', 0o754);
    for (const name of ['hosts', 'a/b/c/d/deep', 'closed/inside', 'not-passable/inside', 'large']) file(name);
    file('script', 0o755);
    file('a/b/c/d/key', 0o600);
    file('of-group', 0o640);
    symlinkSync('closed/inside', `${source}/link`);
    truncateSync(`${source}/large`, LIMITS.sandboxSettingsFileBytes + 1);
    execFileSync('mkfifo', ['-m', '644', `${source}/pipe`]);
    expect((await make()).pathOf(source)).toBe(target);
    expect(copied()).toEqual(['a', 'a/b', 'a/b/c', 'a/b/c/d', 'a/b/c/d/deep', 'hosts', 'link', 'script']);
    expect(readlinkSync(`${target}/link`)).toBe('closed/inside');
    expect(['hosts', 'script'].map((name) => statSync(`${target}/${name}`).mode & 0o100)).toEqual([0, 0o100]);
  });

  it('follows every kind of change, but not for each job', async () => {
    const { source, target, folder, file, make, copied } = setUp();
    for (const name of ['closing', 'becomes-file']) folder(name);
    for (const name of ['edited', 'removed', 'replaced', 'becomes-folder', 'closing/inside']) file(name);
    const copy = await make();
    writeFileSync(`${source}/edited`, 'EDITED');
    file('replaced', 0o600, 'renewed key');
    file('token', 0o600);
    chmodSync(`${source}/closing`, 0o700);
    for (const name of ['removed', 'becomes-file', 'becomes-folder']) rmSync(`${source}/${name}`, { recursive: true });
    folder('becomes-folder');
    for (const name of ['becomes-file', 'becomes-folder/new']) file(name);
    copy.update(0);
    expect(readFileSync(`${target}/replaced`, 'utf8')).toBe('replaced');
    copy.update(Infinity);
    expect(copied()).toEqual(['becomes-file', 'becomes-folder', 'becomes-folder/new', 'edited']);
    expect(readFileSync(`${target}/edited`, 'utf8')).toBe('EDITED');
  });

  it('keeps nothing of the copy of an earlier process', async () => {
    const { file, make, copied } = setUp();
    file('key');
    await make();
    file('key', 0o600);
    await make();
    expect(copied()).toEqual([]);
  });
});
