import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { listen } from '../../node/worker/remote/listen.ts';
import { runQuorate } from '../../support/command-line/command-line.ts';
import { TestCluster } from '../../support/nodes/cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';

interface Span {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
}

const SECRET = 'key-of-the-collector';
const TRACE = 'a'.repeat(32);
const CALLER = 'b'.repeat(16);
const LISTEN = ['--http', '--p2p', '--grpc'].flatMap((flag) => [flag, '127.0.0.1:0']);

it('exports the jobs of members and workers once, in the trace of their submitter', async () => {
  const spans: Span[] = [];
  const collector = await listen(
    createServer((request, response) => {
      if (request.headers['x-key'] !== SECRET) return void response.writeHead(401).end();
      void json(request).then((body) => {
        const { resourceSpans } = body as { resourceSpans: [{ scopeSpans: [{ spans: Span[] }] }] };
        spans.push(...resourceSpans[0].scopeSpans[0].spans);
        response.end('{}');
      });
    }),
  );
  const env = {
    OTEL_EXPORTER_OTLP_ENDPOINT: collector.url,
    OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json',
    OTEL_EXPORTER_OTLP_HEADERS: `x-key=${SECRET}`,
    // Only the end of a member sends its spans.
    OTEL_BSP_SCHEDULE_DELAY: '3600000',
  };
  const site = { place: () => ({ prefix: [], env, socketPath: null }), listen: () => LISTEN };
  const cluster = await TestCluster.start({ size: 1, site });
  onTestFinished(() => cluster.close());
  const leader = cluster.node(0);
  const worker = await cluster.launchWorker();
  const follower = await cluster.join();
  await cluster.runnerOf(worker);

  const post = `fetch(process.env.QUORATE_URL + '/v1/jobs', {
    method: 'POST', body: process.argv[1],
    headers: { authorization: 'Bearer ' + process.env.QUORATE_TOKEN, 'content-type': 'application/json' },
  }).then((answer) => answer.json()).then(({ id }) => console.log(process.env.TRACEPARENT, id))`;
  const child = { name: 'child', command: ['env'], constraints: ['host == node-2'], detach: true };
  const flags = ['--name', 'parent', '--constraint', `host == ${worker.name}`];
  const [, url = ''] = await cluster.urls();
  const { stdout, stderr, code } = await runQuorate(
    ['run', ...flags, '--', process.execPath, '-e', post, JSON.stringify(child)],
    {
      env: { QUORATE_URL: url, QUORATE_TOKEN: await cluster.adminToken(), TRACEPARENT: `00-${TRACE}-${CALLER}-01` },
    },
  );
  expect(code, stderr).toBe(0);
  const [given, id = ''] = stdout.trim().split(' ');
  await follower.api.waitFinal(id);
  const childEnv = await follower.api.logs(id);
  const { pids } = await follower.requireFile();
  const environ = process.platform === 'linux' ? readFileSync(`/proc/${pids.node}/environ`, 'latin1') : '';
  await follower.stop();
  await leader.stop();
  await waitUntil('the spans', () => spans.length >= 6 || null);

  const nameOf = (spanId?: string) => spans.find((span) => span.spanId === spanId)?.name ?? spanId;
  expect(spans.map(({ name, parentSpanId }) => `${nameOf(parentSpanId)} > ${name}`).toSorted()).toEqual([
    `${CALLER} > parent`,
    'child > running',
    'child > waiting',
    'parent > running',
    'parent > waiting',
    'running > child',
  ]);
  expect(new Set(spans.map(({ traceId }) => traceId))).toEqual(new Set([TRACE]));
  const runningOf = (job: string) =>
    spans.find(({ name, parentSpanId }) => name === 'running' && nameOf(parentSpanId) === job);
  expect(given).toBe(`00-${TRACE}-${runningOf('parent')?.spanId}-01`);
  expect(childEnv).toContain(`TRACEPARENT=00-${TRACE}-${runningOf('child')?.spanId}-01\n`);
  const logs = cluster.nodes.map(({ logPath }) => readFileSync(logPath, 'utf8'));
  expect([childEnv, environ, ...logs].join()).not.toContain(SECRET);
});
