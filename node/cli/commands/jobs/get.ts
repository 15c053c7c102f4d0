import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { attemptOutputs } from '../../../../src/api/views/attempt-outputs.ts';
import type { JobView, OutputItem } from '../../../../src/api/views/views.ts';
import { formatCount, formatSize } from '../../../../src/api/wording/format.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { isJobId } from '../../../../src/base/ids.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import type { CallOptions } from '../../../../src/client/http/calls.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { expectOutputs, modeOf, type Outputs, readOutput, writeOutputs } from '../../../client/write-tree.ts';
import { writeWhole } from '../../../client/write-whole.ts';
import { connect } from '../../flags/connect.ts';
import type { Action, OptionsOf } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { plain } from '../../terminal/plain-text.ts';
import { reportError } from '../../terminal/report-error.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { table } from '../../terminal/table.ts';
import { downloadFolder, withProgress } from '../../terminal/transfers.ts';
import type { GET } from './job-commands.ts';
import { expectJobOrGroup, jobsOfGroup } from './jobs-of-group.ts';

type GetOptions = OptionsOf<typeof GET>;

/** Lists the outputs of a job, prints one of its files, or downloads that file or all of them. */
export const get: Action<typeof GET> = async (context, { id: text, path }, options) => {
  // With --group the only operand is a path. The id of a job is more likely a mistake than the name of a file.
  if (options.group !== undefined && path === undefined && !(text !== undefined && isJobId(text)))
    return getOfGroup(context, options.group, text, options);
  expectJobOrGroup('get', text, options.group);
  if (text === undefined) throw new UsageError('a job is required', 'quorate get ID [PATH]');
  const client = connect(context, options);
  const { output } = options;
  const job = { client, id: await resolveJobId(client, text), query: omitUndefined({ attempt: options.attempt }) };
  if (path === undefined) {
    if (output === undefined) return listOutputs(context, job);
    await downloadFolder(context, output, {
      count: (signal) => expectOutputs(job, { signal }),
      writeTo: (folder, signal, onWritten) => writeOutputs(job, { folder, signal, onWritten }),
    });
    return EXIT.done;
  }
  expectTextFormat(context);
  await (output === undefined ? printFile(context, job, path) : downloadFile(context, job, path, output));
  return EXIT.done;
};

async function listOutputs({ print }: ActionContext, { client, id, query }: Outputs): Promise<Result> {
  const rows: string[][] = [];
  for await (const item of client.jobs.allOutputs(id, query)) {
    await print({ value: item });
    rows.push(outputRow(item));
  }
  return { text: (columns) => table(['SIZE', 'PATH'], rows, columns) };
}

async function openFile(job: Outputs, path: string, call: CallOptions) {
  const [item] = (await job.client.jobs.outputs(job.id, { path, ...job.query }, call)).items;
  return { item, bytes: await readOutput(job, item?.path === path ? item : { path }, call) };
}

async function printFile({ stdout }: ActionContext, job: Outputs, path: string): Promise<void> {
  for await (const chunk of (await openFile(job, path, {})).bytes) await stdout.write(chunk);
}

function downloadFile(context: ActionContext, job: Outputs, path: string, output: string) {
  return undoneByInterrupt(context, `nothing was written to ${output}`, async (signal) => {
    const { item, bytes } = await openFile(job, path, { signal });
    await writeWhole(output, withProgress(context, bytes, item?.size ?? 0), { mode: modeOf(item) });
  });
}

/** Like `get`, for all jobs of a group. A download creates a folder for each job, named by its id. */
async function getOfGroup(
  context: ActionContext,
  group: string,
  path: string | undefined,
  options: GetOptions,
): Promise<Result | number> {
  const client = connect(context, options);
  const { output } = options;
  if (path !== undefined) expectTextFormat(context);
  const all = await jobsOfGroup(client, group);
  const exitCode = await reportMissingOutputs(context, all);
  let jobs = all.filter(({ attempts }) => attempts.at(-1)?.outputs);
  if (path !== undefined) {
    jobs = await jobsWithFile(client, jobs, path);
    if (jobs.length === 0) throw new Rejection('notFound', `no job of group ${group} has the output file ${path}`);
  }
  if (output !== undefined) {
    const entries = jobs.reduce((sum, { attempts }) => sum + (attempts.at(-1)?.outputs?.entries ?? 0), 0);
    await downloadFolder(context, output, {
      count: async () => (path === undefined ? entries : jobs.length),
      async writeTo(parent, signal, onWritten) {
        for (const { id } of jobs) {
          const folder = join(parent, id);
          await mkdir(folder);
          await writeOutputs({ client, id, query: {} }, { folder, signal, onWritten, only: path });
        }
      },
    });
    return exitCode;
  }
  if (path === undefined) return { ...(await listOutputsOfGroup(context, client, jobs)), exitCode };
  for (const { id } of jobs) await printFile(context, { client, id, query: {} }, path);
  return exitCode;
}

/** Returns the exit code. The outputs of the other jobs are still useful, also while the group runs. */
async function reportMissingOutputs(
  { stderr, format, print }: ActionContext,
  jobs: readonly JobView[],
): Promise<number> {
  let exitCode: number = EXIT.done;
  let pending = 0;
  for (const job of jobs) {
    const found = attemptOutputs(job);
    if (found.state === 'pending') pending += 1;
    if (found.state === 'notKept') exitCode = await reportError(stderr, found.rejection, { format, command: 'get' });
  }
  if (pending > 0) await print({ note: `quorate: omitting ${formatCount(pending, 'unfinished job')}` });
  return exitCode;
}

async function listOutputsOfGroup(
  { print }: ActionContext,
  client: QuorateClient,
  jobs: readonly JobView[],
): Promise<Result> {
  const rows: string[][] = [];
  for (const { id } of jobs) {
    for await (const item of client.jobs.allOutputs(id)) {
      await print({ value: { job: id, ...item } });
      rows.push([id, ...outputRow(item)]);
    }
  }
  return { text: (columns) => table(['JOB', 'SIZE', 'PATH'], rows, columns) };
}

async function jobsWithFile(client: QuorateClient, jobs: readonly JobView[], path: string): Promise<JobView[]> {
  const found: JobView[] = [];
  for (const job of jobs) {
    try {
      const { items } = await client.jobs.outputs(job.id, { path });
      if (items[0]?.kind === 'file') found.push(job);
    } catch (error) {
      if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
    }
  }
  return found;
}

function expectTextFormat({ format }: ActionContext): void {
  if (format === 'json') throw new UsageError('--json cannot be used to get a file');
}

function outputRow({ kind, size = 0, path, target = '' }: OutputItem): string[] {
  return [kind === 'file' ? formatSize(size) : '', plain(kind === 'symlink' ? `${path} → ${target}` : path)];
}
