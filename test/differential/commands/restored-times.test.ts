import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { placeWorkers } from '../place-workers.ts';

test('a restore leaves the times of the files that earlier steps have written', async () => {
  const { path } = await projectFolder({
    'a.test.js': `const fs = require('node:fs'), age = Date.now() - fs.statSync('edited').mtimeMs;
fs.writeFileSync('edited', 'by a test');
if (age < 1e9) fs.writeFileSync(process.env.SHARED + '/new', '');
fs.statSync(process.env.SHARED + '/tried', { throwIfNoEntry: false }) ?? fs.mkdirSync(process.env.SHARED + '/tried') ?? process.exit(1);`,
    edited: '',
    version: 'old',
    run: `set -e; export SHARED=$(mktemp -d); trap 'rm -r $SHARED' EXIT
touch -t 201001010000 app; echo new >version; node --test; [ version -nt app ]; [ ! -e $SHARED/new ]`,
  });
  utimesSync(join(path, 'edited'), 1e9, 1e9);
  const place = placeWorkers();
  const env = { PATH: process.env['PATH']!, ...place.env };
  const args = ['test', '-C', path, '--no-history', ...place.flags, '--', 'sh', 'run'];
  const { code, stdout, stderr } = await startHere(args, env).ended;
  expect(stdout, stderr).toContain('1 flaky');
  expect(code).toBe(0);
});
