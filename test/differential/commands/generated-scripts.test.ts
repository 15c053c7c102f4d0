import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hash32, mix32 } from '../../../src/base/hash.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { runUnasked } from './run-script.ts';

const SEEDS = Number(process.env['SCRIPT_SEEDS'] ?? 8);
const LOG = '"$SHARED/log"';

/** A test that leaves a trace in the project and outside of it. */
const leaving = (name: string, check = 'true'): string => `const fs = require('node:fs');
require('node:test')('${name}', () => {
  for (const folder of ['.', process.env.SHARED]) fs.appendFileSync(folder + '/trace', '${name}\\n');
  require('node:assert')(${check});
});`;
const FILES = {
  'good/a.js': leaving('a'),
  'good/b.js': leaving('b'),
  'bad/c.js': leaving('c'),
  'bad/d.js': leaving('d', 'false'),
  'many/e.js': leaving('e', `Array.from({ length: 300 }, () => fs.openSync('/dev/null'))`),
  'many/f.js': leaving('f'),
};

function scriptOf(seed: number): string {
  let draws = 0;
  const pick = (...choices: readonly string[]): string =>
    choices[mix32(hash32(`draw ${(draws += 1)}`), seed) % choices.length] ?? '';
  const start = (): string => {
    const command = `node --test ${pick('good', 'good', 'bad', 'many')}/*.js`;
    return pick(
      command,
      command,
      `! ${command}`,
      `(ulimit -n 200; ${command})`,
      `timeout 600 ${command}`,
      `${command} | grep -c 'pass 1$' >>${LOG}`,
    );
  };
  const step = (): string =>
    pick(
      `echo effect ${draws} after $? >>${LOG}`,
      `sort trace >>${LOG}`,
      `sort "$SHARED/trace" >>${LOG}`,
      '! grep -q d trace',
      'rm trace',
      'false',
    );
  const commands = [step, start, step, start, step].map((next) => `{ ${next()}; } ${pick('&&', '||', ';', ';')}`);
  return `${pick('', 'set -e', `trap 'echo left with $? >>${LOG}' EXIT`)}\n${commands.join(' ')} ${step()}`;
}

test.for(Array.from({ length: SEEDS }, (_, seed) => seed))('script %d does what it does alone', async (seed) => {
  const files = { ...FILES, run: scriptOf(seed) };
  const [{ path }, shared] = await Promise.all([projectFolder(files), projectFolder({ log: '' })]);
  const alone = spawnSync('sh', ['run'], { cwd: path, env: { PATH: process.env['PATH'], SHARED: shared.path } });
  const effects = readFileSync(join(shared.path, 'log'), 'utf8').split('\n').slice(0, -1);
  const run = await runUnasked(files, 'sh run', ['--retries', '0']);
  expect({ hasPassed: run.code === 0, effects: run.log }, `${files.run}\n${run.printed}`).toEqual({
    hasPassed: alone.status === 0,
    effects,
  });
});
