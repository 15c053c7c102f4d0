import { execFile } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { JobView } from '../../../../src/api/views/views.ts';
import { runQuorate } from '../../../support/command-line/command-line.ts';
import type { TestCluster } from '../../../support/nodes/cluster.ts';
import type { NodeProcess } from '../../../support/nodes/node-process.ts';
import { secondsOf } from '../../support/timing.ts';

/** What the workloads with many files share. */

const FILES_OF_FOLDER = 100;
const PATIENCE_MS = 900_000;

/** Files of 4 KiB, which differ from each other and from those of other rounds. */
export function makeSmallFiles(folder: string, count: number, round: number): void {
  for (let n = 0; n < count; n += 1) {
    const within = join(folder, String(Math.floor(n / FILES_OF_FOLDER)));
    if (n % FILES_OF_FOLDER === 0) mkdirSync(within, { recursive: true });
    writeFileSync(join(within, String(n)), `${round} ${n} `.padEnd(4096, 'x'));
  }
}

/** The seconds of the work, which does not include writing earlier files to the disk. */
export async function secondsAfterSync(work: () => Promise<unknown>): Promise<number> {
  await promisify(execFile)('sync');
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
  const { api } = cluster.node(0);
  return secondsAfterSync(async () => {
    const { id } = await api.submit({ ...spec, constraints: [`host == ${host}`] });
    const { state, reason } = await api.waitFinal(id, PATIENCE_MS);
    if (state !== 'succeeded') throw new Error(`the job ${state}: ${reason}`);
  });
}

/** @returns the name of a worker that is ready, or null if this version has no workers */
export async function startWorker(cluster: TestCluster): Promise<string | null> {
  const { program } = cluster.node(0);
  const { stdout } = await runQuorate(['--help'], { program });
  if (!/ worker\b/.test(stdout)) return null;
  const worker = await cluster.launchWorker({ program });
  await cluster.runnerOf(worker);
  return worker.name;
}
