import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { type handleUnaryCall, Metadata, Server, ServerCredentials, status } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { openCollectorLink } from '../../../../node/server/traces/collector-link.ts';
import type { TraceSpan } from '../../../../node/server/traces/span.ts';
import { readTraceSettings } from '../../../../node/server/traces/trace-settings.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { listen } from '../../worker/remote/listen.ts';

const SPAN: TraceSpan = {
  traceId: '1'.repeat(32),
  spanId: '2'.repeat(16),
  parentSpanId: '3'.repeat(16),
  name: 'é',
  start: 1_700_000_000_001,
  end: 1_700_000_000_002,
  attributes: { text: 'a', zero: 0, negative: -1, absent: null },
  links: [{ traceId: '4'.repeat(32), spanId: '5'.repeat(16), isSampled: true }],
  error: 'failed',
};

/** The OTLP receiver of the OpenTelemetry Collector 0.165.0 decodes these bytes as `DECODED`, which is its own output. */
const PROTOBUF = [
  '0ac2010a150a130a0c736572766963652e6e616d6512030a017312a8010a090a0771756f72617465129a010a1011111111111111111111',
  '11111111111112082222222222222222220833333333333333332a02c3a930013940423936fe9c97174180844836fe9c97174a0b0a0474',
  '65787412030a01614a0a0a047a65726f120218004a170a086e65676174697665120b18ffffffffffffffffff016a1c0a10444444444444',
  '44444444444444444444120855555555555555557a0a12066661696c65641802',
].join('');
const DECODED = {
  resourceSpans: [
    {
      resource: { attributes: [{ key: 'service.name', value: { stringValue: 's' } }] },
      scopeSpans: [
        {
          scope: { name: 'quorate' },
          spans: [
            {
              traceId: '11111111111111111111111111111111',
              spanId: '2222222222222222',
              parentSpanId: '3333333333333333',
              name: 'é',
              kind: 1,
              startTimeUnixNano: '1700000000001000000',
              endTimeUnixNano: '1700000000002000000',
              attributes: [
                { key: 'text', value: { stringValue: 'a' } },
                { key: 'zero', value: { intValue: '0' } },
                { key: 'negative', value: { intValue: '-1' } },
              ],
              links: [{ traceId: '44444444444444444444444444444444', spanId: '5555555555555555' }],
              status: { message: 'failed', code: 2 },
            },
          ],
        },
      ],
    },
  ],
};
/** `partial_success { rejected_spans: 1 }` */
const ONE_REJECTED = Buffer.from('0a020801', 'hex');
/** A status with an empty detail, and a delay of 90.5 s. */
const RETRY_INFO = Buffer.concat([
  Buffer.from('1a001a360a28', 'hex'),
  Buffer.from('type.googleapis.com/google.rpc.RetryInfo'),
  Buffer.from('120a0a08085a1080cab5ee01', 'hex'),
]);
const ACCEPTED = { kind: 'accepted', rejected: 0 };

async function send(options: Readonly<Record<string, string>>, span = SPAN) {
  const all = Object.entries({ HEADERS: 'Authorization=Bearer%20secret', ...options });
  const { collector } = readTraceSettings(new Map(all.map(([name, value]) => [`OTEL_EXPORTER_OTLP_${name}`, value])));
  const link = await openCollectorLink(collector, { 'service.name': 's' });
  onTestFinished(() => link.close());
  return await link.send([span], new AbortController().signal);
}

async function httpCollector(answer: RequestListener = (_, response) => response.end()) {
  const got: (Pick<IncomingMessage, 'url' | 'headers'> & { readonly body: Buffer })[] = [];
  const server = createServer((request, response) => {
    void buffer(request).then((body) => {
      got.push({ url: request.url, headers: request.headers, body });
      answer(request, response);
    });
  });
  return { got, ENDPOINT: (await listen(server)).url };
}

async function grpcCollector(
  handler: handleUnaryCall<Buffer, Buffer>,
  credentials = ServerCredentials.createInsecure(),
) {
  const server = new Server();
  const same = (bytes: Buffer): Buffer => bytes;
  server.register('/opentelemetry.proto.collector.trace.v1.TraceService/Export', handler, same, same, 'unary');
  onTestFinished(() => server.forceShutdown());
  return await new Promise<number>((resolve) =>
    server.bindAsync('127.0.0.1:0', credentials, (_, port) => resolve(port)),
  );
}

