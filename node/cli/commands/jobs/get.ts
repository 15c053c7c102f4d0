import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { JobView, OutputItem } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import { isJobId } from '../../../../src/base/ids.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { transferProgress, watched } from '../blobs/blob.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatSize } from '../../../client/format.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { expectJobOrGroup, jobsOfGroup } from './jobs-of-group.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { plain } from '../../../client/plain-text.ts';
import { Progress } from '../../terminal/progress.ts';
import { jobIdOf } from '../../flags/resolve-id.ts';
import { table } from '../../terminal/table.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { permissionsOf, writeTree } from '../../../client/write-tree.ts';
import { makeWhole, writeWhole } from '../../../client/write-whole.ts';

export interface GetOptions extends ConnectionOptions {
  readonly output?: string;
  readonly attempt?: number;
  readonly group?: string;
}

/** Lists what a job left, prints one file of it, or writes that file or all of it here. */
export async function get(
  context: CommandContext,
  [text, path]: readonly [id: string | undefined, path: string | undefined],
  options: GetOptions,
): Promise<number> {
  // With --group the only operand is a path. The id of a job is more likely a mistake than the name of a file.
  if (options.group !== undefined && path === undefined && !(text !== undefined && isJobId(text)))
    return ofGroup(context, text, options);
  expectJobOrGroup('get', text, options.group);
  if (text === undefined) throw new UsageError('no job is named', 'quorate get ID [PATH]');
  const client = connect(context, options);
  const { output } = options;
  const id = await jobIdOf(client, text);
  if (path === undefined)
    return output === undefined ? list(context, client, id, options) : all(context, client, id, output, options);
  if (options.json === true) throw new UsageError('a file is no JSON: leave out --json');
  if (output !== undefined) return one(context, client, id, { path, output, options });
  for await (const chunk of await client.jobs.output(id, path, options)) await context.stdout.write(chunk);
  return EXIT.done;
}

/** Lists what each job of a group left, or writes it into a folder named by the id of the job. */
async function ofGroup(context: CommandContext, path: string | undefined, options: GetOptions): Promise<number> {
  const client = connect(context, options);
  const jobs = (await jobsOfGroup(client, options.group ?? '')).filter(({ attempts }) => attempts.at(-1)?.outputs);
  const { output } = options;
  if (path !== undefined) return oneOfEach(context, client, jobs, path, options);
  if (output !== undefined) return allOf(context, client, jobs, output);
  const rows: string[][] = [];
  for (const { id } of jobs) {
    for await (const item of client.jobs.allOutputs(id)) {
      if (options.json === true) await context.stdout.json({ job: id, ...item });
      else rows.push([id, ...rowOf(item)]);
    }
  }
  if (options.json !== true) await context.stdout.line(table(['JOB', 'SIZE', 'PATH'], rows));
  return EXIT.done;
}

/** Prints one file of each job that has it, one after another, or writes it into a folder for each job. */
async function oneOfEach(
  context: CommandContext,
  client: QuorateClient,
  jobs: readonly JobView[],
  path: string,
  { json, output, group = '' }: GetOptions,
): Promise<number> {
  if (json === true) throw new UsageError('a file is no JSON: leave out --json');
  const found: JobView[] = [];
  for (const job of jobs) if (await hasFile(client, job.id, path)) found.push(job);
  if (found.length === 0) throw new Rejection('notFound', `no job of the group ${group} has the output file ${path}`);
  if (output !== undefined) return allOf(context, client, found, output, path);
  for (const { id } of found)
    for await (const chunk of await client.jobs.output(id, path)) await context.stdout.write(chunk);
  return EXIT.done;
}

async function hasFile(client: QuorateClient, id: string, path: string): Promise<boolean> {
  try {
    const { items } = await client.jobs.outputs(id, { path });
    return items[0]?.kind === 'file';
  } catch (error) {
    if (error instanceof ApiError && error.code === 'notFound') return false;
    throw error;
  }
}

