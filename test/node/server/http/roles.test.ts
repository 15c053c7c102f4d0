import { beforeEach, expect, it } from 'vitest';
import { httpRoutes } from '../../../../layers/registry/member/http-routes.ts';
import type { HttpRoute } from '../../../../node/server/http/requests/route.ts';
import { R1 } from '../../../src/builders.ts';
import { POOL_FILE } from '../../../src/machine-builders.ts';
import { GitlabServer } from '../../../support/gitlab-server.ts';
import { ALL_ROLES, hasScope, isLimited, JOB_ROLES, type Project, PROJECTS } from '../../../support/roles.ts';
import { IMAGE, imageOf, NO_MIRROR } from '../../../layers/registry/member/serve-registry.ts';
import { FakeBlobs } from './fake-blobs.ts';
import { groupIn, jobIn, RoleCore } from './role-core.ts';
import { routesOfApp } from './routes-of-app.ts';
import { type Given, serve, type Served, type Reply } from './serving.ts';
import { NO_PROGRESS } from '../../../../layers/test-runs/rules/test-run.ts';

const core = new RoleCore();
/** A request to connect a server asks that server about its token. */
let gitlab: GitlabServer;
beforeEach(async () => {
  gitlab = await GitlabServer.start();
});
const blobs = new FakeBlobs();
const HASH = blobs.add(Buffer.from('x'));
blobs.add(Buffer.from('{}'));
const layerRoutes = httpRoutes({ core, blobs: blobs as never, mirror: NO_MIRROR, logger: { debug() {} } });
/** These routes are only for jobs, whatever a token may do, or need a forge. See job-identities.test.ts and e2e/forges. */
const ELSEWHERE = /^POST \/v1\/(?:identity-tokens|repositories)$| \/(?:git|webhooks)\//;
const routes = [...routesOfApp(), ...layerRoutes].filter((route) => !ELSEWHERE.test(nameOf(route)));

/** The parameters of paths, by what precedes them. */
const PARAMETERS: Readonly<Record<string, (project: Project) => string>> = {
  'jobs/:id': jobIn,
  'jobs/:job': jobIn,
  'groups/:id': groupIn,
  'pipelines/:id': groupIn,
  'repositories/:id': (project) => project,
  'repository-events/:id': (project) => project,
  'schedules/:name': (project) => project,
  'invocations/:id': (project) => project,
  'test-runs/:id': (project) => project,
  'files/*': () => 'x',
  'secrets/:name': () => 'TOKEN',
  'sha256/:hash': () => HASH,
  'runners/:id': () => R1,
  'pools/:name': (project) => project,
  'members/:id': () => 'node-2',
  'queues/:name': () => 'ci',
  'tokens/:id': () => 'none',
  'projects/:name': (project) => project,
  'identity-providers/:name': () => 'x',
  'gitlab-connections/:name': () => 'x',
  'outputs/*': () => 'x',
  'v2/*': (project) => `${project}/app/manifests/1`,
};

interface Request extends Given {
  readonly query?: string;
}

