import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RunReport } from '../../../layers/test-runs/run/results/run-report.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

type Files = Readonly<Record<string, string>>;

export const packageWith = (test: string, others: Files = {}): Files => ({
  'package.json': JSON.stringify({ scripts: { test, ...others } }),
});

/** A test that ends only when two workers have begun a test of its meeting, so it needs the help of another worker. */
export const meeting = (name: string, check = 'true', place = 'meeting'): string => `
const fs = require('node:fs'), { env } = process, folder = env.SHARED + '/${place}';
require('node:test')('${name}', async () => {
  fs.mkdirSync(folder + '/' + env.QUORATE_TEST_WORKER, { recursive: true });
  while (fs.readdirSync(folder).length < 2) await require('node:timers/promises').setTimeout(20);
  require('node:assert')(${check});
});`;

/** Runs a command with two local workers. */
export function runScript(files: Files, command: string, flags: readonly string[] = [], variables: Files = {}) {
  return runUnasked(files, command, ['--workers', '2', '--batch-size', '1', ...flags], variables);
}

/** Runs a command on this machine. Workers share the folder `$SHARED`, and `log` has the lines of `$SHARED/log`. */
export async function runUnasked(files: Files, command: string, flags: readonly string[] = [], variables: Files = {}) {
  const { path } = await projectFolder(files);
  const shared = (await projectFolder({ log: '' })).path;
  const own = ['-C', path, '--local', '--no-history'];
  const env = { PATH: process.env['PATH'] ?? '', HOME: process.env['HOME'] ?? '', SHARED: shared, ...variables };
  const { code, stdout, stderr } = await startHere(['test', ...own, ...flags, '--', ...command.split(' ')], env).ended;
  const report = JSON.parse(readFileSync(join(path, '.quorate-test/results.json'), 'utf8')) as RunReport;
  return {
    code,
    path,
    report,
    printed: stdout + stderr,
    cases: report.cases.map(({ suite, name, verdict }) => `${suite}#${name} ${verdict}`).toSorted(),
    log: readFileSync(join(shared, 'log'), 'utf8').split('\n').slice(0, -1),
  };
}
