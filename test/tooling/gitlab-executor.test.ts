import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { makeTempFolder } from '../support/temp-folder.ts';

const EXECUTOR = join(import.meta.dirname, '../../deploy/gitlab-runner/quorate-executor');

/**
 * A fake `quorate` whose job starts once `wait` has reported a reason. `wait` runs for as long as the folder exists.
 */
const QUORATE = `#!/bin/sh
case $1 in
submit) echo id ;;
status) if [ -e reported ]; then echo '{"state":"running"}'; else echo '{"state":"queued"}'; fi ;;
wait) echo 'cannot start' >&2; : >reported; while [ -e reported ]; do sleep 1 2>&-; done ;;
exec) echo /job ;;
esac`;

it('passes on why its job does not start, and ends that report when the job runs', async () => {
  const folder = await makeTempFolder('executor');
  onTestFinished(() => folder.remove());
  await writeFile(join(folder.path, 'quorate'), QUORATE, { mode: 0o755 });
  const env = {
    PATH: `${folder.path}:${process.env['PATH']}`,
    CUSTOM_ENV_CI_JOB_ID: '1',
    CUSTOM_ENV_CI_SERVER_URL: 'url',
  };
  const { stdout, stderr } = await promisify(execFile)(EXECUTOR, ['config'], { cwd: folder.path, env });
  expect(stderr).toBe('cannot start\n');
  expect(JSON.parse(stdout)).toMatchObject({ builds_dir: '/job/builds' });
});
