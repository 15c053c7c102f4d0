import { createServer } from 'node:net';
import { chmod, mkdir, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_TIMING, type NodeConfig } from '../../../../node/server/config/config.ts';
import { defaultDataDir } from '../../../../node/server/config/default-data-dir.ts';
import { type NodeConfigRequest, loadNodeConfig } from '../../../../node/server/config/load-config.ts';
import { FLAG_OF, SETTING_NAMES, variableOf } from '../../../../node/server/config/settings.ts';
import { makeTempFolder, type TempFolder } from '../../../support/temp-folder.ts';

let temp: TempFolder;
let data: string;

beforeEach(async () => {
  temp = await makeTempFolder('config');
  data = join(temp.path, 'data');
});

afterEach(() => temp.remove());

function load(request: Partial<NodeConfigRequest> = {}): Promise<NodeConfig> {
  return loadNodeConfig({
    mode: 'up',
    flags: {},
    file: undefined,
    env: {},
    defaultDataDir: data,
    defaultLogLevel: 'info',
    ...request,
  });
}

async function configFile(value: unknown): Promise<string> {
  const path = join(temp.path, 'quorate.json');
  await writeFile(path, typeof value === 'string' ? value : JSON.stringify(value));
  return path;
}

async function lastStart(addresses: { http: string; p2p: string; grpc: string | null }): Promise<void> {
  await mkdir(data, { recursive: true });
  const file = { nodeId: 'n', ...addresses, pids: { node: 1, runner: null } };
  await writeFile(join(data, 'node.json'), JSON.stringify(file));
}

/** A port of this machine that is taken until the test closes it. */
async function takenPort(): Promise<{ readonly port: number; release(): Promise<void> }> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return { port: address.port, release: () => new Promise((resolve) => server.close(() => resolve())) };
}

