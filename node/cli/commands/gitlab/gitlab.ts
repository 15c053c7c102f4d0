import type { GitlabConnectionView } from '../../../../src/api/views/gitlab-view.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { printPage } from '../../terminal/print-page.ts';
import { readText } from '../../../client/read-input.ts';
import { readValue } from '../../flags/read-value.ts';
import { UsageError } from '../../../client/usage-error.ts';

/** `url` and `token` are those of the GitLab server. */
export interface GitlabOptions {
  readonly url: string;
  readonly token: string;
  readonly name?: string;
  readonly project?: string;
  readonly queue?: string;
  readonly maxJobs?: number;
  readonly cpu?: number;
  readonly memory?: string;
  readonly isolation?: string;
  readonly ca?: string;
  readonly json?: true;
}

export async function gitlabConnect(
  context: CommandContext,
  _operands: readonly [],
  { json, ...options }: GitlabOptions,
): Promise<number> {
  const { url, project, queue, maxJobs, cpu, memory, isolation } = options;
  const host = URL.parse(url)?.hostname;
  if (host === undefined) throw new UsageError(`not an address: ${url}`, 'write it as https://gitlab.example');
  const token = options.token === '-' ? await readValue(context, 'Token of the runner: ') : options.token;
  const ca = options.ca === undefined ? undefined : await readText(options.ca, context.stdin, 'bodyBytes');
  const resources = { ...(cpu !== undefined && { cpu }), ...(memory !== undefined && { memory }) };
  const job = {
    ...(project !== undefined && { project }),
    ...(queue !== undefined && { queue }),
    ...(isolation !== undefined && { isolation: isolation as 'sandbox' }),
    ...(Object.keys(resources).length > 0 && { resources }),
  };
  const body = { url, token, job, ...(maxJobs !== undefined && { maxJobs }), ...(ca !== undefined && { ca }) };
  const client = connect(context, json === true ? { json } : {});
  const connection = await client.call('PUT /v1/gitlab-connections/:name', {
    params: { name: options.name ?? host },
    body,
  });
  if (json === true) await context.stdout.json(connection);
  else await context.stdout.line(`${connection.name} connected; see: quorate gitlab list`);
  return EXIT.done;
}

export async function gitlabList(
  context: CommandContext,
  _operands: readonly [],
  options: ConnectionOptions,
): Promise<number> {
  const page = await connect(context, options).call('GET /v1/gitlab-connections', {});
  const heading = ['NAME', 'URL', 'PROJECT', 'JOBS', 'STATE', 'PROBLEM'];
  return printPage(context, options, page, { heading, rowOf });
}

function rowOf({ name, url, job, jobs, maxJobs, state, problem }: GitlabConnectionView): readonly string[] {
  return [name, url, job.project ?? 'default', `${jobs}/${maxJobs}`, state, problem ?? ''];
}

export async function gitlabDisconnect(
  context: CommandContext,
  [name]: readonly [name: string],
  options: ConnectionOptions,
): Promise<number> {
  await connect(context, options).call('DELETE /v1/gitlab-connections/:name', { params: { name } });
  if (options.json === true) await context.stdout.json({ name, disconnected: true });
  else await context.stdout.line(`${name} disconnected; its jobs that run continue`);
  return EXIT.done;
}
