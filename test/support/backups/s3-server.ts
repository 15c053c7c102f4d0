import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { S3Api } from '../../../node/platform/object-storage/s3-api.ts';
import { readS3Settings } from '../../../node/platform/object-storage/s3-settings.ts';
import { freePort } from '../free-address.ts';
import { makeTempFolder } from '../temp-folder.ts';
import { GiveUp, waitUntil } from '../wait-until.ts';

export const BUCKET = 'backups';
const KEY = { AWS_ACCESS_KEY_ID: 'backup-key', AWS_SECRET_ACCESS_KEY: 'secret-of-the-backup-key' };

export interface S3Server extends AsyncDisposable {
  readonly port: number;
  readonly env: Readonly<Record<'AWS_ACCESS_KEY_ID' | 'AWS_SECRET_ACCESS_KEY' | 'AWS_ENDPOINT_URL', string>>;
}

/**
 * SeaweedFS on loopback, with one bucket. It delays writes until 15 s after its start, so do other things first.
 * @param volumeMib the server can store about 30 times this size
 */
export async function startS3Server({ volumeMib = 64 } = {}): Promise<S3Server> {
  const folder = await makeTempFolder('s3');
  const names = ['s3', 'master', 'volume', 'filer'].flatMap((part) => [`${part}.port`, `${part}.port.grpc`]);
  const ports = await Promise.all(names.map(freePort));
  const [port = 0] = ports;
  const flags = [
    `dir=${folder.path}`,
    'ip=127.0.0.1',
    's3',
    's3.port.iceberg=0',
    'master.telemetry=false',
    'master.electionTimeout=100ms',
    'master.heartbeatInterval=20ms',
    `master.volumeSizeLimitMB=${volumeMib}`,
    'volume.max=32',
    'volume.minFreeSpace=0',
    ...['s3', 'filer'].map((part) => `${part}.localSocket=${join(folder.path, part)}.sock`),
    ...names.map((name, at) => `${name}=${ports[at]}`),
  ];
  return await serve('weed', ['server', ...flags.map((flag) => `-${flag}`)], { folder, port, env: KEY }, async () => {
    // No flag moves these.
    for (const [at, name] of names.entries())
      await rm(`/tmp/seaweedfs-${name.split('.')[0]}-grpc-${ports[at]}.sock`, { force: true });
  });
}

/** MinIO on loopback, with one bucket. */
export async function startMinio(): Promise<S3Server> {
  const folder = await makeTempFolder('minio');
  const port = await freePort();
  const env = {
    MINIO_ROOT_USER: KEY.AWS_ACCESS_KEY_ID,
    MINIO_ROOT_PASSWORD: KEY.AWS_SECRET_ACCESS_KEY,
    MINIO_BROWSER: 'off',
    MINIO_UPDATE: 'off',
  };
  return await serve('minio', ['server', '--quiet', '--address', `127.0.0.1:${port}`, 'data'], { folder, port, env });
}

async function serve(
  program: string,
  args: readonly string[],
  { folder, port, env: settings }: { folder: Awaited<ReturnType<typeof makeTempFolder>>; port: number; env: object },
  cleanUp = async (): Promise<void> => {},
): Promise<S3Server> {
  const server = spawn(program, args, {
    cwd: folder.path,
    env: { PATH: process.env['PATH'], HOME: folder.path, ...settings },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let log = '';
  server.stderr.on('data', (chunk: Buffer) => (log = `${log}${chunk.toString()}`.slice(-4000)));
  const closed = once(server, 'close');
  const stop = async (): Promise<void> => {
    server.kill('SIGKILL');
    await closed;
    await folder.remove();
    await cleanUp();
  };
  const env = { ...KEY, AWS_ENDPOINT_URL: `http://127.0.0.1:${port}` };
  const api = new S3Api(await readS3Settings(env), { bucket: BUCKET, retries: { count: 0, minMs: 0, maxMs: 0 } });
  await waitUntil(program, async () => {
    if (server.exitCode !== null) throw new GiveUp(log);
    (await api.send({ method: 'PUT', key: '', signal: AbortSignal.timeout(30_000) })).discard();
    return true;
  }).catch(async (error: unknown) => {
    await stop();
    throw error;
  });
  return { port, env, [Symbol.asyncDispose]: stop };
}
