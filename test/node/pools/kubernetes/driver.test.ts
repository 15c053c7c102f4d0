import { mkdir, readFile, writeFile } from 'node:fs/promises';
import type { IncomingHttpHeaders } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { pino } from 'pino';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { Driver } from '../../../../node/pools/driver.ts';
import type { KubernetesEngine } from '../../../../node/pools/engines.ts';
import { accessOfServiceAccount } from '../../../../node/pools/kubernetes/access.ts';
import { openDriver } from '../../../../node/pools/kubernetes/driver.ts';
import { kubernetesOptions } from '../../../../src/pools/driver-settings.ts';
import { ZERO } from '../../../../src/resources/resources.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { makeTempFolder, type TempFolder } from '../../../support/temp-folder.ts';

// The answers are shortened from those of Kubernetes 1.34.
type Answer = readonly [status: number, body: unknown];
const failure = (code: number, reason: string, message = ''): Answer => [code, { kind: 'Status', reason, message }];
const LABELS = { 'quorate/cluster': 'c1', 'quorate/pool': 'linux' };
const podWith = (status: object = {}, metadata: object = {}) => ({
  kind: 'Pod',
  metadata: { name: 'm1', namespace: 'work', uid: 'u1', labels: LABELS, ...metadata },
  status,
});
const listOf = (items: readonly object[], metadata = {}): Answer => [200, { kind: 'PodList', metadata, items }];

const MIB = 2 ** 20;
const REQUEST = { name: 'm1', token: 'qt_machine', workerArguments: ['--label', 'a=$(HOME)'] };
const { signal } = new AbortController();

let temp: TempFolder;
let server: ReturnType<typeof createServer>;
let url: string;
let certificate: string;
let answers: Answer[];
let seen: { method: unknown; url: URL; headers: IncomingHttpHeaders; body: unknown; isCertified: boolean }[];

