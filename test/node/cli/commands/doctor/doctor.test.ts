import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { checkStoredData } from '../../../../../node/doctor/machine/stored-data.ts';
import { createNodeKey, encodeNodeKey, nodeIdOf } from '../../../../../node/platform/libp2p/identity.ts';
import { encodeVersioned } from '../../../../../node/platform/messages/member-protocol.ts';
import { VERSION } from '../../../../../node/platform/version.ts';
import { encodeJoinToken } from '../../../../../node/server/p2p/join-token.ts';
import type { ClusterView } from '../../../../../src/api/views/views.ts';
import { Fault, Rejection } from '../../../../../src/base/errors.ts';
import type { TokenId } from '../../../../../src/base/ids.ts';
import { makeCertificate } from '../../../../support/certificate.ts';
import { answerJson, answerProblem, FakeApi, refusedUrl } from '../../../../support/command-line/fake-api.ts';
import { ANY_PORTS, lineOf, linesOf, runRepairs } from '../../../../support/doctor.ts';
import { TestCluster } from '../../../server/p2p/support.ts';
import { useCommandLine } from '../../use-command-line.ts';
import { clusterView, memberView } from '../top/builders.ts';

const cli = useCommandLine();
const data = (): string => join(cli.folder, 'data');
const hostOf = (url: string): string => new URL(url).host;

/** Without a runner process and without a cluster. */
function doctor(flags: readonly string[] = [], env: Readonly<Record<string, string>> = {}) {
  const args = ['doctor', '--json', '--no-runner', '--data', data(), ...ANY_PORTS, ...flags];
  return cli.quorate(args, '', { QUORATE_URL: '', QUORATE_TOKEN: '', ...env });
}

