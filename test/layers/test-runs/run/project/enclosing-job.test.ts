import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { identifySuite } from '../../../../../layers/test-runs/run/history/identify-suite.ts';
import { inheritedFrom } from '../../../../../layers/test-runs/run/project/enclosing-job.ts';
import { findProjectFiles } from '../../../../../layers/test-runs/run/project/project-files.ts';
import { RunSecrets } from '../../../../../layers/test-runs/run/project/run-secrets.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const spec = { command: ['sh'], secrets: ['WHOLE'], queue: 'ci', image: { name: 'node:26', user: 'node' } };

it('workers get the image and the queue of their job, unless the user chooses', () => {
  expect(inheritedFrom({ spec }, {})).toEqual({ queue: 'ci', image: { ...spec.image, entrypoint: [] } });
  expect(inheritedFrom({ spec }, { isolation: 'sandbox', queue: 'fast' })).toEqual({ queue: 'fast' });
});

it('workers get the variables of their job outside of their specs, and its secrets only on request', async () => {
  const home = realpathSync((await projectFolder({ 'project/a': '', 'files/KEY': 'in a file of the job' })).path);
  const root = join(home, 'project');
  const env = {
    HOME: home,
    CI: 'true',
    FLAVOUR: 'mint',
    DATA: `${root}/a`,
    OWN: `${home}/files`,
    MY_TOKEN: 'unlisted',
    WHOLE: 'a whole secret',
    ASKED: 'a masked value',
    DSN: 'db://a whole secret',
    KEY: `${home}/files/KEY`,
    QUORATE_MASKED_VARIABLES: 'ASKED KEY:file',
  };
  const jobSecrets = new RunSecrets(env, { spec });
  const request = { root, folder: root, env, command: ['sh'], framework: { name: 'generic' }, jobSecrets };
  const workers = { env: { ASKED: env.ASKED } };
  const files = await findProjectFiles({ ...request, workers, site: 'cluster', signal: new AbortController().signal });
  expect(files.env).toEqual({ CI: 'true' });
  expect(files.unlisted.names).toEqual(['FLAVOUR', 'DATA', 'ASKED']);
  expect(files.unlisted.exports).toContain(`export DATA="$_work"/'project/a'`);
  expect(jobSecrets.mask('a whole secret, a masked value, in a file of the job')).toBe('***, ***, ***');
});

it('the suite of a checkout without a remote is named after the project of the pipeline', async () => {
  const { path } = await projectFolder({ 'web/a': '' });
  const env = { CI_PROJECT_PATH: 'team/shop', CI_PROJECT_DIR: path, CI_COMMIT_REF_NAME: 'fix' };
  expect(await identifySuite(join(path, 'web'), env, {})).toEqual({ suite: 'team/shop/web', branch: 'fix' });
});
