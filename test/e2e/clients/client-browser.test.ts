import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHROMIUM, chromiumArguments } from '../../support/chromium.ts';
import { installClient } from '../../support/packages/client-package.ts';
import { needs } from '../../support/needs/needs.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

/** Submits jobs as a page's own script does, and reports the result to this test. */
const PAGE = `<!doctype html><script type="module">
import { QuorateClient } from '/client.js';
const { url, token } = await (await fetch('/node')).json();
const client = new QuorateClient({ urls: [url], token, unreachableMs: 0 });
const report = {};
try {
  const { job, stdout } = await client.jobs.run({ command: ['echo', 'from a page'] });
  Object.assign(report, { state: job.state, stdout, items: [] });
  const results = client.groups.map(['a', 'b'], (item) => ({ command: ['test', item] }), { order: 'items' });
  for await (const { item } of results) report.items.push(item);
} catch (error) {
  report.error = error.name;
}
await fetch('/report', { method: 'POST', body: JSON.stringify(report) });
</script>`;

/** Serves the page under two origins: 127.0.0.1, which the node allows, and localhost, which it does not. */
class PageServer {
  readonly #server: Server;
  files: Readonly<Record<string, string>> = {};
  #onReport: (report: unknown) => void = () => undefined;

  constructor() {
    this.#server = createServer((request, response) => void this.#serve(request, response));
  }

  async listen(): Promise<void> {
    await new Promise<void>((resolve) => this.#server.listen(0, '127.0.0.1', resolve));
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  report(): Promise<unknown> {
    return new Promise((resolve) => {
      this.#onReport = resolve;
    });
  }

  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }

  readonly #serve = async (...[request, response]: Parameters<NonNullable<Parameters<typeof createServer>[1]>>) => {
    if (request.url === '/report') this.#onReport(JSON.parse(await text(request)));
    const type = request.url?.endsWith('.js') === true ? 'text/javascript' : 'text/html';
    response.writeHead(200, { 'content-type': type }).end(this.files[request.url ?? ''] ?? '');
  };
}

const pages = new PageServer();
await pages.listen();
const cluster = useCluster({ size: 1, flags: ['--allow-origin', `http://127.0.0.1:${pages.port}`] });

async function open(host: string): Promise<unknown> {
  const report = pages.report();
  const profile = join(cluster().folder, `profile-${host}`);
  const url = `http://${host}:${pages.port}/`;
  const browser = spawn(CHROMIUM, chromiumArguments(profile, url), {
    detached: true,
    stdio: 'ignore',
  });
  const ended = new Promise((resolve) => browser.once('exit', resolve));
  try {
    return await report;
  } finally {
    if (browser.pid !== undefined) process.kill(-browser.pid);
    await ended;
  }
}

describe('the client in a web page', needs('chromium'), () => {
  beforeAll(async () => {
    const folder = join(cluster().folder, 'program');
    await installClient(folder);
    const { http } = await cluster().node(0).requireFile();
    pages.files = {
      '/': PAGE,
      '/client.js': await readFile(join(folder, 'node_modules/quorate/client.js'), 'utf8'),
      '/node': JSON.stringify({ url: http, token: await cluster().adminToken() }),
    };
  });

  it('runs jobs from an origin that the node allows', async () => {
    expect(await open('127.0.0.1')).toEqual({ state: 'succeeded', stdout: 'from a page\n', items: ['a', 'b'] });
  });

  it('is refused from any other origin', async () => {
    expect(await open('localhost')).toEqual({ error: 'UnreachableError' });
  });
});

afterAll(() => pages.close());
