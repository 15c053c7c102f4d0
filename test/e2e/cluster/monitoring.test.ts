import { execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse, stringify } from 'yaml';
import { makeCertificate } from '../../support/certificate.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { freeAddress } from '../../support/free-address.ts';
import { membersHere } from '../../support/pools/members-here.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { needs } from '../../support/needs/needs.ts';

const ROOT = join(import.meta.dirname, '../../..');
const SHIPPED = join(ROOT, 'deploy/monitoring');
const read = (file: string): string => readFileSync(join(SHIPPED, file), 'utf8');

const rules = (parse(read('alerts.yml')) as { groups: { rules: Rule[] }[] }).groups.flatMap((group) => group.rules);
const { panels } = JSON.parse(read('dashboard.json')) as { panels: { targets?: { expr: string }[] }[] };
const queries = panels
  .flatMap(({ targets = [] }) => targets)
  .map(({ expr }) => expr.replaceAll('$job', 'quorate').replaceAll('$__rate_interval', '5m'));

interface Rule {
  alert: string;
  expr: string;
  annotations: { runbook: string };
}

it('each alert has a runbook, and a test in which it fires', () => {
  const page = readFileSync(join(ROOT, 'docs/operations/monitoring.md'), 'utf8');
  expect(page.match(/(?<=^### )\w+$/gm)).toEqual(rules.map(({ alert }) => alert));
  for (const { alert, annotations } of rules) {
    expect(annotations.runbook).toBe(`operations/monitoring.md#${alert.toLowerCase()}`);
    expect(read('alerts.test.yml')).toContain(`name: ${alert} fires`);
  }
});

describe('with Prometheus', needs('prometheus'), () => {
  it('the alerts fire when they should', async () => {
    const { stdout } = await promisify(execFile)('promtool', ['test', 'rules', 'alerts.test.yml'], { cwd: SHIPPED });
    expect(stdout).toContain('SUCCESS');
  });

  it('every query of the dashboard has data, and the rules name only metrics that exist', async () => {
    const { path } = await projectFolder({});
    const { certificateFile, keyFile } = makeCertificate(path);
    const flags = ['--grpc-tls-cert', certificateFile, '--grpc-tls-key', keyFile];
    const { cluster, adminToken } = await membersHere({ kind: 'local' }, { kind: 'local' }, {}, flags);
    const urls = await cluster.urls();
    const quorate = async (...args: string[]): Promise<string> => {
      const env = { QUORATE_URL: urls.join(','), QUORATE_TOKEN: adminToken };
      const { code, stdout, stderr } = await runQuorate(args, { env });
      expect(code, stderr).toBe(0);
      return stdout.trim();
    };
    const token = await quorate('token', 'create', '--name', 'prometheus', '--scope', 'metrics:read');
    const query = await startPrometheus(path, urls, token);

    await quorate('queues', 'pause', 'held');
    await quorate('submit', '--project', 'shop', '--queue', 'held', '--', 'true');
    await quorate('submit', '--project', 'shop', '--', 'sleep', '600');
    await quorate('backup', join(path, 'backup'));
    // A rate needs a series that has grown between two scrapes.
    await waitUntil(
      'data for every query',
      async () => {
        await quorate('run', '--project', 'shop', '--', 'true');
        const answers = await Promise.all(queries.map(query));
        const empty = queries.filter((_, at) => answers[at]?.some(Number.isFinite) !== true);
        if (empty.length > 0) throw new Error(`no data for ${empty.join('\n')}`);
        return true;
      },
      { timeoutMs: 90_000 },
    );

    const queued = queries.find((text) => text.includes('quorate_project_jobs')) ?? '';
    await waitUntil('one queued job, not one per member', async () =>
      String(await query(queued)) === '1' ? true : null,
    );
    const [expiry = 0] = await query('min(quorate_certificate_expiry_timestamp_seconds{listener="grpc"}) - time()');
    expect(expiry / 86_400).toBeCloseTo(30, 0);
    for (const { expr } of rules) {
      await query(expr);
      for (const name of expr.match(/\bquorate_\w+/g) ?? []) expect(await query(name), name).not.toEqual([]);
    }

    const metrics = await fetch(`${urls[0]}/metrics`, { headers: { authorization: `Bearer ${token}` } });
    const input = await metrics.text();
    const { stderr } = spawnSync('promtool', ['check', 'metrics'], { input, encoding: 'utf8' });
    const criticised = new Set(stderr.match(/^\w+/gm));
    expect(criticised).toEqual(new Set(input.match(/(?<=^# HELP )\w+(?= Deprecated: )/gm)));
    expect(criticised.size).toBe(4);
  });
});

/** Uses the shipped configuration with other targets. @returns a function that gives the values of a query */
async function startPrometheus(folder: string, urls: readonly string[], token: string) {
  const config = parse(read('prometheus.yml')) as { scrape_configs: object[] };
  const targets = urls.map((url) => new URL(url).host);
  config.scrape_configs = config.scrape_configs.map((shipped) => {
    return { ...shipped, scrape_interval: '1s', static_configs: [{ targets }] };
  });
  writeFileSync(join(folder, 'prometheus.yml'), stringify(config));
  writeFileSync(join(folder, 'quorate.token'), `${token}\n`);
  copyFileSync(join(SHIPPED, 'alerts.yml'), join(folder, 'alerts.yml'));
  const address = await freeAddress();
  const args = ['--config.file=prometheus.yml', '--storage.tsdb.path=series', `--web.listen-address=${address}`];
  const server = spawn('prometheus', args, { cwd: folder, stdio: 'ignore' });
  const exited = once(server, 'exit');
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await exited;
  });
  return async (text: string): Promise<number[]> => {
    const answer = await fetch(`http://${address}/api/v1/query`, {
      method: 'POST',
      body: new URLSearchParams({ query: text }),
    });
    if (!answer.ok) throw new Error(`${text}: ${await answer.text()}`);
    const { data } = (await answer.json()) as { data: { result: { value: [number, string] }[] } };
    return data.result.map(({ value }) => Number(value[1]));
  };
}