describe('over HTTP', () => {
  it('sends protobuf with the headers', async () => {
    const { got, ENDPOINT } = await httpCollector();
    expect(await send({ ENDPOINT })).toEqual(ACCEPTED);
    const headers = { authorization: 'Bearer secret', 'content-type': 'application/x-protobuf' };
    expect(got).toMatchObject([{ url: '/v1/traces', headers }]);
    expect(got[0]?.body.toString('hex')).toBe(PROTOBUF);
  });

  it('sends compressed JSON', async () => {
    const { got, ENDPOINT } = await httpCollector();
    expect(await send({ ENDPOINT, PROTOCOL: 'http/json', COMPRESSION: 'gzip' })).toEqual(ACCEPTED);
    expect(got).toMatchObject([{ headers: { 'content-type': 'application/json', 'content-encoding': 'gzip' } }]);
    expect(JSON.parse(gunzipSync(got[0]!.body).toString())).toEqual(DECODED);
  });

  it('keeps impossible values of a worker from spoiling the batch', async () => {
    const { got, ENDPOINT } = await httpCollector();
    const span = { ...SPAN, start: 1e301, end: 1e300, attributes: { a: 1e300, b: 1.5, c: '\uD800' } };
    for (const PROTOCOL of ['http/json', 'http/protobuf'])
      expect(await send({ ENDPOINT, PROTOCOL }, span)).toEqual(ACCEPTED);
    const attributes = '[{"key":"b","value":{"intValue":"2"}},{"key":"c","value":{"stringValue":"\uFFFD"}}]';
    expect(String(got[0]?.body)).toContain(`"endTimeUnixNano":"9223372036854000000","attributes":${attributes}`);
  });

  it.each([
    [200, {}, ONE_REJECTED, { kind: 'accepted', rejected: 1 }],
    [200, { 'content-type': 'application/json' }, '{"partialSuccess":{"rejectedSpans":"1"}}', { rejected: 1 }],
    [200, { 'content-type': 'text/html' }, '<html>secret</html>', { kind: 'refused' }],
    [401, {}, 'Bearer secret is wrong', { kind: 'refused', problem: expect.stringMatching(/answered with 401$/) }],
    [307, { location: '/login' }, '', { kind: 'refused' }],
    [429, { 'retry-after': '7' }, 'secret', { kind: 'unavailable', afterMs: 7000 }],
    [503, { date: new Date(1000).toUTCString(), 'retry-after': new Date(9000).toUTCString() }, '', { afterMs: 8000 }],
    [500, { 'retry-after': '7' }, '', { kind: 'refused' }],
  ])('reads the answer %i %j', async (code, headers, body, expected) => {
    const { ENDPOINT } = await httpCollector((_, response) => response.writeHead(code, headers).end(body));
    const delivery = await send({ ENDPOINT });
    expect(delivery).toMatchObject(expected);
    expect(JSON.stringify(delivery)).not.toContain('secret');
  });

  it('reports a collector that does not answer, without the credentials in its URL', async () => {
    const { ENDPOINT } = await httpCollector(() => {});
    const delivery = await send({ ENDPOINT: ENDPOINT.replace('//', '//user:secret@'), TIMEOUT: '20' });
    expect(delivery).toEqual({ kind: 'unavailable', problem: expect.stringMatching(/^127.0.0.1:\d+ does not answer/) });
    expect(JSON.stringify(delivery)).not.toContain('secret');
  });
});

describe('over gRPC', () => {
  it('sends protobuf with the headers', async () => {
    const got: unknown[] = [];
    const port = await grpcCollector(({ request, metadata }, answer) => {
      got.push(request.toString('hex'), ...metadata.get('authorization'));
      answer(null, ONE_REJECTED);
    });
    const delivery = await send({ PROTOCOL: 'grpc', ENDPOINT: `127.0.0.1:${port}`, INSECURE: 'true' });
    expect([delivery, ...got]).toEqual([{ kind: 'accepted', rejected: 1 }, PROTOBUF, 'Bearer secret']);
  });

  it('rejects, and does not throw, when it is closed', async () => {
    const port = await grpcCollector((_, answer) => answer(null, Buffer.alloc(0)));
    const variables = { OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc', OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${port}` };
    const link = await openCollectorLink(readTraceSettings(new Map(Object.entries(variables))).collector, {});
    link.close();
    await expect(link.send([SPAN], new AbortController().signal)).rejects.toThrow(/shut down/);
  });

  it.each([
    ['UNAVAILABLE', RETRY_INFO, { kind: 'unavailable', afterMs: 90_500 }],
    ['RESOURCE_EXHAUSTED', RETRY_INFO, { kind: 'unavailable', afterMs: 90_500 }],
    ['RESOURCE_EXHAUSTED', RETRY_INFO.subarray(0, -1), { kind: 'refused' }],
    ['INTERNAL', RETRY_INFO, { kind: 'refused' }],
  ] as const)('reads the details of %s (%#)', async (code, details, expected) => {
    const metadata = new Metadata();
    metadata.set('grpc-status-details-bin', details);
    const port = await grpcCollector((_, answer) => answer({ code: status[code], metadata }));
    expect(await send({ PROTOCOL: 'grpc', ENDPOINT: `http://127.0.0.1:${port}` })).toMatchObject(expected);
  });

  it.each([
    ['RESOURCE_EXHAUSTED', 'refused'],
    ['UNAVAILABLE', 'unavailable'],
    ['UNAUTHENTICATED', 'refused'],
  ] as const)('reads the status %s', async (code, kind) => {
    const port = await grpcCollector((_, answer) => answer({ code: status[code], details: 'secret' }));
    const problem = `the gRPC call to 127.0.0.1:${port} ended with ${code}`;
    expect(await send({ PROTOCOL: 'grpc', ENDPOINT: `http://127.0.0.1:${port}` })).toEqual({ kind, problem });
  });
});

it('uses the certificates of both sides', async () => {
  const folder = await makeTempFolder('collector');
  onTestFinished(() => folder.remove());
  const { certificate: cert, key, certificateFile, keyFile } = makeCertificate(folder.path);
  const https = await listen(
    createSecureServer({ cert, key, ca: cert, requestCert: true }, (_, response) => response.end()),
  );
  const pair = { cert_chain: Buffer.from(cert), private_key: Buffer.from(key) };
  const credentials = ServerCredentials.createSsl(pair.cert_chain, [pair], true);
  const grpc = await grpcCollector((_, answer) => answer(null, Buffer.alloc(0)), credentials);
  const own = { CLIENT_CERTIFICATE: certificateFile, CLIENT_KEY: keyFile };
  for (const target of [
    { ENDPOINT: `https://localhost:${https.port}` },
    { ENDPOINT: `https://localhost:${grpc}`, PROTOCOL: 'grpc' },
  ]) {
    expect(await send({ ...target, ...own, CERTIFICATE: certificateFile })).toEqual(ACCEPTED);
    expect(await send({ ...target, ...own })).toMatchObject({ kind: 'unavailable' });
  }
});