beforeAll(async () => {
  temp = await makeTempFolder('kubernetes');
  const files = makeCertificate(temp.path);
  certificate = files.certificate;
  const tls = { cert: certificate, key: files.key, ca: certificate, requestCert: true, rejectUnauthorized: false };
  server = createServer(tls, (request, response) => {
    void text(request).then((body) => {
      const { method, headers } = request;
      const isCertified = (request.socket as TLSSocket).authorized;
      seen.push({ method, url: new URL(request.url!, url), headers, body: JSON.parse(body || 'null'), isCertified });
      const [status, content] = answers.shift() ?? listOf([]);
      response.writeHead(status).end(JSON.stringify(content));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
});

beforeEach(() => {
  answers = [];
  seen = [];
});

afterAll(async () => {
  server.close().closeAllConnections();
  await temp.remove();
});

function open(options: object = {}, engine: KubernetesEngine = {}): Driver {
  const own = engine.kubeconfig === undefined && { server: url, serverCa: certificate, tokenSecret: 'KUBE' };
  const labels = { os: 'linux', arch: 'aarch64', tools: 'go' };
  const machine = {
    total: { ...ZERO, cpuMilli: 2000, memoryBytes: 1024 * MIB, diskBytes: 1024 * MIB, gpu: 1 },
    labels,
  };
  const counts = { min: 0, max: 1, maxStarting: 1, spare: 0, spareFactor: 0, periods: [], cost: 1 };
  return openDriver({
    clusterId: 'c1',
    pool: 'linux',
    settings: { machine, ...counts, idleMs: 1000, startTimeoutMs: 60_000, lifetimeMs: 600_000 },
    options: kubernetesOptions.parse({ image: 'quorate:1', ...own, ...options }),
    engine,
    secret: (name) => Promise.resolve(`value-of-${name}\n`),
    folder: temp.path,
    logger: pino({ enabled: false }),
  });
}

async function kubeconfigWith(user: object, cluster: object = {}): Promise<KubernetesEngine> {
  const kubeconfig = join(temp.path, 'config');
  const file = {
    'current-context': 'x',
    contexts: [{ name: 'x', context: { cluster: 'c', user: 'u', namespace: 'work' } }],
    clusters: [{ name: 'c', cluster: { server: url, 'certificate-authority-data': btoa(certificate), ...cluster } }],
    users: [{ name: 'u', user }],
  };
  await writeFile(kubeconfig, JSON.stringify(file));
  return { kubeconfig };
}

describe('a Pod', () => {
  it('is restricted, protected from consolidation, and merged with the template', async () => {
    const container = { name: 'worker', resources: { requests: { cpu: '1' } }, env: [{ name: 'QUORATE_TOKEN' }] };
    const spec = { nodeSelector: { zone: 'a' }, securityContext: { runAsUser: null }, containers: [container] };
    answers = [[201, podWith()]];
    const driver = open({ namespace: 'work', template: { metadata: { labels: { 'quorate/pool': 'other' } }, spec } });
    expect(await driver.start(REQUEST, signal)).toEqual({ id: 'u1' });
    expect(seen[0]?.url.href).toBe(`${url}/api/v1/namespaces/work/pods?fieldValidation=Strict`);
    expect(seen[0]?.headers.authorization).toBe('Bearer value-of-KUBE');
    expect(seen[0]?.body).not.toHaveProperty('spec.securityContext.runAsUser');
    expect(seen[0]?.body).toHaveProperty('metadata.annotations', { 'karpenter.sh/do-not-disrupt': 'true' });
    const nodeSelector = { zone: 'a', 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'arm64' };
    expect(seen[0]?.body).toHaveProperty('spec.nodeSelector', nodeSelector);
    expect(seen[0]?.body).toMatchObject({
      metadata: { labels: LABELS },
      spec: {
        automountServiceAccountToken: false,
        restartPolicy: 'Never',
        activeDeadlineSeconds: 660,
        securityContext: { runAsNonRoot: true },
        containers: [
          {
            args: ['worker', '--label', 'a=$$(HOME)', '--data', '/var/lib/quorate-worker/data'],
            env: [
              { name: 'QUORATE_DISK_LIMIT', value: `${1792 * MIB}` },
              { name: 'QUORATE_TOKEN', value: 'qt_machine' },
              { name: 'QUORATE_FAIL_IF_INTERRUPTED', value: 'true' },
              { name: 'QUORATE_VARIABLE_SOURCES' },
            ],
            resources: {
              requests: { cpu: '1', memory: `${1408 * MIB}` },
              limits: { cpu: '2000m', 'nvidia.com/gpu': '1' },
            },
          },
        ],
      },
    });
  });

  async function containerWith(given: object, spec: object = {}) {
    answers = [[201, podWith()]];
    await open({ template: { spec: { ...spec, containers: [{ name: 'worker', ...given }] } } }).start(REQUEST, signal);
    const { body } = seen.at(-1)!;
    return (body as { spec: { containers: [{ env: { name: string; value?: string }[] }] } }).spec.containers[0];
  }

  it('requests no more than the limits of its template, and names only a limit that applies to its data', async () => {
    const limited = await containerWith({ resources: { limits: { memory: '1Gi', 'ephemeral-storage': '3Gi' } } });
    expect(limited).toHaveProperty('resources.requests.memory', `${1024 * MIB}`);
    expect(limited.env[0]).toHaveProperty('valueFrom.resourceFieldRef.resource', 'limits.ephemeral-storage');
    const unlimited = await containerWith({ resources: { limits: null } });
    const onVolume = await containerWith({}, { volumes: [{ name: 'quorate-data', ephemeral: {} }] });
    expect(JSON.stringify([unlimited, onVolume])).not.toContain('QUORATE_DISK_LIMIT');
  });

  it('says which of its variables come from a Secret', async () => {
    const env = [
      { name: 'TZ', value: 'UTC' },
      { name: 'MAP', valueFrom: { configMapKeyRef: {} } },
      { name: 'BOTH', value: '$(TZ) $(MAP)' },
      { name: 'DB', valueFrom: { secretKeyRef: {} } },
      { name: 'BUILT', value: '$(TZ) $(DB)' },
      { name: 'OTHER', value: '$(INJECTED)' },
    ];
    expect((await containerWith({ env })).env.at(-1)?.value).toBe('TZ,MAP,BOTH,!DB,!BUILT,!OTHER,@image');
    expect((await containerWith({ envFrom: [{ secretRef: {} }] })).env.at(-1)?.value).toBe('');
  });

  it('is checked by requests that change nothing', async () => {
    answers = [[201, podWith()], listOf([]), failure(404, 'NotFound')];
    expect(await open().check(REQUEST, signal)).toContain('in the namespace work');
    expect(seen[0]?.url.searchParams.get('dryRun')).toBe('All');
    expect(seen[2]).toMatchObject({ method: 'DELETE', body: { dryRun: ['All'] } });
  });

  it('is found by a repeated request, unless it is of another pool', async () => {
    answers = [failure(409, 'AlreadyExists'), listOf([podWith()]), failure(409, 'AlreadyExists'), listOf([])];
    expect(await open().start(REQUEST, signal)).toEqual({ id: 'u1' });
    await expect(open().start(REQUEST, signal)).rejects.toMatchObject({ kind: 'refused' });
  });

  it('is deleted by its uid, and only if it is of the pool', async () => {
    answers = [listOf([]), listOf([podWith()]), failure(409, 'Conflict')];
    await open().stop({ id: 'u1', name: 'm1' }, signal);
    await open().stop({ id: 'u1', name: 'm1' }, signal);
    expect(seen.map(({ method }) => method)).toEqual(['GET', 'GET', 'DELETE']);
    expect(seen[2]?.body).toEqual({ preconditions: { uid: 'u1' } });
  });

  it.each([
    ['shortage', failure(403, 'Forbidden', 'pods "m1" is forbidden: exceeded quota: q, requested: pods=1')],
    ['refused', failure(403, 'Forbidden', 'pods is forbidden: User "nobody" cannot create resource "pods"')],
    ['refused', failure(400, 'BadRequest', 'strict decoding error: unknown field "spec.nodeSelecter"')],
    ['unreachable', failure(504, 'Timeout', 'request did not complete')],
  ])('fails as %s for %j', async (kind, answer) => {
    answers = [answer];
    const message = expect.stringContaining((answer[1] as { message: string }).message);
    await expect(open().start(REQUEST, signal)).rejects.toMatchObject({ kind, message });
  });

  it('has a token that no message quotes', async () => {
    answers = [failure(400, 'BadRequest', 'webhook denied the value qt_machine')];
    await expect(open().start(REQUEST, signal)).rejects.toThrow(/the value \*\*\*$/);
  });
});

describe('the list', () => {
  it('has all pages, and the reason of each Pod', async () => {
    const unscheduled = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: '0/1 nodes' };
    const inState = (state: object) => ({ containerStatuses: [{ name: 'worker', state }] });
    const first = [
      podWith({ phase: 'Pending', conditions: [unscheduled] }),
      podWith({ phase: 'Pending', ...inState({ waiting: { reason: 'ErrImagePull', message: 'not found' } }) }),
      podWith({ phase: 'Pending', ...inState({ waiting: { reason: 'ContainerCreating' } }) }),
    ];
    const second = [
      podWith({ phase: 'Failed', ...inState({ terminated: { exitCode: 137, reason: 'OOMKilled' } }) }),
      podWith({ phase: 'Failed', reason: 'Evicted', message: 'low on memory' }),
      podWith({ phase: 'Unknown' }),
      podWith({ phase: 'Running' }, { deletionTimestamp: '2026-01-01T00:00:00Z' }),
    ];
    answers = [listOf(first, { continue: 'next' }), listOf(second)];
    expect((await open().list(signal)).map(({ state, message }) => [state, message])).toEqual([
      ['pending', 'Unschedulable: 0/1 nodes'],
      ['pending', 'ErrImagePull: not found'],
      ['pending', undefined],
      ['ended', 'container worker exited with 137: OOMKilled'],
      ['ended', 'Evicted: low on memory'],
      ['running', undefined],
      ['stopping', undefined],
    ]);
    const query = { labelSelector: 'quorate/cluster=c1,quorate/pool=linux', continue: 'next' };
    expect(Object.fromEntries(seen[1]!.url.searchParams)).toMatchObject(query);
  });

  const exited = (name: string, exitCode: number, reason = 'Error') => ({
    name,
    state: { terminated: { exitCode, reason, message: 'last line\n' } },
  });
  it.each([
    [
      'a dead worker beside an injected container',
      { phase: 'Running', containerStatuses: [{ name: 'proxy', state: { running: {} } }, exited('worker', 1)] },
      { state: 'ended', message: 'container worker exited with 1: Error: last line' },
    ],
    [
      'the end of the worker, not that of its sidecar',
      {
        phase: 'Failed',
        initContainerStatuses: [exited('proxy', 143)],
        containerStatuses: [exited('worker', 137, 'OOMKilled')],
      },
      { state: 'ended', message: 'container worker exited with 137: OOMKilled' },
    ],
    [
      'no end before the kubelet could publish its reason',
      { phase: 'Running', containerStatuses: [exited('worker', 0, 'Completed')] },
      { state: 'running' },
    ],
    [
      'an eviction, not the exit that it caused',
      { phase: 'Failed', reason: 'Evicted', message: 'Over the limit. ', containerStatuses: [exited('worker', 143)] },
      { state: 'ended', message: 'Evicted: Over the limit.' },
    ],
    [
      'a Pod that can never start',
      { phase: 'Pending', containerStatuses: [{ name: 'worker', state: { waiting: { reason: 'InvalidImageName' } } }] },
      { state: 'pending', message: 'InvalidImageName', problem: 'refused' },
    ],
  ])('shows %s', async (_, status, expected) => {
    answers = [listOf([podWith(status)])];
    expect(await open().list(signal)).toEqual([{ id: 'u1', name: 'm1', ...expected }]);
  });

  it('is filtered again, in case a gateway drops the selectors', async () => {
    const foreign = [undefined, { ...LABELS, 'quorate/cluster': 'c2' }, { ...LABELS, 'quorate/pool': 'other' }];
    const pods = [...foreign.map((labels) => podWith({}, { labels })), podWith({}, { name: 'm2', uid: 'u2' })];
    answers = [listOf(pods), listOf(pods)];
    expect(await open().list(signal)).toEqual([{ id: 'u2', name: 'm2', state: 'pending' }]);
    await open().stop({ id: 'u1', name: 'm1' }, signal);
    expect(seen.map(({ method }) => method)).toEqual(['GET', 'GET']);
  });

  it('is not taken to be empty when another server answers', async () => {
    answers = [[200, {}]];
    await expect(open().list(signal)).rejects.toMatchObject({ kind: 'unreachable' });
  });
});

describe('credentials', () => {
  it('of a service account are read again for each request', async () => {
    const folder = join(temp.path, 'account');
    await mkdir(folder);
    for (const name of ['token', 'ca.crt', 'namespace']) await writeFile(join(folder, name), 'first');
    const source = accessOfServiceAccount({ KUBERNETES_SERVICE_HOST: '::1' }, folder);
    expect(await source.read(signal)).toMatchObject({ server: 'https://[::1]:443', token: 'first' });
    await writeFile(join(folder, 'token'), 'second');
    expect(await source.read(signal)).toMatchObject({ token: 'second' });
  });

  it('may be a client certificate beside the kubeconfig', async () => {
    await open({}, await kubeconfigWith({ 'client-certificate': 'cert.pem', 'client-key': 'key.pem' })).list(signal);
    expect(seen[0]?.isCertified).toBe(true);
    expect(seen[0]?.url.pathname).toBe('/api/v1/namespaces/work/pods');
  });

  it('of a plugin are kept until the server refuses them', async () => {
    const calls = join(temp.path, 'calls');
    const script = `echo "$KUBERNETES_EXEC_INFO" >>"$CALLS"; echo '{"status":{"token":"t"}}'`;
    const exec = { apiVersion: 'v1', command: 'sh', args: ['-c', script], env: [{ name: 'CALLS', value: calls }] };
    const driver = open({}, await kubeconfigWith({ exec }));
    answers = [listOf([]), failure(401, 'Unauthorized')];
    await driver.list(signal);
    await expect(driver.list(signal)).rejects.toMatchObject({ kind: 'refused' });
    await driver.list(signal);
    expect(seen[2]?.headers.authorization).toBe('Bearer t');
    expect((await readFile(calls, 'utf8')).match(/"interactive":false/g)).toHaveLength(2);
  });

  it('of the member are not sent to the server of a pool', async () => {
    const engine = await kubeconfigWith({ token: 'member', 'client-certificate': 'cert.pem', 'client-key': 'key.pem' });
    await open({ server: url, serverCa: certificate, tokenSecret: 'KUBE' }, engine).list(signal);
    expect(seen[0]).toMatchObject({ isCertified: false, headers: { authorization: 'Bearer value-of-KUBE' } });
    expect(() => open({ server: url }, engine)).toThrow('must be set together');
  });

  it('are refused with a setting that is not supported, or for another namespace', async () => {
    const engine = await kubeconfigWith({ token: 't' }, { 'insecure-skip-tls-verify': true });
    await expect(open({}, engine).list(signal)).rejects.toThrow('insecure-skip-tls-verify is not supported');
    expect(() => open({ namespace: 'other' }, { namespace: 'work' })).toThrow('only the namespace work');
    expect(seen).toEqual([]);
  });
});
