import { status } from '@grpc/grpc-js';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { PublishBuildEvent } from '../../../layers/bazel/grpc/protocol/gen/google/devtools/build/v1/publish_build_event_pb.js';
import { httpRoutes as runnerRoutes } from '../../../layers/gitlab/runner-api/http-routes.ts';
import { LAYERS } from '../../../layers/index.ts';
import { layerServices } from '../../../node/server/layer.ts';
import type { Endpoint } from '../../../src/api/endpoints/endpoint.ts';
import { ENDPOINTS } from '../../support/api-layers.ts';
import { messageFields } from '../../support/bad-input/grpc-fields.ts';
import { type Examples, smallestValue, type StringField, stringFields } from '../../support/bad-input/string-fields.ts';
import { digestOf, imageOf } from '../../layers/registry/member/serve-registry.ts';
import { GrpcClient } from '../../support/grpc-client.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';

/** Each follows a valid value, so that a node which cut it off would accept the rest. */
const NEVER_VALID = { NUL: '\0x', 'an unpaired surrogate': '\ud800' };
const SUFFIXES = { ...NEVER_VALID, 'a long text': 'x'.repeat(5000), 'a way out': '/../..', 'a line': '\r\nÿ' };
/** These routes have the many fields of `POST /v1/jobs`, so they are tested with fewer values to save time. */
const REPEATS_SPEC = /\/batch$|\/groups\/:id\/jobs$|\/schedules$/;
/** These are data and not names, so they keep NUL. */
const WITH_NUL = /(^|\.)(labels|attributes|stdin|label)$/;
/** No response shows these fields, or only in another form. */
const NOT_SHOWN = /^(value|token|signature|passphrase|removeVariables\..*|notify\..*)$/;
/** This route needs a label, and its response is only a count. */
const CANCEL_BY_LABEL = '/v1/jobs/cancel';

/** The fields without which most methods would refuse a request before they look at the others. */
const DIGEST = { hash: digestOf('{}').slice('sha256:'.length), sizeBytes: 2n };
const VALID_MESSAGE = { actionDigest: DIGEST, rootDigest: DIGEST, blobDigest: DIGEST, actionResult: {} };

const PARTS = ['params', 'query', 'headers', 'body'] as const;
type Request = Partial<Record<(typeof PARTS)[number], unknown>>;

/** Jobs that are accepted must not run, and must not fetch their images. */
const cluster = useCluster({ size: 1, flags: ['--no-runner'] });
let url = '';
let token = '';
let runnerToken = '';
let examples: Examples = {};

beforeAll(async () => {
  const node = cluster().node(0);
  const { http } = node.api;
  url = http.url;
  token = await node.readSecret('admin.token');
  const runners = { name: 'fleet', runners: { protocol: 'gitlab', waitMs: 0 } };
  runnerToken = (await http.post('/v1/tokens', runners)).json<{ token: string }>().token;
  const { id } = await node.api.submit({ command: ['true'] });
  const digest = digestOf('{}');
  await http.send('POST', `/v2/x/app/blobs/uploads/?digest=${digest}`, { body: '{}' });
  await http.post('/v1/schedules', { name: 'x', cron: '0 0 1 1 *', spec: { command: ['true'] } });
  examples = {
    id,
    job: id,
    digest,
    record: digest,
    hash: digest.slice('sha256:'.length),
    // Accepted connections must reach nothing but this node.
    url: `${url}/`,
    issuer: `${url}/`,
    issuerUrl: `${url}/`,
    clusterUrl: url,
    secret: `whsec_${'0'.repeat(32)}`,
    ref: 'refs/heads/x',
    cron: '0 0 1 1 *',
    // Accepted schedules for backups must write nowhere else.
    target: `${cluster().folder}/backups/of/test`,
    // The unknown option is refused after the other fields are checked, and before the node connects to any bucket.
    address: 's3://x?unknown',
    value: 'long enough',
    ca: '-----BEGIN CERTIFICATE-----',
    label: 'x=x',
    constraints: 'x == x',
    timeout: '1ms',
    'grants.*': { scopes: ['jobs:read'] },
    'rules.*': { role: 'admin' },
    'machine.*': { memory: '1GiB' },
    'periods.*': { from: '8:00', to: '9:00' },
    'claims.*': { x: 'x' },
  };
});

/** UTF-8 has no encoding of a surrogate, so this is what a careless encoder makes of it. */
function encode(text: unknown): string {
  return String(text).split('\ud800').map(encodeURIComponent).join('%ED%A0%80');
}

