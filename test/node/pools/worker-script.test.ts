import { spawnSync } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { workerScript } from '../../../node/pools/worker-script.ts';
import { jobVariables } from '../../../src/pools/job-variables.ts';
import { programFolder, REQUEST } from './program-context.ts';

const program = ['sh', '-c', 'echo $$; cat - /dev/fd/3; printf "<%s>" "$@"', 'quorate'];

function run(input: string, TMPDIR: string) {
  return spawnSync('sh', { input, encoding: 'utf8', env: { PATH: process.env['PATH'], TMPDIR } });
}

it('becomes the worker, passes every word unchanged, and leaves no file', async () => {
  const folder = await programFolder();
  const { stdout, pid } = run(workerScript(REQUEST, { program }), folder);
  const words = `<worker><--name><it's $HOME><--temporary-data><--data><${folder}><--token><@-><--ca></dev/fd/3>`;
  expect(stdout).toBe(`${pid}\n${REQUEST.token}\nPEM\n\n${words}`);
  expect(readdirSync(folder)).toEqual([]);
});

it('starts no worker after a failed setup', async () => {
  const script = workerScript(REQUEST, { program, setup: 'false\ntrue' });
  expect(run(script, await programFolder())).toMatchObject({ status: 1, stdout: '' });
});

it('keeps the token out of a trace that the setup has turned on', async () => {
  const script = workerScript(REQUEST, { program, setup: 'set -x' });
  expect(run(script, await programFolder()).stderr).not.toContain(REQUEST.token);
});

it.each(['sh', 'bash'])('names the variables that the setup has changed in %s, and no inherited one', async (shell) => {
  const setup = `set -u; export NEW='a\nKEPT=b\nline\n$(exit 1)' CHANGED=1 EMPTY=; LOCAL=1; PATH=$PATH`;
  const input = workerScript(REQUEST, { program: ['sh', '-c', 'printf %s "$QUORATE_VARIABLE_SOURCES"'], setup });
  const env = { PATH: process.env['PATH'], TMPDIR: await programFolder(), KEPT: '[a]*\\\n"b\n', CHANGED: '12' };
  const { stdout } = spawnSync(shell, { input, encoding: 'utf8', env });
  expect(stdout.match(/[a-z]\w*/gi)?.toSorted()).toEqual(['CHANGED', 'EMPTY', 'NEW']);
});

it('gives jobs what the setup spells out or lists, but no value that it has fetched', async () => {
  const setup = `export MODE=ci TEXT="a b" DB=$(echo hidden) DB_ROOT=$(echo hidden) LATER=none REPLACED=$(echo hidden)
    read -r LATER <"$TMPDIR/secret"; export LD_LIBRARY_PATH="$TMPDIR/lib" ZONE=$(echo a) QUORATE_JOB_VARIABLES=ZONE`;
  const folder = await programFolder();
  writeFileSync(`${folder}/secret`, 'hidden\n');
  const printEnv = [process.execPath, '-p', 'JSON.stringify(process.env)'];
  const script = workerScript(REQUEST, { program: printEnv, setup, variables: { plain: ['REPLACED'] } });
  const env = JSON.parse(run(script, folder).stdout) as Record<string, string>;
  expect(jobVariables(env, null).passed).toEqual({
    MODE: 'ci',
    TEXT: 'a b',
    LD_LIBRARY_PATH: `${folder}/lib`,
    ZONE: 'a',
  });
});
