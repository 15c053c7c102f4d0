import type { Action } from '../../../node/cli/flags/define-command.ts';
import type { GitlabConnectionView } from '../api/gitlab-view.ts';
import { readText } from '../../../node/client/read-input.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import { connect, omitUndefined, pageResult, readSecretValue } from '../../../node/cli/index.ts';
import type { GITLAB } from './pipeline-commands.ts';

const HEADING = ['NAME', 'URL', 'PROJECT', 'JOBS', 'STATE', 'PROBLEM'];

const PRIVILEGED_NOTE =
  'everyone who can push a branch or write to the project can become root on the machines with --privileged';

export const gitlab: Action<typeof GITLAB> = {
  async connect(context, _, options) {
    // Here --url and --token are those of the GitLab server, not of a node.
    const { url, project, queue, defaultImage, maxJobs, cpu, memory, isolation, access, json } = options;
    const host = URL.parse(url)?.hostname;
    if (host === undefined) throw new UsageError(`invalid URL: ${url}`, 'use the form https://gitlab.example');
    const token = options.token === '-' ? (await readSecretValue(context, 'Runner token: ')).trim() : options.token;
    const ca = options.ca === undefined ? undefined : await readText(options.ca, context.stdin, 'bodyBytes');
    const resources = cpu === undefined && memory === undefined ? undefined : omitUndefined({ cpu, memory });
    const job = omitUndefined({ project, queue, isolation: isolation as 'sandbox' | undefined, access, resources });
    const connection = await connect(context, omitUndefined({ json })).call('PUT /v1/gitlab-connections/:name', {
      params: { name: options.name ?? host },
      body: {
        url,
        token,
        job,
        ...omitUndefined({ maxJobs, ca, defaultImage, privileged: options.privileged || undefined }),
      },
    });
    return {
      value: connection,
      text: `${connection.name} connected; see: quorate gitlab list`,
      ...(connection.privileged && { note: PRIVILEGED_NOTE }),
    };
  },
  async list(context, _, options) {
    const page = await connect(context, options).call('GET /v1/gitlab-connections', {});
    return pageResult(page, { heading: HEADING, rowOf: connectionRow });
  },
  async disconnect(context, { name }, options) {
    await connect(context, options).call('DELETE /v1/gitlab-connections/:name', { params: { name } });
    return { value: { name, disconnected: true }, text: `${name} disconnected; its running jobs continue` };
  },
};

function connectionRow({
  name,
  url,
  job,
  jobs,
  maxJobs,
  state,
  privileged,
  problem,
}: GitlabConnectionView): readonly string[] {
  return [
    name,
    url,
    job.project ?? 'default',
    `${jobs}/${maxJobs}`,
    privileged ? `${state}, privileged` : state,
    problem ?? '',
  ];
}
