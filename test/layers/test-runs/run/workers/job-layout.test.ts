import { execFileSync } from 'node:child_process';
import { globSync, linkSync, lstatSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { outdatingBuilds } from '../../../../../layers/test-runs/run/frameworks/rust/earlier-builds.ts';
import { fillFromInputs, scriptInJob } from '../../../../../layers/test-runs/run/workers/job-layout.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';

const SOURCES = ['.hidden', 'a [b]', 'packages/web/index.js', ...Array.from({ length: 250 }, (_, at) => `file${at}`)];
const DEPENDENCIES = ['node_modules/one/index.js', 'packages/web/node_modules/two/index.js'];

test.each([
  ['Cargo', { script: 'cargo build' }, 'account/.rustup'],
  ['Cargo and outdated builds', outdatingBuilds({ script: 'cargo build' }, ['.']), 'account/.rustup'],
  ['rustup', { script: ': rustup default nightly && cargo build' }, 'none'],
])('a script with %s gets the right toolchains in a job', async (_, step, expected) => {
  const temp = await makeTempFolder('job-layout');
  onTestFinished(() => temp.remove());
  const programs = join(temp.path, 'account/.cargo/bin');
  for (const folder of ['account/.cargo/bin', 'account/.rustup/toolchains', 'project'])
    mkdirSync(join(temp.path, folder), { recursive: true });
  writeFileSync(join(programs, 'cargo'), '#!/bin/sh\nprintf %s "${RUSTUP_HOME:-none}"', { mode: 0o755 });

  const input = scriptInJob(step, 0, {}, { cwd: '', exports: '' });
  const env = { PATH: `${programs}:/usr/bin:/bin` };
  const printed = execFileSync('sh', ['-s'], { cwd: temp.path, env, input, encoding: 'utf8' });

  expect(printed.replace(`${temp.path}/`, '')).toBe(expected);
});

test.each(['links', 'copies', 'writable copies'])(
  'a worker with %s gets a writable project and its base',
  async (kind) => {
    const temp = await makeTempFolder('job-layout');
    onTestFinished(() => temp.remove());
    const at = (...names: readonly string[]) => join(temp.path, ...names);
    mkdirSync(at('cache'));
    for (const [number, path] of [...SOURCES, ...DEPENDENCIES].entries()) {
      mkdirSync(dirname(at('project', path)), { recursive: true });
      writeFileSync(at('project', path), path, { mode: kind === 'writable copies' ? 0o644 : 0o444 });
      if (kind === 'links') linkSync(at('project', path), at('cache', String(number)));
    }
    symlinkSync('nothing', at('project/link'));
    const identities = () => DEPENDENCIES.map((path) => lstatSync(at('project', path)).ino);
    const before = { dependencies: identities(), project: lstatSync(at('project')).ino };

    execFileSync('sh', ['-c', fillFromInputs(kind === 'writable copies' ? 'writable' : 'shared')], { cwd: temp.path });

    for (const path of SOURCES) {
      const { mode, nlink } = lstatSync(at('project', path));
      const texts = ['project', 'base'].map((folder) => readFileSync(at(folder, path), 'utf8'));
      expect(mode & 0o777).toBe(0o644);
      expect(nlink).toBe(1);
      expect(texts).toEqual([path, path]);
    }
    expect(lstatSync(at('base/link')).isSymbolicLink()).toBe(true);
    expect(globSync('**/node_modules', { cwd: at('base') })).toEqual([]);
    expect(identities()).toEqual(before.dependencies);
    // A file that was moved does not stay on the machine for the next job.
    expect(lstatSync(at('project')).ino === before.project).toBe(kind !== 'links');
  },
);