describe('the configuration of a node', () => {
  it('is complete with only the defaults', async () => {
    expect(await load()).toEqual({
      bulk: { host: '127.0.0.1', port: 8753 },
      engines: {},
      traces: null,
      exec: 'allowed',
      blobs: { spaceBytes: 64 * 1024 ** 3, copies: 2 },
      dataDir: data,
      mode: 'up',
      bootstrap: false,
      join: [],
      http: { host: '127.0.0.1', port: 8750 },
      p2p: { host: '127.0.0.1', port: 8751 },
      grpc: { host: '127.0.0.1', port: 8752 },
      httpTls: null,
      grpcTls: null,
      advertise: [],
      httpUrl: null,
      allowedHosts: [],
      allowedOrigins: [],
      layers: { fetchHosts: [], cacheProperties: [], clientEnv: [] },
      mirrors: [],
      runner: {
        cpu: null,
        gpu: 0,
        memoryBytes: null,
        resources: {},
        devices: [],
        labels: {},
        isolations: ['process', 'sandbox', 'image'],
        namedIsolations: [],
        sandboxPaths: [],
        jobUser: null,
      },
      onStop: 'keepJobs',
      firstTokens: 'values',
      logLevel: 'info',
      timing: DEFAULT_TIMING,
      history: { last: 'none', dropped: [], next: {}, previous: {} },
    });
  });

  it('knows which isolations were named, and normalizes the folders of sandboxes', async () => {
    const { runner } = await load({ env: { QUORATE_ISOLATION: 'sandbox', QUORATE_SANDBOX_PATH: '/opt/a/,/etcetera' } });
    expect(runner).toMatchObject({ namedIsolations: ['sandbox'], sandboxPaths: ['/opt/a', '/etcetera'] });
  });

  it('prefers flags to the environment, and the environment to the file', async () => {
    const file = await configFile({ cpu: 1, memory: '1GiB', http: '127.0.0.1:1', labels: { from: 'file' } });
    const env = { QUORATE_CPU: '2', QUORATE_HTTP: '127.0.0.1:2', QUORATE_LABEL: 'from=env,zone=a' };
    const config = await load({ file, env, flags: { http: '127.0.0.1:3' } });
    expect(config.http.port).toBe(3);
    expect(config.runner).toMatchObject({ cpu: 2, memoryBytes: 2 ** 30, labels: { from: 'env', zone: 'a' } });
  });

  it('reads every setting equally from the environment, flags and a file', async () => {
    const texts = {
      data,
      http: '127.0.0.1:1',
      p2p: '127.0.0.1:2',
      grpc: '[::1]:3',
      cpu: '1.5',
      gpu: '2',
      memory: '512MiB',
      logLevel: 'debug',
      advertiseUrl: 'https://a.example:8750/',
      tick: '5ms',
      election: '1s',
      heartbeat: '100ms',
      runnerLease: '5s',
      runnerLostAfter: '6s',
      compareState: '7s',
    };
    const lists = {
      join: ['10.0.0.1:8751', 'qj1_abc'],
      advertise: ['a.example:1'],
      allowHosts: ['b.example'],
      allowOrigins: ['https://c.example'],
      mirror: ['docker.io', 'd.example:5000'],
    };
    const flags = { ...texts, ...lists, labels: { zone: 'a' }, killJobs: true };
    const env: Record<string, string> = { QUORATE_KILL_JOBS: '1', QUORATE_LABEL: 'zone=a' };
    for (const [name, text] of Object.entries(texts)) env[variableOf(name as keyof typeof texts)] = text;
    for (const [name, items] of Object.entries(lists)) env[variableOf(name as keyof typeof lists)] = items.join(', ');
    const byFlags = await load({ flags });
    expect(byFlags).toMatchObject({
      join: lists.join,
      mirrors: [{ name: 'docker.io' }, { name: 'd.example:5000', origin: 'https://d.example:5000' }],
      grpc: { host: '::1', port: 3 },
      runner: { cpu: 1.5, gpu: 2, memoryBytes: 512 * 2 ** 20, labels: { zone: 'a' } },
      httpUrl: 'https://a.example:8750',
      onStop: 'killJobs',
      timing: { tickMs: 5, electionMs: 1000, heartbeatMs: 100, leaseMs: 5000, lostAfterMs: 6000, compareMs: 7000 },
    });
    expect(await load({ env })).toEqual({ ...byFlags, history: expect.anything() as unknown });
    expect(await load({ file: await configFile(flags) })).toEqual(byFlags);
  });

  it('shortens the heartbeat with the election timeout', async () => {
    const { timing } = await load({ flags: { election: '150ms' } });
    expect(timing).toMatchObject({ electionMs: 150, heartbeatMs: 37 });
    expect((await load({ flags: { election: '2s' } })).timing.heartbeatMs).toBe(DEFAULT_TIMING.heartbeatMs);
  });

  it('disables commands in running jobs by a flag, a variable and the file', async () => {
    expect((await load({ flags: { exec: false } })).exec).toBe('disabled');
    expect((await load({ env: { QUORATE_NO_EXEC: 'true' } })).exec).toBe('disabled');
    expect((await load({ file: await configFile({ exec: false }) })).exec).toBe('disabled');
  });

  it('turns the runner off by its flag, its variable and the file', async () => {
    expect((await load({ flags: { runner: false } })).runner).toBeNull();
    expect((await load({ env: { QUORATE_NO_RUNNER: 'true' } })).runner).toBeNull();
    expect((await load({ env: { QUORATE_NO_RUNNER: '0' } })).runner).not.toBeNull();
    expect((await load({ file: await configFile({ runner: false }) })).runner).toBeNull();
  });

  it('has a variable for each flag', () => {
    expect(SETTING_NAMES.map(variableOf)).toContain('QUORATE_RUNNER_LOST_AFTER');
    expect(new Set(SETTING_NAMES.map(variableOf)).size).toBe(SETTING_NAMES.length);
    expect(Object.values(FLAG_OF).every((flag) => flag.startsWith('--'))).toBe(true);
  });

  it('ignores unrelated and empty variables', async () => {
    const env = {
      QUORATE_URL: 'http://x',
      QUORATE_TOKEN: 't',
      QUORATE_JOB_ID: 'j',
      QUORATE_FLAGS: '-x',
      QUORATE_CPU: '',
    };
    expect(await load({ env })).toEqual(await load());
  });

  it('reads a join token from a file, so that it need not be in the arguments', async () => {
    const path = join(temp.path, 'join.token');
    await writeFile(path, 'qj1_secret\n');
    expect((await load({ flags: { join: [`@${path}`] } })).join).toEqual(['qj1_secret']);
    await expect(load({ flags: { join: [`@${path}.gone`] } })).rejects.toMatchObject({ code: 'invalidRequest' });
  });

  it('scales the time until a runner is lost with its lease', async () => {
    const { timing } = await load({ flags: { runnerLease: '20s' } });
    expect(timing).toMatchObject({ leaseMs: 20_000, lostAfterMs: 30_000 });
  });

  it('ends jobs with the node in dev, and keeps them in up', async () => {
    expect((await load({ mode: 'dev' })).onStop).toBe('killJobs');
    expect((await load({ mode: 'up' })).onStop).toBe('keepJobs');
    expect((await load({ mode: 'up', flags: { killJobs: true } })).onStop).toBe('killJobs');
  });

  it('uses the XDG state folder when no folder is given', () => {
    expect(defaultDataDir({ XDG_STATE_HOME: '/var/state' })).toBe('/var/state/quorate');
    expect(defaultDataDir({ XDG_STATE_HOME: 'relative' })).toBe(join(homedir(), '.local/state/quorate'));
    expect(defaultDataDir({})).toBe(join(homedir(), '.local/state/quorate'));
  });
});