/** @param path of the only file to write; without it, all are written */
function allOf(
  context: CommandContext,
  client: QuorateClient,
  jobs: readonly JobView[],
  output: string,
  path?: string,
): Promise<number> {
  return undoneByInterrupt(context, `there is no ${output}`, async (signal) => {
    const entries = jobs.reduce((sum, { attempts }) => sum + (attempts.at(-1)?.outputs?.entries ?? 0), 0);
    const total = path === undefined ? entries : jobs.length;
    const progress = new Progress(context, { what: 'written', total });
    let written = 0;
    const onWritten = (): void => progress.set((written += 1));
    try {
      await makeWhole(output, async (parent) => {
        for (const { id } of jobs) {
          const folder = join(parent, id);
          await mkdir(folder);
          await fill(client, id, { folder, options: {}, onWritten, signal, only: path });
        }
      });
    } finally {
      progress.stop();
    }
    return EXIT.done;
  });
}

async function list(context: CommandContext, client: QuorateClient, id: string, options: GetOptions): Promise<number> {
  const rows: string[][] = [];
  for await (const item of client.jobs.allOutputs(id, options)) {
    if (options.json === true) await context.stdout.json(item);
    else rows.push(rowOf(item));
  }
  if (options.json !== true) await context.stdout.line(table(['SIZE', 'PATH'], rows));
  return EXIT.done;
}

function rowOf({ kind, size = 0, path, target = '' }: OutputItem): string[] {
  return [kind === 'file' ? formatSize(size) : '', plain(kind === 'symlink' ? `${path} → ${target}` : path)];
}

interface OneFile {
  readonly path: string;
  readonly output: string;
  readonly options: GetOptions;
}

function one(
  context: CommandContext,
  client: QuorateClient,
  id: string,
  { path, output, options }: OneFile,
): Promise<number> {
  return undoneByInterrupt(context, `nothing was written to ${output}`, async (signal) => {
    const { attempt } = options;
    const { items } = await client.jobs.outputs(id, { path, ...(attempt && { attempt }) }, { signal });
    const { size = 0 } = items[0] ?? {};
    const progress = transferProgress(context, size);
    try {
      const bytes = await client.jobs.output(id, path, options, { signal });
      await writeWhole(output, watched(bytes, progress), { mode: modeOf(items[0]) });
    } finally {
      progress.stop();
    }
    return EXIT.done;
  });
}

/** Into a folder that is made: nothing that is there already is written over, and no link is written through. */
function all(
  context: CommandContext,
  client: QuorateClient,
  id: string,
  output: string,
  options: GetOptions,
): Promise<number> {
  return undoneByInterrupt(context, `there is no ${output}`, async (signal) => {
    const { attempt } = options;
    const { entries } = await client.jobs.outputs(id, { limit: 1, ...(attempt && { attempt }) }, { signal });
    const progress = new Progress(context, { what: 'written', total: entries });
    let written = 0;
    const onWritten = (): void => progress.set((written += 1));
    try {
      await makeWhole(output, (folder) => fill(client, id, { folder, options, onWritten, signal }));
    } finally {
      progress.stop();
    }
    return EXIT.done;
  });
}

interface Filling {
  readonly folder: string;
  readonly options: GetOptions;
  readonly onWritten: () => void;
  readonly signal: AbortSignal;
  /** The path of the only file to write. */
  readonly only?: string | undefined;
}

async function fill(
  client: QuorateClient,
  id: string,
  { folder, options, onWritten, signal, only }: Filling,
): Promise<void> {
  async function* items(): AsyncGenerator<OutputItem, void> {
    for await (const item of client.jobs.allOutputs(id, options, { signal })) {
      if (only === undefined || item.path === only || only.startsWith(`${item.path}/`)) yield item;
    }
  }
  const read = async (item: OutputItem) => ({
    bytes: await client.jobs.output(id, item.path, options, { signal }),
    mode: modeOf(item),
  });
  await writeTree(folder, items(), read, onWritten);
}

function modeOf({ executable = false, mode }: Partial<OutputItem> = {}): number {
  return permissionsOf(executable, mode === undefined ? null : Number.parseInt(mode, 8));
}
