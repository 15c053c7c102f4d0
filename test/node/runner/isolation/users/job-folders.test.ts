import { spawnSync } from 'node:child_process';
import { chmodSync, linkSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { giveInputs } from '../../../../../node/runner/isolation/users/job-folders.ts';
import { needs } from '../../../../support/needs/needs.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';

const temporary = async (): Promise<string> => {
  const temp = await makeTempFolder('give-folders');
  onTestFinished(() => temp.remove());
  return temp.path;
};

test('a job gets the files of its caches, and no inputs that others use too', needs('root'), async () => {
  const work = join(await temporary(), 'attempt/work');
  mkdirSync(join(work, 'deps'), { recursive: true });
  writeFileSync(join(work, 'deps/cached'), '', { mode: 0o444 });
  writeFileSync(join(work, 'input'), '', { mode: 0o444 });
  linkSync(join(work, 'input'), join(work, '../shared'));
  const [program = '', ...rest] = giveInputs({ work }, { inputs: work }, { uid: 1, gid: 1 });
  expect(spawnSync(program, [...rest, 'true'], { encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
  expect(['deps', 'deps/cached', 'input'].map((path) => statSync(join(work, path)).uid)).toEqual([1, 1, 0]);

  // The next job of this user gets the same cache, which must not seem changed.
  const changedAt = () => statSync(join(work, 'deps/cached'), { bigint: true }).ctimeNs;
  const before = changedAt();
  spawnSync(program, [...rest, 'true']);
  expect(changedAt()).toBe(before);
});

test('a link among the inputs of a job leads to no file that is changed or given away', needs('root'), async () => {
  const folder = await temporary();
  const work = join(folder, 'attempt/work');
  const victim = join(folder, 'victim');
  mkdirSync(work, { recursive: true });
  writeFileSync(victim, 'of root');
  writeFileSync(join(work, 'key'), 'key');
  chmodSync(join(work, 'key'), 0o400);
  linkSync(join(work, 'key'), join(folder, 'cached'));
  // A name is guessed from those of temporary files that programs make beside a file.
  for (const name of ['.1', '.tmp', '~']) symlinkSync(victim, join(work, `key${name}`));
  const [program = '', ...rest] = giveInputs({ work }, { inputs: work }, { uid: 1, gid: 1 });
  expect(spawnSync(program, [...rest, 'echo', 'done'], { encoding: 'utf8' })).toMatchObject({
    stdout: 'done\n',
    stderr: '',
  });
  expect(readFileSync(victim, 'utf8')).toBe('of root');
  expect(statSync(victim).uid).toBe(0);
  expect(statSync(join(work, 'key'))).toMatchObject({ uid: 1, gid: 1 });
  expect(statSync(join(folder, 'cached')).uid).toBe(0);
});

test('costs: a private file that only this job has is not copied', needs('root'), async () => {
  const work = join(await temporary(), 'attempt/work');
  mkdirSync(work, { recursive: true });
  writeFileSync(join(work, 'key'), 'key', { mode: 0o400 });
  const { ino } = statSync(join(work, 'key'));
  const [program = '', ...rest] = giveInputs({ work }, { inputs: work }, { uid: 1, gid: 1 });
  expect(spawnSync(program, [...rest, 'true']).status).toBe(0);
  expect(statSync(join(work, 'key'))).toMatchObject({ uid: 1, ino });
});