describe('a node that was started before', () => {
  it('uses its previous addresses by default', async () => {
    await lastStart({ http: '127.0.0.1:4001', p2p: '0.0.0.0:4002', grpc: null });
    expect(await load()).toMatchObject({
      http: { host: '127.0.0.1', port: 4001 },
      p2p: { host: '0.0.0.0', port: 4002 },
      grpc: { host: '127.0.0.1', port: 8752 },
    });
  });

  it('prefers a flag, a variable or the file to its previous addresses', async () => {
    await lastStart({ http: '127.0.0.1:4001', p2p: '127.0.0.1:4002', grpc: '127.0.0.1:4003' });
    const file = await configFile({ grpc: '127.0.0.1:5003' });
    const config = await load({ flags: { http: '127.0.0.1:5001' }, env: { QUORATE_P2P: '127.0.0.1:5002' }, file });
    expect(config.http.port).toBe(5001);
    expect(config.p2p.port).toBe(5002);
    expect(config.grpc.port).toBe(5003);
  });

  it('reuses its previous port for port 0, and picks another if that is in use', async () => {
    const taken = await takenPort();
    const http = `127.0.0.1:${taken.port}`;
    await lastStart({ http, p2p: '127.0.0.1:4002', grpc: null });
    expect((await load({ flags: { http: '127.0.0.1:0' } })).http.port).toBe(0);
    await taken.release();
    expect((await load({ flags: { http: '127.0.0.1:0' } })).http.port).toBe(taken.port);
    expect((await load({ flags: { http: '[::1]:0' } })).http).toEqual({ host: '::1', port: 0 });
  });

  it('refuses to start when its node file is damaged', async () => {
    await mkdir(data);
    await writeFile(join(data, 'node.json'), '{"half":');
    await expect(load()).rejects.toMatchObject({ name: 'Fault', code: 'corrupt' });
  });
});

describe('an invalid setting', () => {
  it.each([
    [{ http: 'localhost' }, '--http', /HOST:PORT/],
    [{ p2p: '1.2.3.4:99999' }, '--p2p', /65535/],
    [{ cpu: 'many' }, '--cpu', /number/],
    [{ gpu: '0.5' }, '--gpu', /whole number/],
    [{ cpu: '0' }, '--cpu', /./],
    [{ memory: '1 gig' }, '--memory', /512MiB/],
    [{ memory: '0' }, '--memory', /./],
    [{ logLevel: 'loud' }, '--log-level', /trace, debug/],
    [{ join: ['nonsense'] }, '--join', /qj1_/],
    [{ isolation: ['image'] }, '--isolation', /process or sandbox/],
    [{ adbServer: 'adb.example:0' }, '--adb-server', /the port/],
    [{ adbServer: 'adb.example:1', resources: { android: 1 } }, '--adb-server', /another name/],
    [{ adbServer: 'adb.example:1', devices: ['android,env.A=b'] }, '--adb-server', /another name/],
    [{ sandboxPath: ['tools'] }, '--sandbox-path', /absolute/],
    [{ sandboxPath: ['/opt/..'] }, '--sandbox-path', /must not be/],
    [{ sandboxPath: ['/etc/ssl'] }, '--sandbox-path', /must not be/],
    [{ advertise: ['host:0'] }, '--advertise', /HOST:PORT/],
    [{ allowOrigins: ['*'] }, '--allow-origin', /https:/],
    [{ allowOrigins: ['https://jobs.example/page'] }, '--allow-origin', /without a path/],
    [{ advertiseUrl: 'https://user:secret@a.example' }, '--advertise-url', /URL without a path/],
    [{ runnerLease: '-1s' }, '--runner-lease', /duration/],
    [{ labels: { 'bad name!': 'x' } }, '--label', /./],
    [{ bootstrap: true, join: ['qj1_x'] }, '--bootstrap', /one of them/],
    [{ http: '127.0.0.1:9', p2p: '127.0.0.1:9' }, '--p2p', /different addresses/],
    [{ httpTlsKey: '/nowhere' }, '--http-tls-cert', /must be set together/],
    [{ httpTlsCert: '/nowhere', httpTlsKey: '/nowhere' }, '--http-tls-cert', /cannot be read/],
    [{ grpcTlsCert: '/nowhere' }, '--grpc-tls-key', /must be set together/],
    [{ grpcTlsCert: '/nowhere', grpcTlsKey: '/nowhere' }, '--grpc-tls-cert', /cannot be read/],
    [{ grpcTlsCert: '/etc/hostname', grpcTlsKey: '/etc/hostname' }, '--grpc-tls-key', /not a certificate/],
    [{ heartbeat: '200ms' }, '--election', /3 times/],
    [{ tick: '160ms' }, '--tick', /longer/],
    [{ runnerLease: '5s', runnerLostAfter: '5s' }, '--runner-lost-after', /longer/],
  ])('%j is refused with the name of its flag', async (flags, field, message) => {
    const error = await load({ flags }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ name: 'Rejection', code: 'invalidRequest', details: { field } });
    expect((error as Error).message).toMatch(message);
    expect((error as Error).message).toContain(field);
  });

  it('is read from files and variables as Windows saves them', async () => {
    const file = await configFile('\uFEFF{"http": "127.0.0.1:1"}\r\n');
    const env = { QUORATE_P2P: '127.0.0.1:2\r', QUORATE_GRPC: '"127.0.0.1:3"' };
    const { http, p2p, grpc } = await load({ file, env });
    expect([http, p2p, grpc].map(({ port }) => port)).toEqual([1, 2, 3]);
  });

  it('is refused with the name of its variable', async () => {
    await expect(load({ env: { QUORATE_HTTP: 'x' } })).rejects.toMatchObject({ details: { field: 'QUORATE_HTTP' } });
    await expect(load({ env: { QUORATE_LABEL: 'x' } })).rejects.toMatchObject({ details: { field: 'QUORATE_LABEL' } });
    await expect(load({ env: { QUORATE_BOOTSTRAP: 'maybe' } })).rejects.toThrow(
      'QUORATE_BOOTSTRAP must be true or false',
    );
  });

  it.each([
    ['{"htpp": "127.0.0.1:1"}', /htpp in .* is not a setting/],
    ['{"http": 8750}', /http in .* must be HOST:PORT/],
    ['{"labels": {"a": 1}}', /labels in .* a is not valid/],
    ['[1]', /must contain a JSON object/],
    ['{"http": ', /is not JSON/],
  ])('is refused in the file %s', async (text, message) => {
    await expect(load({ file: await configFile(text) })).rejects.toThrow(message);
  });

  it('is reported for a file that is missing or unreadable', async () => {
    await expect(load({ file: join(temp.path, 'gone.json') })).rejects.toThrow(/gone\.json does not exist/);
    await expect(load({ env: { QUORATE_CONFIG: temp.path } })).rejects.toMatchObject({ code: 'invalidRequest' });
    const unreadable = await configFile({});
    await chmod(unreadable, 0);
    if (process.getuid?.() !== 0) await expect(load({ file: unreadable })).rejects.toThrow(/configuration file/);
  });
});