function writeData(files: Readonly<Record<string, string>>): void {
  mkdirSync(data(), { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(data(), name), text, { mode: 0o600 });
}

const nodeKey = await createNodeKey();
const MEMBER = {
  'format.json': JSON.stringify({ version: 1, clusterId: 'c', nodeId: nodeIdOf(nodeKey) }),
  'cluster.key': randomBytes(32).toString('base64url'),
  'node.key': Buffer.from(encodeNodeKey(nodeKey)).toString('base64url'),
};

/** The folder of a healthy member, with these changes. Null removes a file. */
function writeMember(changes: Readonly<Record<string, string | null>> = {}): void {
  mkdirSync(join(data(), 'log/entries'), { recursive: true });
  writeData(MEMBER);
  for (const [name, text] of Object.entries(changes)) {
    if (text === null) rmSync(join(data(), name), { recursive: true });
    else writeData({ [name]: text });
  }
}

function joinToken(url: string, expiresAt: number): string {
  const token = { clusterId: 'c', key: randomBytes(32), id: 'i' as TokenId, secret: 's' };
  return encodeJoinToken({ ...token, addresses: [hostOf(url)], expiresAt });
}

/** Starts the network of a member that answers in this way. */
async function tokenOfMember(answer: () => Promise<Uint8Array>): Promise<string> {
  const cluster = new TestCluster();
  onTestFinished(() => cluster.close());
  const member = await cluster.start({ clusterId: 'c' });
  member.onJoin(answer);
  const token = { clusterId: 'c', key: cluster.key, id: 'i' as TokenId, secret: 's' };
  return encodeJoinToken({ ...token, addresses: member.addresses(), expiresAt: Date.now() + 3_600_000 });
}

describe('before the first start', () => {
  it('leaves nothing behind, and shows no check as passed that did not run', async () => {
    const { stdout, stderr } = await doctor();
    expect(stderr).toBe('');
    expect(readdirSync(cli.folder)).toEqual([]);
    expect(linesOf(stdout, 'settings')).toMatch(/^ok/);
    expect(linesOf(stdout, 'sync')).toMatch(/a sync takes \d/);
    for (const check of ['sandbox', 'image', 'limits', 'certificate', 'cluster', 'backup'] as const) {
      expect(linesOf(stdout, check)).toMatch(/^skipped: [^\n]+$/);
    }
  });

  it('finds that a start in an empty folder needs --bootstrap or --join', async () => {
    expect(linesOf((await doctor()).stdout, 'join')).toMatch(
      /^problem: .*no cluster yet.* --bootstrap OR \$ .* --join TOKEN/,
    );
  });

  it('does not expect an answer from the cluster that the node will create or serve', async () => {
    const url = await refusedUrl();
    const addressLines = async (...flags: readonly string[]) =>
      linesOf((await doctor(flags, { QUORATE_URL: url })).stdout, 'address');
    expect(await addressLines('--bootstrap')).not.toContain('problem');
    expect(await addressLines('--http', hostOf(url))).not.toContain('problem');
    expect(await addressLines('--bootstrap', '--url', url)).toContain('connection refused');
    writeMember();
    expect(await addressLines('--bootstrap')).toContain('connection refused');
  });

  it('prints each problem with its repair', async () => {
    const { code, stdout } = await cli.quorate(['doctor', '--data', data(), '--cpu', 'many'], '', { QUORATE_URL: '' });
    expect(code).toBe(1);
    expect(stdout).toMatch(/PROBLEM +settings +--cpu must be a number.*\n.*\n +\$ quorate up --help\n/);
    expect(stdout).toMatch(/skipped +space +\(also sync, .*\) it needs valid settings/);
    expect(stdout).toMatch(/\n1 problem, 0 warnings, \d+ checks skipped\n$/);
  });

  it('does not print an alternative as the next step', async () => {
    const { stdout } = await cli.quorate(['doctor', '--no-runner', '--data', data(), ...ANY_PORTS], '', {
      QUORATE_URL: '',
    });
    expect(stdout).toMatch(/\$ quorate up … --bootstrap\n +OR join a cluster.*:\n +\$ quorate up … --join TOKEN\n/);
  });

  it('reads the variables and the file of a node', async () => {
    writeFileSync(join(cli.folder, 'node.json'), '{"cpus": 2}');
    const ofFile = await doctor(['--config', join(cli.folder, 'node.json')]);
    expect(linesOf(ofFile.stdout, 'settings')).toMatch(/^problem: cpus in .* is not a setting/);
    expect(linesOf((await doctor([], { QUORATE_MEMORY: 'x' })).stdout, 'settings')).toMatch(/^problem: QUORATE_MEMORY/);
  });
});

describe('a broken machine', () => {
  it('has a port in use', async () => {
    const { code, stdout } = await doctor(['--grpc', hostOf(cli.api.url)]);
    expect(code).toBe(1);
    expect(linesOf(stdout, 'address')).toMatch(/^problem: the gRPC address \S+ is in use \$ ss -ltnp .*--grpc/m);
  });

  it('advertises an address at which nothing listens', async () => {
    const { stdout } = await doctor(['--advertise', hostOf(await refusedUrl())]);
    expect(linesOf(stdout, 'address')).toMatch(/^warning: --advertise .*connection refused/m);
  });

  it('has an expired certificate', async () => {
    const { certificateFile, keyFile } = makeCertificate(cli.folder, { validity: 'expired' });
    const { stdout } = await doctor(['--grpc-tls-cert', certificateFile, '--grpc-tls-key', keyFile]);
    expect(linesOf(stdout, 'certificate')).toMatch(/^problem: the certificate of gRPC, .* expired at/);
  });

  it('has a certificate for another name', async () => {
    const { certificateFile, keyFile } = makeCertificate(cli.folder, { hosts: ['one.test'] });
    const flags = ['--http-tls-cert', certificateFile, '--http-tls-key', keyFile, '--advertise-url'];
    const wrong = await doctor([...flags, 'https://two.test']);
    expect(linesOf(wrong.stdout, 'certificate')).toMatch(/^problem: .* is for DNS:one.test, not for two.test/);
    expect(linesOf((await doctor([...flags, 'https://one.test'])).stdout, 'certificate')).toMatch(/^ok/);
  });

  it('has the key of another certificate', async () => {
    const certificateFile = join(cli.folder, 'old.pem');
    writeFileSync(certificateFile, makeCertificate(cli.folder).certificate);
    const { stdout } = await doctor([
      '--http-tls-cert',
      certificateFile,
      '--http-tls-key',
      makeCertificate(cli.folder).keyFile,
    ]);
    expect(linesOf(stdout, 'certificate')).toMatch(/^problem: .*the key belongs to another certificate \$ openssl/);
  });

  it('has a join token that is cut short, has expired, or names no reachable member', async () => {
    const joining = async (token: string) => linesOf((await doctor(['--join', token])).stdout, 'join');
    const later = Date.now() + 3_600_000;
    expect(await joining(joinToken(cli.api.url, later))).toMatch(/^problem: .*another program listens there/);
    expect(await joining(joinToken(cli.api.url, later).slice(0, -4))).toMatch(/^problem: .*damaged or incomplete/);
    expect(await joining(joinToken(cli.api.url, 0))).toMatch(/^problem: .*expired at 1970.* \$ quorate cluster add/);
    expect(await joining(joinToken(await refusedUrl(), later))).toMatch(/^problem: no member .*connection refused/);
  });

  it.each([
    [new Rejection('tokenUsedUp', 'used up'), /^problem: used up \$ quorate cluster add$/],
    [new Rejection('wrongVersion', 'too old'), /^problem: too old \$ apt-get install/],
    [new Rejection('invalidRequest', 'malformed'), /^skipped: .*its version cannot check/],
    [new Fault('noLeader', 'no leader'), /^problem: no member could check the token: no leader/],
  ])('has a join token whose trial ends with %s', async (error, expected) => {
    const token = await tokenOfMember(() => Promise.reject(error));
    expect(linesOf((await doctor(['--join', token])).stdout, 'join')).toMatch(expected);
  });

  it('has a data folder from before a rotation, which a new join token does not repair', async () => {
    const token = await tokenOfMember(async () => encodeVersioned({ standing: 'none' }));
    writeMember();
    expect(linesOf((await doctor(['--join', token])).stdout, 'join')).toMatch(/^problem: .*refuse.* \$ quorate rejoin/);
  });

  it('lets everyone read its keys, until the repair has run', async () => {
    writeData({ 'cluster.key': 'k', 'admin.token': 't' });
    chmodSync(data(), 0o755);
    chmodSync(join(data(), 'cluster.key'), 0o644);
    const lines = linesOf((await doctor()).stdout, 'data');
    expect(lines).toMatch(/^problem: every user of this machine can read \S+cluster.key \$/);
    runRepairs(lines.split('\n')[0] ?? '');
    expect(linesOf((await doctor()).stdout, 'data')).not.toContain('problem');
  });

  it.each([
    [{ 'removed.json': '{}' }, /was removed from its cluster \$ quorate rejoin/],
    [{ 'wrong-state.json': '{}' }, /state differs/],
    [{ 'format.json': '{"version": 99}' }, /has format 99/],
    [{ 'format.json': '{' }, /format.json cannot be read/],
    [{ 'rejoin.json': '{' }, /rejoin.json cannot be read/],
    [{ 'cluster.key': null }, /cluster.key is missing/],
    [{ 'cluster.key': 'short' }, /cluster.key is damaged/],
    [{ 'other-keys.json': '{' }, /other-keys.json .*cannot be read/],
    [{ 'node.key': null }, /missing from node.key/],
    [{ 'node.key': 'x' }, /key cannot be decoded/],
    [{ log: null }, /the log is missing \$ quorate rejoin/],
    [{ 'node.json': '{' }, /node.json cannot be read \$ rm /],
  ])('has a data folder with %j', async (files, expected) => {
    writeMember(files);
    const { code, stdout } = await doctor();
    expect(code).toBe(1);
    expect(linesOf(stdout, 'data')).toMatch(expected);
  });

  it('has a join token of another cluster, or a rejoin whose token has expired', async () => {
    const token = joinToken(cli.api.url, 0);
    writeMember();
    expect((await doctor(['--join', token])).stdout).not.toMatch(/"check": ?"(data|join)",\s*"status": ?"problem"/);
    writeMember({ 'format.json': MEMBER['format.json'].replace('"c"', '"d"') });
    expect(linesOf((await doctor(['--join', token])).stdout, 'join')).toMatch(/^problem: .*different clusters/);
    writeMember({ 'rejoin.json': JSON.stringify({ token, nodeKey: 'k', succession: null, aside: 'aside-1' }) });
    expect(linesOf((await doctor()).stdout, 'join')).toMatch(/^problem: .*expired at .* \$ quorate rejoin/);
  });

  it('has the damaged file of a worker', async () => {
    writeData({ 'worker.json': '{' });
    expect((await checkStoredData(data(), 'quorate worker')).map(lineOf)).toEqual([
      expect.stringMatching(/^problem: .*cannot be read.* \$ rm \S+worker.json$/),
    ]);
  });

  it('has a file in place of the data folder', async () => {
    writeFileSync(data(), '');
    const { code, stdout } = await doctor();
    expect(code).toBe(1);
    expect(linesOf(stdout, 'data')).toMatch(/^problem: .*ENOTDIR.* --data FOLDER/);
  });

  it('does not take the file of a killed node for a running one', async () => {
    writeData({ 'lock.pid': `${process.pid}\n` });
    expect(linesOf((await doctor()).stdout, 'address')).toMatch(/is free/);
  });
});

describe('beside a running node', () => {
  beforeEach(async () => {
    const node = spawn('sh', ['-c', 'echo; read line', 'up']);
    onTestFinished(() => void node.kill());
    // At the event `spawn`, its command line may still be empty.
    await once(node.stdout, 'data');
    const address = hostOf(cli.api.url);
    const file = { nodeId: 'n1', http: address, p2p: address, grpc: null, pids: { node: node.pid, runner: null } };
    writeMember({ 'lock.pid': `${node.pid}`, 'node.json': JSON.stringify(file), 'admin.token': 'qt_revoked' });
    cli.api.handler = ({ path }, response) =>
      path === '/readyz'
        ? answerJson(response, { ready: true, missing: [] })
        : answerProblem(response, 401, 'unauthenticated');
  });

  it('finds no problem in a first admin token that was revoked', async () => {
    const { stdout } = await doctor();
    expect(linesOf(stdout, 'token')).toBe('');
    expect(linesOf(stdout, 'cluster')).toBe('skipped: it needs the token of an operator in QUORATE_TOKEN');
  });

  it('tries the addresses that the next start would add', async () => {
    const other = await FakeApi.start((_, response) => response.end());
    onTestFinished(() => other.close());
    const { stdout } = await doctor(['--http', hostOf(other.url)]);
    expect(linesOf(stdout, 'address')).toMatch(/^problem: the HTTP address \S+ is in use/m);
  });
});

describe('a broken cluster', () => {
  function serve(changes: Partial<ClusterView> = {}, date = new Date()): void {
    const self = memberView('n1', { http: cli.api.url, addresses: [hostOf(cli.api.url)], version: VERSION });
    cli.api.handler = ({ path }, response) => {
      response.setHeader('date', date.toUTCString());
      if (path === '/readyz') return answerJson(response, { ready: true, missing: [] });
      if (path === '/v1/cluster') return answerJson(response, clusterView([self], changes));
      return answerProblem(response, 403, 'forbidden');
    };
  }
  const ofCluster = (...flags: readonly string[]) => cli.quorate(['doctor', 'cluster', '--json', ...flags]);

  it('has a clock that is an hour behind', async () => {
    serve({}, new Date(Date.now() - 3_660_000));
    const { code, stdout } = await ofCluster();
    expect(code).toBe(1);
    expect(linesOf(stdout, 'clock')).toMatch(/^problem: the clock of \S+ is 1h.* behind .*timedatectl set-ntp true/);
  });

  it('skips what the token may not read', async () => {
    serve();
    const { stdout } = await ofCluster();
    expect([linesOf(stdout, 'runners'), linesOf(stdout, 'pools')]).toEqual(Array(2).fill('skipped: fake forbidden'));
  });

  it('has an address that refuses connections, beside one that works', async () => {
    serve();
    const { stdout } = await ofCluster('--url', `${await refusedUrl()},${cli.api.url}`);
    expect(linesOf(stdout, 'address')).toMatch(/^problem: .*connection refused.*\nok: .* is ready/);
    expect(linesOf(stdout, 'versions')).toMatch(/^ok/);
  });

  it('has an address of another program', async () => {
    cli.api.handler = (_, response) => response.end('<html>');
    const { stdout } = await ofCluster();
    expect(linesOf(stdout, 'address')).toMatch(/^problem: .*not as a node of Quorate does/);
    expect(linesOf(stdout, 'cluster')).toBe('skipped: no node answers');
    expect(cli.api.requests.map(({ headers }) => headers.authorization)).toEqual([undefined]);
  });

  it('has a certificate of an unknown authority', async () => {
    const { certificate: cert, key } = makeCertificate(cli.folder);
    const server = createServer({ cert, key }).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { stdout } = await ofCluster('--url', `https://127.0.0.1:${(server.address() as AddressInfo).port}`);
    expect(linesOf(stdout, 'certificate')).toMatch(/^problem: .*does not trust \$ export NODE_EXTRA_CA_CERTS/);
  });

  it('has a member whose port for other members is closed; its API is tried without the token', async () => {
    const other = await FakeApi.start((_, response) => answerJson(response, { ready: false, missing: ['why'] }, 503));
    onTestFinished(() => other.close());
    serve({ members: [memberView('n2', { http: other.url, addresses: [hostOf(await refusedUrl())] })] });
    const lines = linesOf((await ofCluster()).stdout, 'address');
    expect(lines).toMatch(/^problem: \S+ is not ready: why/m);
    expect(lines).toMatch(/^warning: p2p of n2 .*connection refused/m);
    expect(other.requests.map(({ headers }) => headers.authorization)).toEqual([undefined]);
  });

  it('has a member that is down, and suggests starting it before changing an address', async () => {
    const http = await refusedUrl();
    serve({ members: [memberView('n2', { http, addresses: [hostOf(http)], health: 'unreachable' })] });
    const lines = linesOf((await ofCluster()).stdout, 'address');
    expect(lines).toMatch(/^warning: p2p of n2 .* \$ quorate up --data FOLDER OR \$ quorate up … --advertise/m);
    expect(lines).not.toContain('--http');
  });

  it('has removed the node of the data folder while that was stopped', async () => {
    const joinLines = async () => linesOf((await doctor(['--url', cli.api.url])).stdout, 'join');
    writeMember();
    serve({ clusterId: 'c' });
    expect(await joinLines()).toMatch(/^problem: the cluster no longer has the member .* \$ quorate rejoin/);
    serve({ clusterId: 'c', members: [memberView(nodeIdOf(nodeKey), { http: null })] });
    expect(await joinLines()).toBe('');
    serve({ clusterId: 'other' });
    expect(await joinLines()).toBe('');
  });

  it('does not get the admin token of a data folder', async () => {
    serve();
    writeData({ 'admin.token': 'qt_of_the_folder' });
    await doctor(['--url', cli.api.url]);
    expect(new Set(cli.api.requests.map(({ headers }) => headers.authorization))).toEqual(new Set([undefined]));
  });
});

describe('--bundle', () => {
  const bundle = (): string => join(cli.folder, 'bundle.json');

  it('has no secret of the variables, the settings and the data folder, even if a log quotes them', async () => {
    const fresh = (): string => randomBytes(24).toString('base64url');
    const [aws, header, proxy, key, otherKey, engine, device, token] = Array.from({ length: 8 }, fresh);
    const tls = makeCertificate(cli.folder);
    writeData({ 'cluster.key': `${key}`, 'other-keys.json': JSON.stringify({ keys: [otherKey] }) });
    const quoted = [aws, header, proxy, key, otherKey, engine, device, token, btoa(`user:${aws}`)];
    const log = join(cli.folder, 'node.log');
    writeFileSync(log, `it began\n${quoted.map((text) => `it said ${text}\n`).join('')}${tls.key}it ended\n`);
    const { stdout } = await doctor(
      [
        '--bundle',
        bundle(),
        '--log',
        log,
        '--token',
        `${token}`,
        '--label',
        'rack=7',
        '--http-tls-cert',
        tls.certificateFile,
        '--http-tls-key',
        tls.keyFile,
        '--device',
        `phone,env.PIN=${device}`,
        '--engines',
        JSON.stringify({ own: { kind: 'command', command: ['x'], env: { LOGIN: engine } } }),
      ],
      {
        AWS_SECRET_ACCESS_KEY: `${aws}`,
        OTEL_EXPORTER_OTLP_HEADERS: `authorization=Bearer ${header}`,
        HTTPS_PROXY: `http://user:${proxy}@${hostOf(cli.api.url)}`,
      },
    );
    expect(linesOf(stdout, 'settings')).toMatch(/^ok/);
    const text = readFileSync(bundle(), 'utf8');
    const secrets = [...quoted, ...tls.key.split('\n').slice(1, -2)];
    expect(secrets.filter((secret) => text.includes(`${secret}`))).toEqual([]);
    expect(JSON.parse(text)).toMatchObject({ version: VERSION, settings: { labels: { rack: '7' } } });
    expect(text).toMatch(/AWS_SECRET_ACCESS_KEY[^]* cluster.key"[^]*it began[^]*it ended/);
    expect(statSync(bundle()).mode & 0o777).toBe(0o600);
  });

  it('is also written for settings that are refused', async () => {
    expect((await doctor(['--bundle', bundle(), '--cpu', 'many'])).code).toBe(1);
    expect(readFileSync(bundle(), 'utf8')).toContain('--cpu must be');
  });

  it('has no variable of a device whose setting is refused', async () => {
    await doctor(['--bundle', bundle()], { QUORATE_DEVICE: 'phone,env.PIN=planted,,' });
    expect(readFileSync(bundle(), 'utf8')).toMatch(/QUORATE_DEVICE must be(?![^]*planted)/);
  });

  it('is not written without a log that was named', async () => {
    const { code, stderr } = await doctor(['--bundle', bundle(), '--log', join(cli.folder, 'none')]);
    expect(code).toBe(1);
    expect(existsSync(bundle())).toBe(false);
    expect(stderr).toContain('no such file');
    expect((await doctor(['--log', 'file'])).code).toBe(2);
  });
});
