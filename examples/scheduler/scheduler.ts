/**
 * Runs each line that a command prints as a task on the cluster: node scheduler.ts 'sh list-tasks.sh'
 *
 * A task starts in a read-only copy of this folder. A task that fails is repeated on another machine. The log of each
 * try, and the files that it wrote to $QUORATE_OUTPUTS, are collected in results/.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { type JobView, QuorateClient } from 'quorate-client';
import { downloadOutputs, uploadFolder } from 'quorate-client/files';

const TASKS_AT_ONCE = 50;
const TRIES = 3;
const RESULTS = 'results';

interface Task {
  readonly number: number;
  readonly command: string;
}

const [, , discovery] = process.argv;
if (discovery === undefined) throw new Error('usage: scheduler.ts COMMAND');

// If this program runs in a job, the environment has the address and a token, and each task becomes a child of that
// job.
const client = new QuorateClient();
await rm(RESULTS, { recursive: true, force: true });
const rootDigest = await uploadFolder(client, '.', { ignore: 'git' });
const group = await client.groups.create({ name: 'tasks' });

/** Yields each task as soon as the command prints it. Throws if the command fails, as it has probably missed tasks. */
async function* discover(command: string): AsyncGenerator<Task, void> {
  const child = spawn(command, { shell: true, stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  let number = 0;
  for await (const line of createInterface({ input: child.stdout })) {
    if (line.trim() === '') continue;
    number += 1;
    yield { number, command: line };
  }
  const [code, signal] = await closed;
  if (code !== 0) throw new Error(`the discovery of tasks failed with ${code ?? signal}`);
  if (number === 0) throw new Error('no tasks were discovered');
}

/** Returns whether the task has succeeded in one of its tries. */
async function runTask({ number, command }: Task): Promise<boolean> {
  const failedOn: string[] = [];
  for (let tries = 1; tries <= TRIES; tries += 1) {
    const { id } = await client.jobs.submit({
      name: `task ${number}, try ${tries}`,
      command: ['sh', '-c', command],
      env: { TRY: String(tries) },
      inputs: { rootDigest },
      group: group.id,
      avoidRunners: failedOn,
      timeout: '10m',
      queueTimeout: '1h',
    });
    const job = await client.jobs.wait(id);
    const runner = job.attempts.at(-1)?.runner;
    console.log(`task ${number}, try ${tries}: ${job.state} on ${runner ?? 'no runner'}: ${command}`);
    // A job that is lost, cancelled or expired is not tried again. The cluster itself repeats jobs whose machine is
    // lost.
    if (runner === undefined || !['succeeded', 'failed', 'timedOut'].includes(job.state)) return false;
    await collect(job, `${RESULTS}/${number}/try-${tries}`);
    if (job.state === 'succeeded') return true;
    failedOn.push(runner);
  }
  return false;
}

/** Saves the log and the output files of a job in a folder. */
async function collect({ id, attempts }: JobView, folder: string): Promise<void> {
  async function* log(): AsyncGenerator<Uint8Array, void> {
    for await (const { data } of client.jobs.logs(id, { follow: true })) yield data;
  }
  await mkdir(folder, { recursive: true });
  await writeFile(`${folder}/log`, log());
  if (attempts.at(-1)?.outputs) await downloadOutputs(client, id, `${folder}/files`);
}

const tasks = discover(discovery);
const failed: Task[] = [];

/**
 * Runs tasks one after another until none is left. All calls read from one generator, so each task runs once, and at
 * most `TASKS_AT_ONCE` are in the cluster.
 */
async function work(): Promise<void> {
  for await (const task of tasks) {
    const hasSucceeded = await runTask(task);
    if (!hasSucceeded) failed.push(task);
  }
}

try {
  await Promise.all(Array.from({ length: TASKS_AT_ONCE }, work));
  await client.groups.close(group.id);
} catch (error) {
  console.error(error);
  // The tasks must be cancelled here, because child jobs outlive a parent that ends by itself.
  await client.groups.cancel(group.id);
  process.exit(1);
}

for (const { number, command } of failed) console.error(`task ${number} has failed: ${command}`);
process.exitCode = failed.length === 0 ? 0 : 1;