/** The inputs of routes that need some. */
const INPUTS: Readonly<Record<string, (project: Project) => Request>> = {
  'GET /v1/job-times': (project) => ({ query: `parent=${jobIn(project)}` }),
  'GET /v1/jobs': (project) => ({ query: `parent=${jobIn(project)}` }),
  'GET /v1/jobs/:id/logs/search': () => ({ query: 'text=x' }),
  'GET /v1/events': (project) => ({ query: `parent=${jobIn(project)}` }),
  'POST /v1/jobs': (project) => ({ json: { command: ['true'], project } }),
  'POST /v1/jobs/batch': (project) => ({
    headers: { 'content-type': 'application/x-ndjson' },
    body: JSON.stringify({ command: ['true'], project }),
  }),
  'POST /v1/jobs/cancel': () => ({ json: { labels: { tool: 'none' } } }),
  'POST /v1/groups': (project) => ({ json: { project } }),
  'POST /v1/groups/:id/jobs': (project) => ({ json: { command: ['true'], project } }),
  'POST /v1/pipelines': (project) => ({ json: { project, record: `sha256:${HASH}` } }),
  'POST /v1/pipelines/:id/play': () => ({ json: { job: 'deploy' } }),
  'POST /v1/jobs/:id/debug': () => ({ json: {} }),
  'POST /v1/pipelines/:id/retry': () => ({ json: {} }),
  'POST /v1/pipelines/:id/resume': () => ({ json: {} }),
  'GET /v1/pipeline-settings': (project) => ({ query: `project=${project}` }),
  'PATCH /v1/pipeline-settings': (project) => ({ json: { project, defaultImage: 'debian' } }),
  'DELETE /v1/pipeline-settings': (project) => ({ query: `project=${project}` }),
  'POST /v1/repositories/:id/events': () => ({ json: { id: jobIn('own'), ref: 'refs/heads/main' } }),
  'POST /v1/capacity': (project) => ({ json: { command: ['true'], project } }),
  'POST /v1/test-runs': (project) => ({ json: { project, key: 'x', suite: 'x' } }),
  // A repetition, which is answered alike for callers who have not created the run.
  'PUT /v1/test-runs/:id/progress': () => ({ query: 'sequence=1', json: { counts: NO_PROGRESS.counts } }),
  'GET /v1/test-runs/history': (project) => ({ query: `project=${project}&suite=x&case=x` }),
  'POST /v1/schedules': (project) => ({ json: { name: 'x', cron: '* * * * *', spec: { command: ['true'], project } } }),
  'PUT /v1/schedules/:name': () => ({ json: { cron: '1 * * * *' } }),
  'POST /v1/secrets': (project) => ({ json: { project, name: 'X', value: 'a long value' } }),
  'DELETE /v1/secrets/:name': (project) => ({ query: `project=${project}` }),
  'GET /v1/names': (project) => ({ query: `space=files&project=${project}` }),
  'GET /v1/names/find': (project) => ({ query: `space=files&project=${project}&name=x` }),
  'DELETE /v1/names': (project) => ({ query: `space=files&project=${project}&name=x` }),
  'POST /v1/names': (project) => ({
    json: { space: 'files', project, name: 'x', digest: `sha256:${HASH}`, content: 'blob' },
  }),
  'POST /v1/cluster/backup/blobs': () => ({ json: { blobs: [{ name: `sha256:${HASH}` }] } }),
  'POST /v1/blobs/missing': () => ({ json: { names: [`sha256:${HASH}`] } }),
  'POST /v1/blobs': () => ({
    headers: { 'content-type': 'application/octet-stream' },
    body: Buffer.from([0, 0, 0, 1, 0]),
  }),
  // This is an empty archive.
  'POST /v1/trees': (project) => ({ query: `project=${project}`, body: Buffer.alloc(1024) }),
  'PUT /v1/blobs/sha256/:hash': () => ({ body: 'x' }),
  'POST /v1/blobs/sha256/:hash/parts': () => ({ query: 'size=1', body: 'x' }),
  'PUT /v2/*': () => ({ headers: { 'content-type': IMAGE }, body: JSON.stringify(imageOf('x')) }),
  'PUT /v1/pools/:name': () => ({ json: POOL_FILE }),
  'POST /v1/pools/:name/check': () => ({ json: POOL_FILE }),
  'PUT /v1/queues/:name': () => ({ json: { weight: 2 } }),
  'PUT /v1/identity-providers/:name': () => ({ json: { issuer: 'https://issuer.example', audience: 'x' } }),
  'PUT /v1/gitlab-connections/:name': () => ({ json: { url: gitlab.url, token: gitlab.token } }),
  'PUT /v1/projects/:name': () => ({ json: { weight: 2 } }),
  'PUT /v1/cluster/settings': () => ({ json: { voters: 3 } }),
  'PUT /v1/cluster/backup-schedule': () => ({ json: { cron: '@daily', target: '/backups' } }),
  'POST /v1/storage/bucket/verify': () => ({ json: {} }),
  'PUT /v1/storage/bucket': () => ({ json: { address: 's3://bucket/prefix' } }),
  'POST /v1/cluster/backup-results': () => ({ json: { scope: 'state', target: '/backup' } }),
  'POST /v1/cluster/transfer': () => ({ json: { to: 'node-2' } }),
  'POST /v1/cluster/members': () => ({ json: {} }),
  'POST /v1/tokens': () => ({ json: { name: 'x', scopes: ['jobs:read'] } }),
  'POST /v1/tokens/:id/rotate': () => ({ json: {} }),
  'POST /v1/tokens/join': () => ({ json: {} }),
  'GET /v1/tokens/can-i': () => ({ query: 'scope=jobs:read' }),
};

/** The routes that take a project, and list nothing for callers who may not see that project. */
const LISTS = ['GET /v1/jobs', 'GET /v1/job-times', 'GET /v1/events', 'GET /v1/names', 'GET /v1/test-runs/history'];

