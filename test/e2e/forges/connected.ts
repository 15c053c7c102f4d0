import { expect } from 'vitest';
import { ROLES } from '../../../src/access/grants.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import type { Gitea } from '../../support/forges/gitea.ts';
import type { TestCluster } from '../../support/nodes/cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

/** A job that passes if the file `result` says so, for pushes, tags and pull requests. */
export const CHECK = { script: 'grep pass result', rules: [{ when: 'always' }] };

/** Creates a project with the token of its maintainer, who may connect the repositories of this forge. */
export async function createTeam(cluster: TestCluster, project: string, forge: string) {
  const admin = await cluster.client(...cluster.nodes);
  await admin.pipelines.changeSettings({ project, allowHosts: [new URL(forge).hostname] });
  const urls = await cluster.urls();
  const withRole = async (role: keyof typeof ROLES) => {
    const grants = [{ projects: [project], scopes: [...ROLES[role]] }];
    const { token } = await admin.tokens.create({ name: `${project}-${role}`, grants });
    const env = { QUORATE_URL: urls.join(), QUORATE_TOKEN: token };
    const start = (args: readonly string[], typed?: string) => startHere(args, env, typed);
    const quorate = (args: readonly string[], typed?: string) => start(args, typed).ended;
    return { client: new QuorateClient({ urls, token }), start, quorate };
  };
  return { ...(await withRole('maintainer')), withRole };
}

/** Creates a private repository with a first commit, and connects it to a new project of the same name. */
export async function connectNew(
  cluster: TestCluster,
  gitea: Gitea,
  project: string,
  config: object,
  flags: readonly string[] = [],
  forge = gitea.url,
) {
  const name = `dev/${project}`;
  const team = await createTeam(cluster, project, gitea.url);
  await gitea.ask('POST /user/repos', { name: project, private: true, default_branch: 'main' });
  const copy = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(config), result: 'pass' });
  copy.commit();
  copy.git('remote', 'add', 'origin', gitea.pushUrl(name));
  copy.git('push', 'origin', 'main');
  const connect = async (token: string) =>
    await team.quorate(['repo', 'connect', `${forge}/${name}`, '--cpu', '0.1', '--json', ...flags], `${token}\n`);
  const connected = await connect(await gitea.createToken(project));
  expect(connected.code, connected.stdout + connected.stderr).toBe(0);
  const { id } = JSON.parse(connected.stdout).repository as { id: string };
  const events = async () => (await team.client.call('GET /v1/repositories/:id/events', { params: { id } })).items;
  return {
    ...team,
    name,
    id,
    copy,
    connect,
    events,
    /** Commits files, pushes them, and returns the commit. */
    push(branch: string, files: Readonly<Record<string, string>>, url = 'origin') {
      copy.write(files);
      const commit = copy.commit();
      copy.git('push', '--force', url, `HEAD:refs/heads/${branch}`);
      return commit;
    },
    /** Waits until a commit has a status that is not pending, and returns its state. */
    async verdictOf(commit: string, context = 'quorate') {
      return await waitUntil(
        `the status ${context}`,
        async () => {
          const state = (await gitea.statusesOf(name, commit))[context];
          if (state !== undefined && state !== 'pending') return state;
          throw new Error(JSON.stringify(await events()));
        },
        { timeoutMs: 120_000 },
      );
    },
    /** Waits until the latest pipeline of a commit has submitted the job with this name. */
    async submittedJob(commit: string, job: string) {
      const find = async () => {
        const [pipeline] = (await team.client.pipelines.list({ commit })).items;
        return (pipeline && (await team.client.jobs.list({ group: pipeline.id, name: job })).items[0]) ?? null;
      };
      return await waitUntil(`the job ${job}`, find, { timeoutMs: 120_000 });
    },
    /** Returns the logs of the jobs of a commit's latest pipeline. */
    async logOf(commit: string) {
      const [pipeline] = (await team.client.pipelines.list({ commit })).items;
      const { items } = await team.client.pipelines.jobs(pipeline!.id);
      const { api } = cluster.nodes.find((node) => node.running)!;
      return (await Promise.all(items.flatMap(({ job }) => (job === null ? [] : api.logs(job))))).join('');
    },
  };
}
