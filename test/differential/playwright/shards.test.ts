import { existsSync, readFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { RunReport } from '../../../layers/test-runs/run/results/run-report.ts';
import { suiteOf } from '../../layers/test-runs/run/frameworks/suite-of.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { freePort } from '../../support/free-address.ts';
import { needs } from '../../support/needs/needs.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { application, IMPORT } from './playwright-suites.ts';

const TIMEOUT_MS = 300_000;

/** @param port the source of its number */
const reusing = (port: string): string => `port: (process.env.PORT = ${port}), reuseExistingServer: true`;

function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  return new Promise<boolean>((resolve) => {
    socket.on('connect', () => resolve(true)).on('error', () => resolve(false));
  }).finally(() => socket.destroy());
}

describe('with Playwright', { ...needs('playwright'), timeout: TIMEOUT_MS }, () => {
  test('gives a port to one worker of a network, and merges the reports of a run that fails', async () => {
    const failing = { 'c.spec.js': `${IMPORT} test('planted', () => expect(1).toBe(2));` };
    const { path } = await projectFolder({ ...application(reusing(String(await freePort()))), ...failing });
    const flags = ['--local', '--no-history', '--workers=2', '--retries=0', '--split=file', '--batch-size=2'];
    const env = { PATH: process.env['PATH'] ?? '', HOME: process.env['HOME'] ?? '' };
    const { code, stdout, stderr } = await startHere(['test', '-C', path, ...flags, '--', 'npm', 'test'], env).ended;
    expect(code, stdout + stderr).toBe(1);
    expect(stdout + stderr).toContain('only one of them runs tests');

    const read = (name: string): string => readFileSync(join(path, '.quorate-test', name), 'utf8');
    const { cases, batches } = JSON.parse(read('results.json')) as RunReport;
    expect(cases.map(({ suite, verdict }) => `${suite} ${verdict}`).toSorted()).toEqual([
      'a.spec.js passed',
      'b.spec.js passed',
      'c.spec.js failed',
      'login.js passed',
      'logout.js passed',
    ]);
    expect(batches).toHaveLength(2);
    expect(new Set(batches.map(({ worker }) => worker)).size).toBe(1);
    // As with shards, the setup and the teardown appear for each batch.
    expect(JSON.parse(read('framework-reports/own.json'))).toMatchObject({ stats: { expected: 6, unexpected: 1 } });
    expect(existsSync(join(path, '.quorate-test/framework-reports/site/index.html'))).toBe(true);
  });

  test("finds the port of each worker, and whether the user's server has it", async () => {
    const port = await freePort();
    const unused = await freePort();
    const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1');
    onTestFinished(() => void server.close());
    const files = application(reusing(`process.env.QUORATE_TEST_WORKER === '2' ? ${port} : ${unused}`));
    const suite = await suiteOf(files, ['playwright', 'test']);
    await suite.list();
    const step = suite.framework.findPorts?.() ?? { script: '' };
    const portsOf = async (worker: number): Promise<string> =>
      (await suite.execute({ ...step, script: `export QUORATE_TEST_WORKER=${worker}\n${step.script}` })).output;
    expect(await portsOf(1)).toMatch(new RegExp(`^quorate-port free \\S+ port ${unused}$`, 'm'));
    expect(await portsOf(2)).toMatch(new RegExp(`^quorate-port served \\S+ port ${port}$`, 'm'));
  });

  test('stops the server of a batch that is killed', async () => {
    const port = await freePort();
    const kills = `${IMPORT} test('kills', () => { process.kill(process.ppid, 'SIGKILL'); process.exit(); });`;
    const suite = await suiteOf({ ...application(reusing(String(port))), 'a.spec.js': kills }, ['playwright', 'test']);
    expect((await suite.run()).exitCode).toBe(137);
    await waitUntil('the server has stopped', async () => !(await isListening(port)));
  });

  test('lists the setup projects as tests if Playwright ignores dependencies', async () => {
    const suite = await suiteOf(application(''), ['playwright', 'test', '--no-deps']);
    expect((await suite.list()).map(({ id }) => id)).toContain('[setup] › login.js');
  });
});
