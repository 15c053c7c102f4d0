import { spawnSync } from 'node:child_process';
import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { translateJob } from '../../../../../../layers/gitlab/rules/translate-job.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';
import { JOB } from '../../ci-job.ts';

it('the checkout of a job without caches and artifacts is newer than the results of an earlier build', async () => {
  const { path } = await projectFolder({ 'build/source': '', built: '' });
  utimesSync(join(path, 'build/source'), new Date('2000-01-01'), new Date('2000-01-01'));
  utimesSync(join(path, 'built'), new Date('2020-01-01'), new Date('2020-01-01'));
  const steps = [[`test source -nt ${path}/built`]];
  const { spec } = translateJob({ ...JOB, sources: { kind: 'uploaded' }, steps }, {}, 4);
  const env = { PATH: process.env['PATH'], HOME: path };
  const { status, stdout } = spawnSync('sh', ['-s'], { cwd: path, env, input: spec.stdin, encoding: 'utf8' });
  expect(status, stdout).toBe(0);
});
