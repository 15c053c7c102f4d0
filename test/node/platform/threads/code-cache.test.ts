import { chmodSync, chownSync, existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { codeCacheFolder } from '../../../../node/platform/threads/code-cache.ts';
import { needs } from '../../../support/needs/needs.ts';

function createHome(): string {
  const home = mkdtempSync(join(realpathSync(tmpdir()), 'quorate-home-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  return home;
}

const ofReadOnlyProgram = (env: Record<string, string>) => codeCacheFolder('/opt/q/lib/program', env, () => false);

describe('the cache of compiled code', () => {
  it('is beside a program that the user can change', () => {
    expect(codeCacheFolder('/opt/q/lib/program', {}, () => true)).toBe('/opt/q/lib/node_modules/.cache/quorate');
  });

  it('is otherwise in the cache of the user', () => {
    const HOME = createHome();
    expect(ofReadOnlyProgram({ HOME })).toBe(join(HOME, '.cache/quorate-code'));
    expect(ofReadOnlyProgram({ HOME, XDG_CACHE_HOME: join(HOME, 'x') })).toBe(join(HOME, 'x/quorate-code'));
  });

  it('is not used without a home, or in a job', () => {
    expect(ofReadOnlyProgram({})).toBeNull();
    expect(ofReadOnlyProgram({ HOME: '/nonexistent/home', XDG_CACHE_HOME: 'relative' })).toBeNull();
    expect(ofReadOnlyProgram({ HOME: createHome(), QUORATE_JOB_ID: 'a' })).toBeNull();
  });

  it.each(['.', '.cache', '.cache/quorate-code'])('is not used if others can write to %s', (path) => {
    const HOME = createHome();
    mkdirSync(join(HOME, path), { recursive: true });
    chmodSync(join(HOME, path), 0o777);
    expect(ofReadOnlyProgram({ HOME })).toBeNull();
  });

  it('is not used if others can replace a folder above it', () => {
    const HOME = createHome();
    mkdirSync(join(HOME, '.cache'), 0o700);
    chmodSync(HOME, 0o777);
    expect(ofReadOnlyProgram({ HOME })).toBeNull();
  });

  it('is not used in a folder of root in the home of another user', needs('root'), () => {
    const HOME = createHome();
    mkdirSync(join(HOME, '.cache'), 0o700);
    chownSync(HOME, 65_534, 65_534);
    expect(ofReadOnlyProgram({ HOME })).toBeNull();
  });

  it('is named without the links above it, which their owners could change', () => {
    const home = createHome();
    const links = createHome();
    mkdirSync(join(home, '.cache'), 0o700);
    symlinkSync(home, join(links, 'home'));
    expect(ofReadOnlyProgram({ HOME: join(links, 'home') })).toBe(join(home, '.cache/quorate-code'));
  });

  it.runIf(process.platform === 'linux')('follows no link', () => {
    const HOME = createHome();
    mkdirSync(join(HOME, '.cache'), 0o700);
    symlinkSync(createHome(), join(HOME, '.cache/quorate-code'));
    expect(ofReadOnlyProgram({ HOME })).toBeNull();
  });

  it('leaves nothing in the home of another user, as after sudo -E', needs('root'), () => {
    const HOME = createHome();
    chownSync(HOME, 65_534, 65_534);
    expect(ofReadOnlyProgram({ HOME })).toBeNull();
    expect(existsSync(join(HOME, '.cache'))).toBe(false);
  });
});
