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

/**
 * A fake `quorate` whose job is listed as running. `exec` starts its command in a new process group. The first `exec`
 * loses its connection if the file `lost` exists.
 */
const QUORATE_WITH_EXEC = `#!/bin/sh
case $1 in
submit) echo id ;;
status) echo '{"state":"running"}' ;;
exec)
  if [ -e lost ]; then rm lost; exit 3; fi
  while [ "$1" != -- ]; do shift; done
  shift
  exec node -e 'process.exitCode = child_process.spawnSync(process.argv[1], process.argv.slice(2), { stdio: "inherit", detached: true }).status ?? 1' -- "$@"
  ;;
esac`;

it.for([
  { cause: 'the script fails', script: 'cd /; exit 3', files: [], code: 11 },
  { cause: 'the script kills its process group', script: 'trap "kill 0" EXIT; exit 3', files: [], code: 11 },
  { cause: 'the connection is lost', script: 'exit 3', files: ['lost'], code: 12 },
])('exits with $code if $cause', async ({ script, files, code }) => {
  const folder = await makeTempFolder('executor');
  onTestFinished(() => folder.remove());
  await writeFile(join(folder.path, 'quorate'), QUORATE_WITH_EXEC, { mode: 0o755 });
  await writeFile(join(folder.path, 'step'), script);
  for (const file of files) await writeFile(join(folder.path, file), '');
  const env = {
    PATH: `${folder.path}:${process.env['PATH']}`,
    CUSTOM_ENV_CI_JOB_ID: '1',
    CUSTOM_ENV_CI_SERVER_URL: 'url',
    BUILD_FAILURE_EXIT_CODE: '11',
    SYSTEM_FAILURE_EXIT_CODE: '12',
  };
  const step = promisify(execFile)(EXECUTOR, ['run', 'step', 'step_script'], { cwd: folder.path, env });
  await expect(step).rejects.toMatchObject({ code });
});
