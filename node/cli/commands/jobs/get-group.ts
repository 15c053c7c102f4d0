import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { attemptOutputs } from '../../../../src/api/views/attempt-outputs.ts';
import type { JobView } from '../../../../src/api/views/views.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { type OutputsReference, outputsOf, writeOutputs } from '../../../client/write-tree.ts';
import { reportError } from '../../terminal/report-error.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { table } from '../../terminal/table.ts';
import { downloadFolder } from '../../terminal/transfers.ts';
import { jobsOfGroup } from './jobs-of-group.ts';
import { outputRow, printFile } from './output-files.ts';

interface GroupRequest {
  readonly group: string;
  /** The only file to get from each job, or undefined for all files. */
  readonly path: string | undefined;
  /** The folder to create. Each job gets a subfolder that is named after its id. */
  readonly output: string | undefined;
}

/** Implements `quorate get --group`. A job whose outputs are missing is reported, and does not stop the others. */
export async function getOfGroup(
  context: ActionContext,
  client: QuorateClient,
  { group, path, output }: GroupRequest,
): Promise<Result> {
  const all = await jobsOfGroup(client, group);
  const isListing = path === undefined && output === undefined;
  const missing = new MissingOutputs(context);
  await missing.reportJobs(all, isListing);
  const stored = all.filter(({ finalAt, attempts }) => finalAt !== null && attempts.at(-1)?.outputs);
  let jobs = stored.map((job) => outputsOf(client, job));
  if (isListing) return await listOutputs(context, jobs, missing);
  if (path !== undefined) jobs = await jobsWithFile(jobs, path, missing);
  if (jobs.length === 0 && missing.exitCode !== EXIT.done) return { exitCode: missing.exitCode };
  if (jobs.length === 0 && path !== undefined)
    throw new Rejection('notFound', `no job of group ${group} has the output file ${path}`);
  if (output !== undefined) {
    const entries = stored.reduce((sum, { attempts }) => sum + (attempts.at(-1)?.outputs?.entries ?? 0), 0);
    await downloadFolder(context, output, {
      count: async () => (path === undefined ? entries : jobs.length),
      async writeTo(parent, signal, onWritten) {
        for (const job of jobs) {
          const folder = join(parent, job.id);
          await mkdir(folder);
          const written = writeOutputs(job, { folder, signal, onWritten, only: path });
          if (await missing.isGone(job, written)) await rm(folder, { recursive: true });
        }
      },
    });
  } else if (path !== undefined) {
    for (const job of jobs) await missing.isGone(job, printFile(context, job, path));
  }
  return { exitCode: missing.exitCode };
}

async function listOutputs(
  context: ActionContext,
  jobs: readonly OutputsReference[],
  missing: MissingOutputs,
): Promise<Result> {
  const rows: string[][] = [];
  const list = async ({ client, id, query }: OutputsReference): Promise<void> => {
    for await (const item of client.jobs.allOutputs(id, query)) {
      await context.print({ value: { job: id, ...item } });
      rows.push([id, ...outputRow(item)]);
    }
  };
  for (const job of jobs) await missing.isGone(job, list(job));
  return { text: (columns) => table(['JOB', 'SIZE', 'PATH'], rows, columns), exitCode: missing.exitCode };
}

async function jobsWithFile(
  jobs: readonly OutputsReference[],
  path: string,
  missing: MissingOutputs,
): Promise<OutputsReference[]> {
  const found: OutputsReference[] = [];
  const look = async (job: OutputsReference): Promise<void> => {
    try {
      const { items } = await job.client.jobs.outputs(job.id, { path, ...job.query });
      if (items[0]?.kind === 'file') found.push(job);
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
    }
  };
  for (const job of jobs) await missing.isGone(job, look(job));
  return found;
}

/** Reports outputs that cannot be read, and remembers the exit code for them. */
class MissingOutputs {
  exitCode: number = EXIT.done;
  readonly #context: ActionContext;

  constructor(context: ActionContext) {
    this.#context = context;
  }

  /**
   * Reports the jobs whose outputs were not kept or do not exist yet. Unfinished jobs are not an error for a listing,
   * which may be polled.
   */
  async reportJobs(jobs: readonly JobView[], isListing: boolean): Promise<void> {
    const found = jobs.map((job) => attemptOutputs(job));
    for (const one of found) if (one.state === 'notKept') await this.#report(one.rejection);
    const pending = found.filter(({ state }) => state === 'pending').length;
    if (pending === 0) return;
    const note = `${formatCount(pending, 'job has', 'jobs have')} not ended, so outputs may be missing`;
    await (isListing ? this.#context.print({ note }) : this.#report(new Rejection('wrongState', note)));
  }

  /**
   * Waits for a read of the job's outputs. If they were evicted or lost, reports that and returns true.
   * @throws any other error of the read
   */
  async isGone({ id }: OutputsReference, reading: Promise<void>): Promise<boolean> {
    try {
      await reading;
      return false;
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 'gone') throw error;
      await this.#report(new Rejection('gone', `job ${id}: ${error.message}`));
      return true;
    }
  }

  async #report(error: Rejection): Promise<void> {
    const { stderr, format } = this.#context;
    this.exitCode = await reportError(stderr, error, { format, command: 'get' });
  }
}