async function send(method: string, path: string, headers: object = {}, body: string | null = null) {
  const all = { authorization: `Bearer ${token}`, 'runner-token': runnerToken, 'content-type': 'application/json' };
  const response = await fetch(url + path, { method, headers: { ...all, ...headers }, body });
  const isEndless = response.headers.get('content-type')?.startsWith('text/event-stream') === true;
  const text = isEndless ? ((await response.body?.cancel()) ?? '') : await response.text();
  // A batch is answered before its lines are read.
  return { status: Number(/^\{"error":.*"status":(\d+)/.exec(text)?.[1] ?? response.status), text };
}

function call({ method, path }: Endpoint, { params = {}, query = {}, headers = {}, body }: Request) {
  const filled = path.replaceAll(/:(\w+)|\*/g, (star, name = star) => encode((params as Examples)[name as string]));
  const pairs = Object.entries(query as object).map(([name, value]) => `${encode(name)}=${encode(value)}`);
  return send(
    method,
    `${filled}?${pairs.join('&')}`,
    headers as object,
    body === undefined ? null : JSON.stringify(body),
  );
}

function schemasOf({ params, query, headers, body }: Endpoint) {
  const all = { params, query, headers, body: body?.kind === 'json' ? body.schema : body?.content };
  return PARTS.flatMap((part) => (all[part] ? [[part, all[part]] as const] : []));
}

/** What is wrong with the answer to a bad value; null: nothing. */
function faultOf(
  endpoint: Endpoint,
  part: keyof Request,
  field: StringField,
  value: string,
  { status: code, text }: { status: number; text: string },
): string | null {
  if (code >= 500) return 'fails';
  const isOwn = endpoint.path.startsWith('/v1/');
  const mustRefuse = !value.isWellFormed() || (value.includes('\0') && !WITH_NUL.test(field.name));
  if (code < 400) {
    // Other protocols have parameters that are ignored.
    if ((mustRefuse || field.choices.length > 0) && (isOwn || part === 'body')) return 'is accepted';
    const isShown = isOwn && part === 'body' && endpoint.body?.kind === 'json' && !NOT_SHOWN.test(field.name);
    return isShown && endpoint.path !== CANCEL_BY_LABEL && !text.includes(JSON.stringify(value)) ? 'is changed' : null;
  }
  // A malformed id is answered as one that does not exist.
  if (
    part === 'params' ||
    (part === 'query' && code === 404) ||
    (part === 'query' && (!isOwn || !value.isWellFormed()))
  )
    return null;
  if (mustRefuse && !text.includes(field.name.split('.').at(-1) ?? '')) return 'is refused for another reason';
  return field.choices.every((choice) => text.includes(choice)) ? null : 'is refused without the valid values';
}

describe('a bad value is refused or kept as it is, and never makes a request fail', () => {
  const endpoints = [...ENDPOINTS, ...runnerRoutes({ core: {} as never, layers: [] })].filter(
    (one) => schemasOf(one).length > 0,
  );

  it.each(endpoints.map((one) => [`${one.method} ${one.path}`, one] as const))('in %s', async (_name, endpoint) => {
    const own = endpoint.path.endsWith('/recover') ? { ...examples, id: '0'.repeat(16) } : examples;
    const key = endpoint.path.startsWith('/v1/session') && { key: `qkey_${'0'.repeat(64)}` };
    // This node is also the server of connections, and verifies their token.
    const verified = endpoint.path.startsWith('/v1/gitlab-connections') && { token: runnerToken };
    const labels = endpoint.path === CANCEL_BY_LABEL && { 'labels.*': { x: 'x' } };
    const repository = endpoint.path === '/v1/repositories' && { url: `${url}/team/app` };
    const ids = endpoint.path.startsWith('/v1/')
      ? { ...own, ...key, ...verified, ...labels, ...repository }
      : { ...own, id: '1', token: runnerToken };
    const schemas = schemasOf(endpoint);
    const valid: Request = Object.fromEntries(schemas.map(([part, schema]) => [part, smallestValue(schema, ids)]));
    const faults: string[] = [];
    for (const [part, schema] of schemas) {
      for (const field of stringFields(schema, ids, part === 'body' ? 'skipped' : 'asText')) {
        for (const [what, suffix] of Object.entries(REPEATS_SPEC.test(endpoint.path) ? NEVER_VALID : SUFFIXES)) {
          if (part === 'headers' && what in NEVER_VALID) continue;
          const value = field.example + (part === 'headers' ? suffix.trim() : suffix);
          const answer = await call(endpoint, { ...valid, [part]: field.with(value) });
          const fault = faultOf(endpoint, part, field, value, answer);
          if (fault !== null) faults.push(`${what} in ${part} ${field.name} ${fault}: ${answer.text.slice(0, 200)}`);
        }
      }
    }
    expect(faults).toEqual([]);
  });

  it('in the paths and queries of the registry', async () => {
    const digest = digestOf('{}');
    // Each bad value takes the place of §.
    const paths = [
      '_catalog?n=1§',
      '_catalog?last=x§',
      'x/app§/tags/list',
      'x§/app/tags/list',
      'x/app/manifests/1§',
      'x/app/manifests/1?tag=x§',
      `x/app/blobs/${digest}§`,
      `x/app/referrers/${digest}?artifactType=x§`,
      'x/app/blobs/uploads/x§',
      `x/app/blobs/uploads/x§?digest=${digest}`,
      `x/app/blobs/uploads/?digest=${digest}§`,
      `x/app/blobs/uploads/?mount=${digest}&from=x§`,
      'x/app/blobs/uploads/?digest-algorithm=sha256§',
    ];
    for (const [what, suffix] of Object.entries(SUFFIXES)) {
      for (const method of ['GET', 'POST', 'PUT', 'PATCH', 'DELETE']) {
        for (const path of paths) {
          const answer = await send(
            method,
            `/v2/${path.replace('§', encode(suffix))}`,
            {},
            method === 'GET' ? null : '{}',
          );
          expect(answer.status, `${what} in ${method} ${path}`).toBeLessThan(500);
        }
      }
    }
  });

  it('in a manifest', async () => {
    const push = async (fields: object) => {
      const type = { 'content-type': 'application/vnd.oci.image.manifest.v1+json' };
      return (await send('PUT', '/v2/x/app/manifests/1', type, JSON.stringify(imageOf('{}', fields)))).status;
    };
    const blob = { digest: digestOf('{}'), size: 2 };
    expect(await push({})).toBe(201);
    for (const suffix of [...Object.values(NEVER_VALID), SUFFIXES['a long text']]) {
      const type = `a/b${suffix}`;
      const wrong = { ...blob, digest: blob.digest + suffix };
      const all = [
        { mediaType: type },
        { artifactType: type },
        { config: { ...blob, mediaType: type } },
        { layers: [wrong] },
        { subject: wrong },
      ];
      for (const fields of all) {
        expect(await push(fields), `for ${JSON.stringify(fields)}`).toBe(400);
      }
    }
    expect(await push({ annotations: { a: '\ud800' } })).toBe(400);
    for (const size of [-1, 0.5, 2 ** 53]) expect(await push({ layers: [{ ...blob, size }] })).toBe(400);
  });

  it('in every method of gRPC', async () => {
    const client = new GrpcClient((await cluster().node(0).requireFile()).grpc ?? '', token);
    onTestFinished(() => client.close());
    const context = { host: {}, core: {}, logger: {}, settings: { cacheProperties: [] } };
    const faults: string[] = [];
    for (const { service } of await layerServices(LAYERS, context as never)) {
      const calls = client.service(service) as unknown as Record<
        string,
        (request: object) => Promise<unknown> | AsyncIterable<unknown>
      >;
      for (const { localName, input, methodKind } of service.methods) {
        const isStream = methodKind === 'client_streaming' || methodKind === 'bidi_streaming';
        for (const field of messageFields(input)) {
          for (const [what, suffix] of Object.entries(SUFFIXES)) {
            const request = { ...VALID_MESSAGE, ...field.with(`x${suffix.toWellFormed()}`) };
            const answer = calls[localName]!(isStream ? ReadableStream.from([request]) : request);
            await (answer instanceof Promise ? answer : Array.fromAsync(answer)).catch(({ code }: { code: status }) => {
              if (code === status.INTERNAL || code === status.UNKNOWN)
                faults.push(`${what} in ${localName} ${field.name}`);
            });
          }
        }
      }
    }
    expect(faults).toEqual([]);
    const event = { eventTime: { seconds: 1n }, event: { case: 'invocationAttemptStarted', value: {} } } as const;
    const started = { projectId: 'x\0x', buildEvent: { streamId: { invocationId: 'x' }, event } };
    await expect(client.service(PublishBuildEvent).publishLifecycleEvent(started)).rejects.toThrow(
      'must not contain NUL',
    );
  });
});
