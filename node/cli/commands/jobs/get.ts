import { attemptOutputs } from '../../../../src/api/views/attempt-outputs.ts';
import { isJobId } from '../../../../src/base/ids.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { outputPermissionsOf, type OutputsReference, outputsOf, writeOutputs } from '../../../client/write-tree.ts';
import { writeFileAtomically } from '../../../client/write-whole.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { omitUndefined } from '../../flags/flag-values.ts';
import { resolveJobId } from '../../flags/resolve-id.ts';
import { undoneByInterrupt } from '../../terminal/interrupt.ts';
import { type ActionContext, EXIT, type Result } from '../../terminal/result.ts';
import { table } from '../../terminal/table.ts';
import { downloadFolder, withProgress } from '../../terminal/transfers.ts';
import { getOfGroup } from './get-group.ts';
import type { GET } from './job-commands.ts';
import { expectJobOrGroup } from './jobs-of-group.ts';
import { openFile, outputRow, printFile } from './output-files.ts';

/** Lists the outputs of a job, prints one of its files, or downloads that file or all of them. */
export const get: Action<typeof GET> = async (context, { id: text, path }, options) => {
  const { group, output } = options;
  // With --group, the only operand is a path. An operand that looks like a job id is refused below, because it is
  // more likely a mistake than the name of a file.
  if (group !== undefined && path === undefined && !(text !== undefined && isJobId(text))) {
    if (text !== undefined) expectTextFormat(context);
    return getOfGroup(context, connect(context, options), { group, path: text, output });
  }
  expectJobOrGroup('get', text, group);
  if (text === undefined) throw new UsageError('a job is required', 'quorate get ID [PATH]');
  const client = connect(context, options);
  if (path !== undefined) expectTextFormat(context);
  const view = await client.jobs.get(await resolveJobId(client, text));
  const found = attemptOutputs(view, options.attempt);
  if (path === undefined && output === undefined && found.state === 'pending') {
    const query = omitUndefined({ attempt: options.attempt });
    return { ...(await listOutputs(context, { client, id: view.id, query })), note: found.rejection.message };
  }
  const job = outputsOf(client, view, options.attempt);
  if (path === undefined) {
    if (output === undefined) return listOutputs(context, job);
    await downloadFolder(context, output, {
      count: async (signal) => (await client.jobs.outputs(job.id, { limit: 1, ...job.query }, { signal })).entries,
      writeTo: (folder, signal, onWritten) => writeOutputs(job, { folder, signal, onWritten }),
    });
    return found.outputs === null ? { note: `job ${job.id} has left no outputs` } : EXIT.done;
  }
  await (output === undefined ? printFile(context, job, path) : downloadFile(context, job, path, output));
  return EXIT.done;
};

async function listOutputs({ print }: ActionContext, { client, id, query }: OutputsReference): Promise<Result> {
  const rows: string[][] = [];
  for await (const item of client.jobs.allOutputs(id, query)) {
    await print({ value: item });
    rows.push(outputRow(item));
  }
  return { text: (columns) => table(['SIZE', 'PATH'], rows, columns) };
}

function downloadFile(context: ActionContext, job: OutputsReference, path: string, output: string) {
  return undoneByInterrupt(context, `nothing was written to ${output}`, async (signal) => {
    const { item, bytes } = await openFile(job, path, { signal });
    await writeFileAtomically(output, withProgress(context, bytes, item?.size ?? 0), {
      mode: outputPermissionsOf(item),
    });
  });
}

function expectTextFormat({ format }: ActionContext): void {
  if (format === 'json') throw new UsageError('--json cannot be used to get a file');
}
