import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { JobView } from '../../../../src/api/views/views.ts';
import { runQuorate } from '../../../support/command-line/command-line.ts';
import type { TestCluster } from '../../../support/nodes/cluster.ts';
import type { NodeProcess } from '../../../support/nodes/node-process.ts';
import { distantPlace } from '../../support/distant-place.ts';
import { untilIdle } from '../../support/machine.ts';
import { secondsOf } from '../../support/timing.ts';
import type { Setting, Values } from '../workload.ts';

/** What the workloads with many files share. */

const FILES_OF_FOLDER = 100;
const ROUND_TRIP_MS = 20;
const PATIENCE_MS = 900_000;

/** Files of 4 KiB, which differ from each other and from those of other rounds. */
export function makeSmallFiles(folder: string, count: number, round: number): void {
  for (let n = 0; n < count; n += 1) {
    const within = join(folder, String(Math.floor(n / FILES_OF_FOLDER)));
    if (n % FILES_OF_FOLDER === 0) mkdirSync(within, { recursive: true });
    writeFileSync(join(within, String(n)), `${round} ${n} `.padEnd(4096, 'x'));
  }
}

/** Waits until earlier work has ended and its files are on the disk. */
export async function settle(): Promise<void> {
  await untilIdle();
  await promisify(execFile)('sync');
}

export async function secondsWhenSettled(work: () => Promise<unknown>): Promise<number> {
  await settle();
  return await secondsOf(work);
}

/** Uploads a folder with the command line, for a job that never starts. @returns the inputs of that job */
export async function upload(
  cluster: TestCluster,
  to: NodeProcess,
  folder: string,
): Promise<JobView['spec']['inputs']> {
  const env = { QUORATE_URL: to.api.http.url, QUORATE_TOKEN: await cluster.adminToken() };
  const args = ['submit', '--input', folder, '--not-before', '2099-01-01T00:00:00Z', '--json', '--', 'true'];
  const { code, stdout, stderr } = await runQuorate(args, { env, program: to.program, timeoutMs: PATIENCE_MS });
  if (code !== 0) throw new Error(`the folder was not uploaded: ${stderr}`);
  return (JSON.parse(stdout) as JobView).spec.inputs;
}

/** The seconds from the submission of a job for that machine to its success. */
export function secondsOfJob(cluster: TestCluster, host: string, spec: object): Promise<number> {
  return secondsWhenSettled(() => runJob(cluster, host, spec));
}

export async function runJob(cluster: TestCluster, host: string, spec: object): Promise<void> {
  const { api } = cluster.node(0);
  const { id } = await api.submit({ ...spec, constraints: [`host == ${host}`] });
  const { state, reason } = await api.waitFinal(id, PATIENCE_MS);
  if (state !== 'succeeded') throw new Error(`the job ${state}: ${reason}`);
}

/**
 * Starts a worker beside the members and a distant one, as far as this version and this machine allow.
 * @returns a function that measures a job on each, as `worker` and `distant`
 */
export async function startWorkers(
  cluster: TestCluster,
  { program, resources }: Setting,
): Promise<(spec: object) => Promise<Values>> {
  if (await hasWorkers(program)) {
    await cluster.launchWorker({ name: 'worker', program });
    const place = await distantPlace(cluster, ROUND_TRIP_MS, resources);
    if (place !== null) await cluster.launchWorker({ name: 'distant', program, place });
  }
  for (const worker of cluster.workers) await cluster.runnerOf(worker);
  return async (spec) => {
    const seconds: Record<string, number> = {};
    for (const { name } of cluster.workers) seconds[name] = await secondsOfJob(cluster, name, spec);
    return seconds;
  };
}

export async function hasWorkers(program: string): Promise<boolean> {
  return / worker\b/.test((await runQuorate(['--help'], { program })).stdout);
}
