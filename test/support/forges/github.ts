import { execFileSync, spawnSync } from 'node:child_process';
import { createHmac, randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Ajv } from 'ajv';
import { onTestFinished } from 'vitest';
import { freePort } from '../free-address.ts';
import { TOOLS } from '../needs/tools-folder.ts';
import { projectFolder } from '../workloads/project-folder.ts';

// oxlint-disable-next-line no-explicit-any -- The description of the API has no types.
type Json = any;
type Answer = readonly [status: number, body?: Json];

const read = (path: string): Json => JSON.parse(readFileSync(join(TOOLS, 'node_modules/@octokit', path), 'utf8'));
const PREFIX = '/repos/{owner}/{repo}';
export const TOKEN = 'ghp_token';

/**
 * Starts a server with one repository, `shop/app`, at the paths of GitHub Enterprise Server. Its answers and deliveries
 * are GitHub's published examples with other values. Each request and answer of the API is checked against GitHub's
 * OpenAPI description, and `violations` lists what does not match. Git itself serves the repository.
 */
export async function startGithub() {
  const description = read('openapi/generated/api.github.com.json');
  const deliveries = read('webhooks-examples/api.github.com/index.json');
  const resolve = (part: Json): Json =>
    part?.$ref
      ? part.$ref
          .split('/')
          .slice(1)
          .reduce((at: Json, key: string) => at[key], description)
      : part;
  const example = (name: string): Json => structuredClone(description.components.examples[name].value);
  // OpenAPI allows `nullable` without a type, which JSON Schema does not.
  const schemas = JSON.parse(JSON.stringify(description.components.schemas), (_, value: Json) =>
    value?.nullable === true && value.type === undefined
      ? { anyOf: [{ type: 'null' }, { ...value, nullable: undefined }] }
      : value,
  );
  const ajv = new Ajv({ allErrors: true, strict: false, validateFormats: false, validateSchema: false });
  ajv.addSchema({ components: { schemas } }, 'github');
  const violations: string[] = [];
  const check = (what: string, content: Json, value: Json): void => {
    const schema = JSON.stringify(content['application/json'].schema).replaceAll('"#/', '"github#/');
    if (!ajv.validate(JSON.parse(schema), value)) violations.push(`${what}: ${ajv.errorsText()}`);
  };

  const root = (await projectFolder({})).path;
  const folder = join(root, 'shop/app.git');
  execFileSync('git', ['init', '--quiet', '--bare', '--initial-branch=main', folder]);
  const commitOf = (ref: string) =>
    spawnSync('git', ['rev-parse', '-q', '--verify', `${ref}^{commit}`], { cwd: folder })
      .stdout.toString()
      .trim();
  const port = await freePort();
  const url = `http://127.0.0.1:${port}/shop/app`;
  const hooks: Json[] = [];
  const statuses = new Map<string, Map<string, Json>>();
  const pulls: string[] = [];
  const pullRequest = (base: Json, number: number): Json => {
    const side = (name: string, ref: string) => ({
      ...base[name],
      ref,
      sha: commitOf(ref),
      repo: { ...base[name].repo, full_name: 'shop/app' },
    });
    // The labels and teams of the examples lack fields that the description requires.
    return {
      ...base,
      number,
      state: 'open',
      labels: [],
      requested_teams: [],
      head: side('head', pulls[number - 1]!),
      base: side('base', 'main'),
    };
  };

  const operations: Record<string, (parameter: string, body: Json) => Answer> = {
    'get ': () => [
      200,
      {
        ...example('full-repository-default-response'),
        html_url: url,
        default_branch: 'main',
        // The example lacks the `language` that the description requires, also in its `source`.
        language: null,
        source: undefined,
        permissions: { admin: true, push: true, pull: true },
      },
    ],
    'get /branches/{branch}': (name) =>
      commitOf(name) ? [200, { ...example('branch-get'), name, protected: name === 'main' }] : [404],
    'get /compare/{basehead}': (range) => {
      const count = execFileSync('git', ['rev-list', '--count', range.replace('...', '..')], { cwd: folder });
      return [200, { ...example('commit-comparison'), total_commits: Number(count) }];
    },
    'get /pulls': () => [200, pulls.map((_, at) => pullRequest(example('pull-request-simple-items')[0], at + 1))],
    'get /pulls/{pull_number}': (number) => [200, pullRequest(example('pull-request'), Number(number))],
    'get /commits/{ref}/status': (sha) => [
      200,
      { ...example('combined-commit-status'), statuses: [...(statuses.get(sha)?.values() ?? [])] },
    ],
    'post /statuses/{sha}': (sha, body) => {
      if (!commitOf(sha) || body.description.length > 140) return [422];
      const status = { ...example('status'), ...body };
      statuses.getOrInsert(sha, new Map()).set(body.context, status);
      return [201, status];
    },
    'get /hooks': () => [200, hooks],
    'post /hooks': (_, body) => [201, hooks[hooks.push({ ...example('hook'), ...body }) - 1]],
    'delete /hooks/{hook_id}': () => (hooks.shift(), [204]),
  };

  const serveApi = (request: IncomingMessage, path: string, sent: Buffer): Answer => {
    if (!request.headers['user-agent']) return [403];
    if (request.headers.authorization?.replace(/^(?:token|Bearer) /, '') !== TOKEN) return [401];
    for (const [key, operate] of Object.entries(operations)) {
      const [method = '', template = ''] = key.split(' ');
      const found = new RegExp(`^/api/v3/repos/shop/app${template.replace(/\{\w+\}/, '(.+)')}$`).exec(path);
      if (found === null || method !== request.method?.toLowerCase()) continue;
      const operation = description.paths[PREFIX + template][method];
      const body = sent.length === 0 ? undefined : JSON.parse(sent.toString());
      if (body !== undefined) check(`the request of ${key}`, operation.requestBody.content, body);
      const [status, answer] = operate(decodeURIComponent(found[1] ?? ''), body);
      if (answer !== undefined) check(`the answer of ${key}`, resolve(operation.responses[status]).content, answer);
      return [status, answer];
    }
    violations.push(`unknown: ${request.method} ${path}`);
    return [404];
  };

  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const { pathname, search } = new URL(request.url!, url);
    const input = await buffer(request);
    if (pathname.startsWith('/api/')) {
      const [status, body = { message: 'Refused' }] = serveApi(request, pathname, input);
      return void response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    }
    if (request.headers.authorization !== `Basic ${btoa(`x-access-token:${TOKEN}`)}`)
      return void response.writeHead(401).end();
    const env = {
      PATH: process.env['PATH'],
      GIT_PROJECT_ROOT: root,
      GIT_HTTP_EXPORT_ALL: '1',
      GIT_PROTOCOL: String(request.headers['git-protocol'] ?? ''),
      REQUEST_METHOD: request.method,
      PATH_INFO: pathname,
      QUERY_STRING: search.slice(1),
      CONTENT_TYPE: request.headers['content-type'],
      HTTP_CONTENT_ENCODING: request.headers['content-encoding'],
    };
    const { stdout } = spawnSync('git', ['http-backend'], { env, input });
    const end = stdout.indexOf('\r\n\r\n');
    const type = /^content-type: (.*)$/im.exec(stdout.toString('latin1', 0, end))![1]!;
    response.writeHead(200, { 'content-type': type }).end(stdout.subarray(end + 4));
  };
  const server = createServer((request, response) => void serve(request, response));
  server.listen(port, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());

  return {
    url,
    folder,
    violations,
    statusesOf: (sha: string) =>
      Object.fromEntries(
        statuses
          .get(sha)
          ?.values()
          .map(({ context, state }) => [context, state]) ?? [],
      ),
    /** Opens a pull request from a branch to `main`, and returns the fields of its delivery. */
    openPullRequest: (branch: string) => ({
      action: 'opened',
      pull_request: pullRequest(example('pull-request'), pulls.push(branch)),
    }),
    /** Sends a published example of an event with some other fields, and returns the status of the answer. */
    async deliver(event: string, fields: object, secret: string = hooks[0].config.secret) {
      const [sample] = deliveries.find(({ name }: Json) => name === event).examples;
      const body = JSON.stringify({
        ...sample,
        repository: { ...sample.repository, full_name: 'shop/app' },
        ...fields,
      });
      const headers = {
        'content-type': 'application/json',
        'x-github-event': event,
        'x-github-delivery': randomUUID(),
        'x-hub-signature-256': `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`,
      };
      return (await fetch(hooks[0].config.url, { method: 'POST', headers, body })).status;
    },
  };
}
