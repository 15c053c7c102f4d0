import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { needs } from '../support/needs/needs.ts';

const ROOT = join(import.meta.dirname, '../..');
const SHEBANG = /^#!.*\b(ba)?sh\n/;

describe('the shell code', needs('shellcheck'), () => {
  const hasShebang = (path: string) => SHEBANG.test(readFileSync(join(ROOT, path), 'utf8'));
  const tracked = (...command: string[]) =>
    execFileSync('git', command, { cwd: ROOT, encoding: 'utf8' }).trim().split('\n');
  const parts = () => tracked('ls-files', '*.sh').filter((path) => !hasShebang(path));
  const isForBash = (path: string) => readFileSync(join(ROOT, path), 'utf8').startsWith('# shellcheck shell=bash\n');

  it.each([
    ['programs', [], () => tracked('grep', '-lE', '^#!.*sh$').filter(hasShebang)],
    ['parts of scripts', ['--shell=sh'], () => parts().filter((path) => !isForBash(path))],
    ['parts of scripts for bash', [], () => parts().filter(isForBash)],
  ])('of %s passes ShellCheck', (_, flags, files) => {
    const { status, stdout, stderr } = spawnSync('shellcheck', [...flags, ...files()], { cwd: ROOT, encoding: 'utf8' });
    expect(status, stdout + stderr).toBe(0);
  });
});