async function ask(served: Served, route: HttpRoute, project: Project, role: string): Promise<Reply> {
  core.prepareFor(role);
  if (core.replica.index > core.filledAt) core.reset();
  const { query, ...given } = INPUTS[nameOf(route)]?.(project) ?? {};
  const path = pathOf(route, project);
  const headers = { authorization: `Bearer ${role}`, ...given.headers };
  return await served.ask(route.method, query === undefined ? path : `${path}?${query}`, { ...given, headers });
}

function pathOf({ path }: HttpRoute, project: Project): string {
  return path.replace(/[^/]+\/(:\w+|\*)/g, (text) => {
    const value = PARAMETERS[text]?.(project);
    if (value === undefined) throw new Error(`add ${text} to PARAMETERS`);
    return text.replace(/[^/]+$/, value);
  });
}

function nameOf({ method, path }: Pick<HttpRoute, 'method' | 'path'>): string {
  return `${method} ${path}`;
}

/** Lists leave out what the caller may not see, and blobs have no project. */
function isForAnyProject(route: HttpRoute): boolean {
  if ((route.project ?? (route.own === 'project' ? 'each' : null)) !== 'each') return false;
  const [own, another] = PROJECTS.map((project) =>
    JSON.stringify([INPUTS[nameOf(route)]?.(project), pathOf(route, project)]),
  );
  return own === another || LISTS.includes(nameOf(route));
}

/** What the definition of the route promises to a role. */
function isAllowed(route: HttpRoute, role: string, project: Project): boolean {
  const { scope, own, project: rule } = route;
  if (scope === 'public' || scope === 'anyToken') return true;
  // The request names no project, and reaches only the children of the job.
  if (role === 'job' && nameOf(route) === 'POST /v1/jobs/cancel') return true;
  if (role === 'job') return own !== undefined && own !== 'project' && hasScope(role, scope, project);
  if (role === 'projectJob' && own === undefined) return false;
  // A job cancels only its own test runs.
  if (role === 'projectJob' && nameOf(route) === 'POST /v1/test-runs/:id/cancel') return false;
  // A job's request names the job whose children it wants.
  if (role === 'projectJob' && ['GET /v1/jobs', 'GET /v1/job-times'].includes(nameOf(route))) return project === 'own';
  if (hasScope(role, scope, 'cluster')) return true;
  if (rule === undefined && own === undefined) return false;
  return hasScope(role, scope, isForAnyProject(route) ? 'own' : project);
}

/** The same answer as to an administrator, or why not. */
function outcomeOf({ status, text }: Reply, reference: Reply): string {
  // A batch is answered before its lines are read.
  const code = status === 200 && reference.text !== text ? Number(/"status":(403|404)/.exec(text)?.[1] ?? 200) : status;
  // What the caller may not see is answered like what does not exist.
  const isHidden = code === 404 && withoutId(text) !== withoutId(reference.text);
  if (code === 403 || isHidden) return 'refused';
  return code === reference.status ? 'allowed' : `${status} instead of ${reference.status}: ${text}`;
}

function withoutId(text: string): string {
  return text.replace(/"requestId":"[^"]+"/, '');
}

it('every route allows each role what its definition says, in its own project and in another', async () => {
  const served = await serve(core, { blobs, layerRoutes });
  const expected = new Map<string, string>();
  const actual = new Map<string, string>();
  for (const route of routes) {
    // This route's answer depends on the token itself, not on its rights. See
    // test/src/state/access/permissions.test.ts.
    if (nameOf(route) === 'DELETE /v1/tokens/self') continue;
    for (const project of PROJECTS) {
      const reference = await ask(served, route, project, 'admin');
      const isInvalid = [400, 415, 422].includes(reference.status) && !reference.text.includes('as a WebSocket');
      if (isInvalid && route.scope !== 'public')
        throw new Error(`INPUTS needs a valid request for ${nameOf(route)}: ${reference.text}`);
      for (const role of ALL_ROLES) {
        const key = `${nameOf(route)} in the project ${project}, as ${role}`;
        expected.set(key, isAllowed(route, role, project) ? 'allowed' : 'refused');
        const answer = await ask(served, route, project, role);
        actual.set(key, outcomeOf(answer, reference));
        // The answer to HEAD has no text.
        const isRefused = answer.status === 403 && answer.text !== '';
        if (isRefused && role === 'job' && route.own === 'project') expect(answer.text, key).toContain('access: ');
        if (isRefused && !(role in JOB_ROLES)) expect(answer.text, key).toContain(`scope ${route.scope}`);
        if (isLimited(role) && project === 'own') expect(answer.text, key).not.toContain('"another"');
      }
    }
  }
  expect(Object.fromEntries(actual)).toEqual(Object.fromEntries(expected));
});
