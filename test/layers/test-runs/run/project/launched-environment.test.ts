import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, realpathSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { detectFramework } from '../../../../../layers/test-runs/run/detect-framework.ts';
import { findLaunchers } from '../../../../../layers/test-runs/run/frameworks/commands/find-launchers.ts';
import { noticesBeforeRun } from '../../../../../layers/test-runs/run/project/differences.ts';
import { findProjectFiles } from '../../../../../layers/test-runs/run/project/project-files.ts';
import type { WorkerSettings } from '../../../../../layers/test-runs/run/settings/settings.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const { signal } = new AbortController();
const PREPARED = { prepare: { script: 'poetry install', lockFiles: [], cache: 'use' } } as const;

/** Each launcher has its environment in the home folder, and answers as the real one does. */
const MACHINE = {
  'bin/poetry': '#!/bin/sh\n[ "$*" = "env info --path" ] && echo "$HOME/shop env"',
  'bin/pipenv': '#!/bin/sh\n[ "$*" = --venv ] && echo "$HOME/shop env"',
  'bin/pdm': `#!/bin/sh\n[ "$*" = "venv activate" ] && echo "source '$HOME/shop env/bin/activate'"`,
  'bin/hatch': `#!/bin/sh
case $* in *'env find default' | *'env find test') echo "$HOME/shop env" ;; *'env find matrix') printf '%s\\n' /a "$HOME/shop env" ;; esac`,
  'shop env/pyvenv.cfg': '',
  'shop/sub/poetry.lock': '',
};

async function openRun(command: readonly string[], site: 'local' | 'cluster', workers: WorkerSettings = {}, more = {}) {
  const home = realpathSync((await projectFolder({ ...MACHINE, ...more })).path);
  for (const name of ['poetry', 'pipenv', 'pdm', 'hatch']) chmodSync(join(home, 'bin', name), 0o755);
  const folder = join(home, 'shop');
  const env = { PATH: `${home}/bin:/usr/bin:/bin`, HOME: home };
  const framework = await detectFramework({ command, folder, env, name: null, list: null, split: null });
  const request = { root: folder, folder, command, env, site, framework, workers, signal };
  const files = await findProjectFiles(request);
  const inWork = (work: string, script: string): string =>
    execFileSync('/bin/sh', ['-c', script], { env: { ...env, _work: work, HOME: `${work}/home` }, encoding: 'utf8' });
  const environmentIn = (work: string): string => inWork(work, `${files.exports}\nprintf %s "$VIRTUAL_ENV"`);
  return { home, files, notices: noticesBeforeRun(request, files), inWork, environmentIn };
}

describe('the environment of a launcher', () => {
  it.each([
    [['poetry', 'run', 'pytest']],
    [['pipenv', 'run', 'python', '-m', 'unittest']],
    [['pdm', 'test']],
    [['sh', '-c', 'cd sub && poetry run pytest']],
  ])('of %j is copied to the workers of a cluster', async (command) => {
    const { home, files, environmentIn } = await openRun(command, 'cluster');
    expect(files.outside).toEqual([{ source: join(home, 'shop env'), path: 'outside/0' }]);
    expect(environmentIn('/work')).toBe('/work/outside/0');
  });

  it.each(['hatch run pytest', 'hatch run test:cov', 'hatch -e test run pytest'])(
    'provides the programs that the new environment of `%s` lacks',
    async (command) => {
      const { files, inWork, environmentIn } = await openRun(command.split(' '), 'cluster');
      expect(inWork('/work', `${files.exports}\necho "$PATH"`)).toMatch(/^\/work\/outside\/0\/bin:/);
      expect(environmentIn('/work')).toBe('');
    },
  );

  it.each(['hatch run +py=3 matrix:pytest', 'hatch --env=other run pytest'])(
    'is not copied for `%s`',
    async (command) => {
      expect((await openRun(command.split(' '), 'cluster')).files.outside).toEqual([]);
    },
  );

  it('is used in its place by local workers', async () => {
    const { home, environmentIn } = await openRun(['poetry', 'run', 'pytest'], 'local');
    expect(environmentIn('/work')).toBe(join(home, 'shop env'));
  });

  it.each<WorkerSettings>([{ image: 'python' }, { setup: 'poetry install' }, PREPARED])(
    'is not copied with %j',
    async (workers) => {
      const { files, environmentIn } = await openRun(['poetry', 'run', 'pytest'], 'cluster', workers);
      expect(files.outside).toEqual([]);
      expect(environmentIn('/work')).toBe('');
    },
  );

  it('is found in another work folder after --prepare has installed it', async () => {
    const { home, files, inWork, environmentIn } = await openRun(['poetry', 'run', 'pytest'], 'cluster', PREPARED);
    mkdirSync(join(home, 'preparer'));
    inWork(join(home, 'preparer'), files.afterPreparing);
    renameSync(join(home, 'preparer'), join(home, 'worker'));
    expect(environmentIn(join(home, 'worker'))).toBe(join(home, 'worker/home/shop env'));
  });

  it('is not imposed on the launcher of another project', async () => {
    const more = { 'shop/other/poetry.lock': '' };
    expect((await openRun(['make', 'test'], 'cluster', {}, more)).environmentIn('/work')).toBe('');
  });

  it('is named as that of the machine if it belongs to conda', async () => {
    const { notices } = await openRun(['conda', 'run', '-n', 'shop', 'pytest'], 'cluster');
    expect(notices).toEqual([expect.stringContaining("conda uses the environments of each worker's machine")]);
  });
});

it.each([
  ['python3 -m poetry -C api run pytest', ["'python3' '-m' 'poetry' '-C' 'api' env info --path"]],
  ['python manage.py test poetry', []],
  ['ssh host poetry run pytest', []],
])('asks the launcher of `%s` with %j', (command, questions) => {
  expect(findLaunchers(command.split(' '), '/shop').map(({ question }) => question)).toEqual(questions);
});
