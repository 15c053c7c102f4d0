import { utimesSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { placeWorkers } from '../place-workers.ts';
import { runUnasked } from './run-script.ts';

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

test('Cargo does not keep what it has built from a file that was restored since', needs('cargo'), async () => {
  const source = `#[test] fn current() {
  std::fs::write("src/api.txt", "new").unwrap();
  std::fs::write(std::env::var("SHARED").unwrap() + "/call", "\\n").unwrap();
  assert_eq!(include_str!("api.txt"), "new");
}`;
  const files = {
    'Cargo.toml': '[package]\nname = "a"\nedition = "2021"',
    'src/lib.rs': source,
    'src/api.txt': 'old',
    run: `rm -f "$SHARED/call"; mkfifo "$SHARED/call"; cat 0<>"$SHARED/call" >/dev/null & trap "kill $!" EXIT
cargo test --lib`,
  };
  const run = await runUnasked(files, 'sh run');
  expect(run.printed).toContain('current has passed a retry, which does not count');
  expect(run.code).toBe(1);
});
