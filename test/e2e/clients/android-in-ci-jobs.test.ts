import { readFileSync } from 'node:fs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { type AdbServer, startAdbServer } from '../../support/android/adb-server.ts';
import { buildApk } from '../../support/android/apk.ts';
import { instrumentation, type Outcome, type ScriptedTests } from '../../support/android/instrumentation.ts';
import type { Program } from '../../support/android/mock-device.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { LONG_LEASE } from '../../support/nodes/cluster.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { expectShownOutput } from '../../support/shown-output.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const cluster = useCluster({ size: 1, flags: ['--no-runner', ...LONG_LEASE] });
const PATIENCE = { timeoutMs: 120_000, everyMs: 200 };
const MARATHONFILE = `name: app
outputDir: build/reports/marathon
fallbackToScreenshots: true
vendorConfiguration:
  type: Android
  applicationApk: build/app.apk
  testApplicationApk: build/tests.apk
`;

async function startMachine(): Promise<AdbServer> {
  const adb = await startAdbServer();
  onTestFinished(() => adb.close());
  await cluster().runnerOf(await cluster().launchWorker({ flags: ['--cpu', '2', '--adb-server', adb.address] }));
  return adb;
}

async function startPipeline(team: string, strategies: string) {
  const admin = await cluster().client(cluster().node(0));
  const { token } = await admin.tokens.create({
    name: team,
    grants: [{ projects: [team], scopes: [...ROLES.submitter] }],
  });
  const project = await projectFolder({
    '.gitignore': 'build\n',
    '.gitlab-ci.yml': JSON.stringify({
      test: { script: ['cp -r compiled build', 'quorate test --file Marathonfile'] },
    }),
    Marathonfile: MARATHONFILE + strategies,
    'compiled/app.apk': await buildApk({ package: `com.${team}` }),
    'compiled/tests.apk': await buildApk({ package: `com.${team}.test`, instruments: `com.${team}` }),
  });
  project.commit();
  const client = new QuorateClient({ urls: [admin.url], token });
  const command = startHere(['pipeline', 'run', '-C', project.path], { QUORATE_URL: admin.url, QUORATE_TOKEN: token });
  const output = (): string => command.written.stdout + command.written.stderr;
  async function results() {
    const { code } = await command.ended;
    const run = (await client.testRuns.list()).items[0] ?? expect.fail(output());
    const { items: cases } = await client.testRuns.cases(run.id);
    const verdicts = cases.map(({ pool, name, verdict, attempts }) =>
      `${pool} ${name} ${verdict} ${attempts.length}`.trim(),
    );
    return { code, run, cases, verdicts: verdicts.toSorted() };
  }
  return { client, token, folder: project.path, output, results };
}

describe('the pipelines of two teams', needs('sandboxes', 'adb'), () => {
  it('share four devices of two workers, with a flaky test, a crash and an unplugged device', async () => {
    const machines = await Promise.all([startMachine(), startMachine()]);
    const began = Promise.withResolvers<void>();
    const released = Promise.withResolvers<Outcome>();
    const seen = { flaky: 0, unplugged: 0 };
    const tests: Readonly<Record<string, ScriptedTests>> = {
      shop: {
        'com.shop.CartTest#outlastsBank': () => (began.resolve(), released.promise),
        'com.shop.CartTest#flaky': () => (seen.flaky++ === 0 ? 'fail' : 'pass'),
        'com.shop.CartTest#ignored': 'ignore',
      },
      bank: {
        'com.bank.LoginTest#crashes': 'crash',
        'com.bank.LoginTest#losesDevice'({ device: { serial } }) {
          if (seen.unplugged++ > 0) return 'pass';
          machines[Number(serial.at(-1)) % 2]!.unplug(serial);
          return 'hang';
        },
      },
    };
    const am: Program = (call) => instrumentation(tests[call.args.at(-1)!.split('.')[1]!] ?? {})(call);
    const plug = (n: number): unknown => machines[n % 2]!.plug(`phone-${n}`, { programs: { am } });

    const shop = await startPipeline('shop', 'retryStrategy: {type: fixed-quota}');
    await waitUntil('a notice', () => shop.output().includes('has a device of the kind android') || null, PATIENCE);
    expect(shop.output()).toContain('quorate cluster status');

    machines[0].plug('emulator-5554');
    await waitUntil('the reason', () => shop.output().includes('#keep-teams-apart') || null, PATIENCE);
    const spec = { command: ['adb', 'shell', 'true'], resources: { custom: { android: 1 } } };
    const { jobs } = await cluster().client(cluster().node(0));
    expect(await jobs.wait((await jobs.submit(spec)).id)).toMatchObject({ state: 'succeeded' });
    const { id } = await shop.client.jobs.submit({ ...spec, infeasible: 'wait' });
    const asShop = { QUORATE_URL: shop.client.url, QUORATE_TOKEN: shop.token };
    expect((await startHere(['explain', id], asShop).ended).stdout).toContain('#keep-teams-apart');
    await jobs.cancel(id);
    machines[0].unplug('emulator-5554');

    plug(0);
    await began.promise;
    [1, 2, 3].forEach(plug);
    const workersOfShop = async () =>
      (await shop.client.jobs.list({ state: 'running' })).items.filter(({ spec }) => spec.resources?.custom);
    await waitUntil('one team to hold all devices', async () => (await workersOfShop()).length === 4 || null, PATIENCE);
    const [worker] = await workersOfShop();
    expect(worker!.spec.isolation).toBe('sandbox');
    const { output } = await shop.client.jobs.exec(worker!.id, { command: ['find', '.', '-name', 'Marathonfile'] });
    expect((await Array.fromAsync(output)).filter(({ stream }) => stream === 'stdout')).toEqual([]);

    const bank = await startPipeline('bank', 'poolingStrategy: {type: abi}\nbatchingStrategy: {type: class-name}');
    const failed = await bank.results();
    expect(failed, bank.output()).toMatchObject({
      code: 1,
      run: { state: 'failed' },
      verdicts: ['arm64-v8a crashes failed 1', 'arm64-v8a losesDevice passed 1'],
    });
    const attachments = failed.cases.find(({ name }) => name === 'crashes')!.attempts[0]!.attachments!;
    expect(attachments.map(({ name }) => name)).toEqual(['logcat.txt', 'screenshot.png']);
    expect(bank.output()).toContain(`build/reports/marathon/${attachments[0]!.path}`);
    const env = { QUORATE_URL: bank.client.url, QUORATE_TOKEN: bank.token };
    const shown = await startHere(['tests', 'show', failed.run.id, '--download', bank.folder], env).ended;
    const [, logcat = ''] = /logcat\.txt: (.*)/.exec(shown.stdout) ?? [];
    expect(readFileSync(logcat, 'utf8')).toContain('FATAL EXCEPTION');

    released.resolve('pass');
    expect(await shop.results(), shop.output()).toMatchObject({
      code: 0,
      run: { state: 'passed' },
      verdicts: ['flaky flaky 2', 'ignored skipped 1', 'outlastsBank passed 1'],
    });
    expect(shop.output()).toContain('ignoring fallbackToScreenshots');
    expectShownOutput('docs/guides/marathon.md', 'Marathon and Android', shop.output().replaceAll('test | ', ''));
  });
});
