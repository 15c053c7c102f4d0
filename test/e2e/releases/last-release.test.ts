import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { glob, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gunzipSync } from 'node:zlib';
import { expect, it, onTestFinished } from 'vitest';
import { THIS_BOOT } from '../../../node/platform/this-boot.ts';
import { LATEST_LEVEL } from '../../../src/state/tables/cluster-level.ts';
import { LAST_RELEASE } from '../../releases/releases.ts';
import { expectStatus, type NodeApi } from '../../support/nodes/node-api.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder } from '../../support/temp-folder.ts';

/** A part of test/releases/check that needs no Python. test/releases/README.md describes the recorded files. */

interface Recorded {
  readonly stoppedAt: number;
  /** What the release returned, by the path of a request or by another description. */
  readonly reads: Readonly<Record<string, object>>;
  readonly bytes: Readonly<Record<string, object>>;
  /** A job that ended while no node ran, or a queued one, with its standard output. */
  readonly away: readonly (readonly [job: string, stdout: string])[];
  readonly goesOn: Recorded['away'];
  /** The id of the runner, which is drained. */
  readonly drained: string;
}

const FOLDER = join(import.meta.dirname, '../../releases');
const ANY_PORTS = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'];

it(`opens the data folder of version ${LAST_RELEASE.version} without loss, raises its level and continues its work`, async () => {
  const expected = await readFile(join(FOLDER, LAST_RELEASE.commit, 'expected.json'), 'utf8');
  const recorded = (JSON.parse(expected) as { one: Recorded }).one;
  const { api } = await startOnRecordedData(recorded.stoppedAt);
  await expectOutputs(api, recorded.away);

  // The workloads filter and sort lists before they record them.
  const reads = Object.entries({ ...recorded.reads, ...recorded.bytes }).filter(
    ([path, value]) => path.startsWith('/') && !Array.isArray(value),
  );
  expect(reads.length).toBeGreaterThan(100);
  await expectReads(api, reads);

  expect(await api.cluster()).toMatchObject({ level: LAST_RELEASE.level });
  await expect.poll(async () => (await api.http.post('/v1/cluster/upgrade', {})).status).toBe(200);
  expect(await api.cluster()).toMatchObject({ level: LATEST_LEVEL, upgrade: null });
  await expectReads(api, reads);

  expectStatus(await api.http.post(`/v1/runners/${recorded.drained}/undrain`, {}), 200);
  const { id } = await api.submit({ command: ['echo', 'new'] });
  await expectOutputs(api, [...recorded.goesOn, [id, 'new\n']]);
});

/** Records expire, so the clock of the node continues from the end of the recording. */
async function startOnRecordedData(stoppedAt: number): Promise<NodeProcess> {
  const folder = await makeTempFolder('last-release');
  const clock = pathToFileURL(join(FOLDER, 'harness/shift-clock.mjs')).href;
  // The environment of a test's node has no NODE_OPTIONS.
  const prefix = ['sh', '-c', 'NODE_OPTIONS=$0 exec "$@"', `--import=${clock}`];
  const env = { CLOCK_SHIFT_MS: String(stoppedAt + 2000 - Date.now()) };
  const node = new NodeProcess({ name: 'one', folder: folder.path, place: { prefix, env, socketPath: null } });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(`${node.logTail()}\n`);
    node.destroy();
    await folder.remove();
  });
  const input = gunzipSync(await readFile(join(FOLDER, LAST_RELEASE.commit, 'data.tar.gz')));
  execFileSync('tar', ['-xf', '-', '-C', folder.path, 'one'], { input });
  await rename(join(folder.path, 'one'), node.dataDir);
  // The file names the ports and processes of the recording.
  await rm(join(node.dataDir, 'node.json'), { force: true });
  await moveOutcomesToThisBoot(node.dataDir);
  await node.start('dev', ANY_PORTS);
  return node;
}

/** An unreported success from another boot counts as lost, and the recording was made during another boot. */
async function moveOutcomesToThisBoot(dataDir: string): Promise<void> {
  for await (const path of glob(join(dataDir, 'runner/attempts/*/outcome'))) {
    const outcome = JSON.parse(await readFile(path, 'utf8')) as object;
    await writeFile(path, JSON.stringify({ ...outcome, boot: THIS_BOOT, checksum: undefined }));
  }
}

/** Downloads are recorded by their hash. Responses may have additional fields. */
async function expectReads({ http }: NodeApi, reads: readonly (readonly [string, object])[]): Promise<void> {
  for (const [path, value] of reads) {
    const response = await fetch(http.url + path);
    const body = Buffer.from(await response.arrayBuffer());
    const actual: unknown =
      'sha256' in value
        ? { size: body.length, sha256: createHash('sha256').update(body).digest('hex') }
        : JSON.parse(body.toString());
    expect.soft(actual, path).toMatchObject(value);
  }
}

async function expectOutputs(api: NodeApi, jobs: Recorded['away']): Promise<void> {
  for (const [id, stdout] of jobs) {
    expect(await api.waitFinal(id)).toMatchObject({ state: 'succeeded', attempts: [{}] });
    expect(await api.logs(id, 'stream=stdout')).toBe(stdout);
  }
}