describe('a node without authentication', () => {
  it.each(['0.0.0.0:8750', '[::]:8750', '10.1.2.3:8750', 'node-1:8750'])('does not listen on %s', async (http) => {
    const call = load({ mode: 'dev', flags: { http } });
    await expect(call).rejects.toMatchObject({ code: 'forbidden', details: { field: '--http' } });
  });

  it('refuses the public address of an earlier start with authentication', async () => {
    await lastStart({ http: '0.0.0.0:8750', p2p: '127.0.0.1:1', grpc: null });
    await expect(load({ mode: 'dev' })).rejects.toMatchObject({ code: 'forbidden' });
    expect((await load({ mode: 'up' })).http.host).toBe('0.0.0.0');
  });

  it('cannot join a cluster', async () => {
    await expect(load({ mode: 'dev', flags: { join: ['qj1_x'] } })).rejects.toMatchObject({ code: 'invalidRequest' });
  });
});

describe('engines', () => {
  it('come from kinds and from named settings, and dev has local', async () => {
    const env = { QUORATE_ENGINE: 'slurm,nomad', QUORATE_ENGINES: '{"mine": {"kind": "command", "command": ["x"]}}' };
    expect((await load()).engines).toEqual({});
    expect((await load({ mode: 'dev', env })).engines).toMatchObject({
      local: { kind: 'local' },
      slurm: { kind: 'slurm', settings: { program: ['quorate'] } },
      nomad: { kind: 'nomad' },
      mine: { kind: 'command', settings: { command: ['x'] } },
    });
  });

  it.each([
    [{ engine: ['docker'] }, '--engine must be one of local, '],
    [{ engine: ['command'] }, '--engine must not be command, which needs the setting command'],
    [{ engines: '{' }, '--engines must be JSON'],
    [
      { engines: { a: { kind: 'slurm', progam: [] } } },
      '--engines a.progam must not be set: slurm has no such setting',
    ],
    [{ engines: { '.a': { kind: 'slurm' } } }, '--engines .a '],
  ])('are refused as %j', async (flags, message) => {
    await expect(load({ flags })).rejects.toThrow(message);
  });
});
