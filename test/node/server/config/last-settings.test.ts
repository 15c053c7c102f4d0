import { mkdir, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { NodeConfig } from '../../../../node/server/config/config.ts';
import { droppedProtections } from '../../../../node/server/config/dropped-protections.ts';
import { type NodeConfigRequest, loadNodeConfig } from '../../../../node/server/config/load-config.ts';
import type { RawSettings, NodeSettings } from '../../../../node/server/config/settings.ts';
import { makeCertificate } from '../../../support/certificate.ts';
import { makeTempFolder, type TempFolder } from '../../../support/temp-folder.ts';

let temp: TempFolder;
let data: string;

beforeEach(async () => {
  temp = await makeTempFolder('settings');
  data = join(temp.path, 'data');
  await mkdir(data);
});

afterEach(() => temp.remove());

/** Loads the configuration and stores the settings, as a node does. */
async function start(flags: RawSettings = {}, more: Partial<NodeConfigRequest> = {}): Promise<NodeConfig> {
  const defaults = { mode: 'up', file: undefined, env: {}, defaultDataDir: data, defaultLogLevel: 'info' } as const;
  const config = await loadNodeConfig({ ...defaults, flags, ...more });
  await writeFile(join(data, 'settings.json'), JSON.stringify(config.history.next));
  await writeFile(join(data, 'previous-settings.json'), JSON.stringify(config.history.previous));
  return config;
}

it('restarts with all settings of the last start, from every source, and stores no secret', async () => {
  const { certificateFile, keyFile, key } = makeCertificate(temp.path);
  const file = join(temp.path, 'config.json');
  await writeFile(file, JSON.stringify({ memory: '1GiB', mirror: ['docker.io'], runnerLease: '1m' }));
  const env = { QUORATE_NO_EXEC: '1', QUORATE_LABEL: 'zone=a', QUORATE_DEVICE: 'phone,env.SERIAL=1' };
  const tls = { httpTlsCert: relative('.', certificateFile), httpTlsKey: relative('.', keyFile) };
  const first = await start({ ...tls, isolation: ['sandbox'], cpu: '2', join: ['qj1_secret'] }, { file, env });
  const stored = JSON.stringify(first.history.next);
  for (const secret of ['qj1_secret', key.split('\n')[1]]) expect(stored).not.toContain(secret);

  const httpTls = { ...first.httpTls, certificateFile, keyFile };
  const expected = { ...first, join: [], httpTls, history: { ...first.history, last: 'used' } };
  expect(await start({ data })).toEqual(expected);
  expect(await start({ data })).toEqual(expected);
  expect(await start({ bootstrap: true, logLevel: 'debug' })).toMatchObject({ httpTls, logLevel: 'debug' });
});

it('uses only the given settings at any other start, so that settings can be removed', async () => {
  await start({ exec: false, cpu: '2' });
  const other = await start({ cpu: '3' });
  expect(other.exec).toBe('allowed');
  expect(other.history.dropped).toEqual([expect.stringContaining('--no-exec')]);
  const file = join(temp.path, 'empty.json');
  await writeFile(file, '{}');
  expect((await start({}, { file })).runner?.cpu).toBeNull();
});

it('names the former values of dropped protections, until the next start with settings', async () => {
  const { certificateFile, keyFile } = makeCertificate(temp.path);
  const tls = { httpTlsCert: certificateFile, httpTlsKey: keyFile };
  await start({ ...tls, isolation: ['sandbox', 'image'], exec: false, memory: '1GiB', labels: { a: '1', b: '2' } });
  const { dropped } = (await start({ cpu: '1' })).history;
  expect(dropped.map((detail) => detail.slice(detail.indexOf(' --') + 1))).toEqual([
    `--http-tls-cert ${certificateFile} --http-tls-key ${keyFile}`,
    '--isolation sandbox,image',
    '--no-exec',
    '--memory 1GiB',
    '--label a=1 --label b=2',
  ]);
  expect((await start({ data })).history.dropped).toEqual(dropped);
  expect((await start({ data })).history.dropped).toEqual(dropped);
  expect((await start({ cpu: '1' })).history.dropped).toEqual([]);
  expect((await start({ data })).history.dropped).toEqual([]);
});

it('refuses a restart whose settings no longer work or cannot be read, and names their file', async () => {
  await writeFile(join(data, 'settings.json'), '{"httpTlsCert":"/gone.pem","httpTlsKey":"/gone.key"}');
  await expect(start()).rejects.toThrow(/gone\.pem.*settings\.json/);
  await writeFile(join(data, 'settings.json'), '{"htt');
  await expect(start()).rejects.toThrow('settings.json');
  expect((await start({ cpu: '1' })).history.last).toBe('unknown');
});

it('restarts on the folder of an earlier version with its addresses', async () => {
  const file = { nodeId: 'n', http: '127.0.0.1:1', p2p: '127.0.0.1:2', grpc: null, pids: { node: 1, runner: null } };
  await writeFile(join(data, 'node.json'), JSON.stringify(file));
  expect(await start()).toMatchObject({ http: { port: 1 }, history: { last: 'unknown' } });
});

it.each<[NodeSettings, NodeSettings, string[]]>([
  [{ httpTlsCert: 'a', grpcTlsCert: 'a' }, {}, ['--http-tls-cert', '--grpc-tls-cert']],
  [{ httpTlsCert: 'a', cpu: 1 }, { httpTlsCert: 'b', cpu: 2 }, []],
  [{ isolation: ['sandbox', 'process'] }, { isolation: ['process', 'sandbox'] }, ['--isolation']],
  [{ isolation: ['sandbox'] }, { isolation: ['sandbox', 'process'] }, ['--isolation']],
  [{ isolation: ['process'] }, { isolation: ['sandbox', 'process'] }, []],
  [{ jobUser: 'ci' }, { jobUser: '0' }, ['--job-user']],
  [{ jobUser: 'ci' }, { jobUser: 'build' }, []],
  [{ cpu: 1, memory: 1, labels: { a: '' }, killJobs: true }, {}, ['--cpu', '--memory', '--kill-jobs', '--label']],
  [{ cpu: 1, jobUser: 'ci', exec: false }, { runner: false }, []],
  [{ runner: false, blobSpace: 1, blobCopies: 3 }, {}, ['--no-runner', '--blob-space', '--blob-copies']],
  [{ allowHosts: ['a'], blobCopies: 1 }, {}, []],
])('after %j, a start with %j drops %j', (before, now, flags) => {
  expect(
    droppedProtections({ raw: before, settings: before }, now).map((detail) => /--[\w-]+/.exec(detail)?.[0]),
  ).toEqual(flags);
});
