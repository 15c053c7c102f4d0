import { createHash, randomUUID } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { exportJWK, generateKeyPair, SignJWT } from 'jose';
import { expect, onTestFinished } from 'vitest';
import { Fetch } from '../../../layers/bazel/grpc/protocol/gen/build/bazel/remote/asset/v1/remote_asset_pb.js';
import { PublishBuildEvent } from '../../../layers/bazel/grpc/protocol/gen/google/devtools/build/v1/publish_build_event_pb.js';
import type { CreatedToken } from '../../../src/api/views/views.ts';
import { isolationLabel } from '../../../src/jobs/isolation.ts';
import { bytesOf, eventsWith } from '../../layers/bazel/rules/event-bytes.ts';
import { startHere } from '../command-line/command-here.ts';
import { type CommandResult, runQuorate } from '../command-line/command-line.ts';
import { GitlabServer } from '../gitlab-server.ts';
import { GrpcClient } from '../grpc-client.ts';
import { startImageRegistry } from '../images/image-registry.ts';
import type { TestCluster } from '../nodes/cluster.ts';
import { expectStatus, type NodeApi } from '../nodes/node-api.ts';
import { waitUntil } from '../wait-until.ts';
import { projectFolder } from '../workloads/project-folder.ts';
import { shellSuite } from '../workloads/shell-suite.ts';
import type { Canaries } from './canaries.ts';

export interface Site {
  readonly cluster: TestCluster;
  readonly canaries: Canaries;
  /** The API of the first node, with the admin token. */
  readonly api: NodeApi;
  readonly env: { readonly QUORATE_URL: string; readonly QUORATE_TOKEN: string };
  /**
   * A text that is no secret. It is printed beside the secrets, so a search that does not find it has missed the place.
   */
  readonly control: string;
}

/** Prints a variable in the ways in which scripts do that by accident. */
const print = (name: string): string =>
  `echo "$${name}"; echo $${name} >&2; printf %s "$${name}" | base64; printf "user:%s" "$${name}" | head -1 | base64`;

/** Each uses one way in which secrets get into a cluster, and checks that they had their effect. */
export const ENTRANCES: Readonly<Record<string, (site: Site) => Promise<void>>> = {
  async 'tokens of the cluster'({ cluster, canaries, api }) {
    const first = cluster.node(0);
    canaries.addToken('the admin token', await cluster.adminToken());
    // The other nodes got it as an argument.
    canaries.addToken('the first join token', await first.readSecret('join.token'));
    canaries.add('the cluster key', (await readText(first.dataDir, 'cluster.key')).trim());
    canaries.addToken('the token of a pool', await cluster.poolToken());
    for (const { name, dataDir } of cluster.workers) {
      const { token } = JSON.parse(await readText(dataDir, 'worker.json')) as { readonly token: string };
      canaries.addToken(`the token of the worker ${name}`, token);
    }
    const joining = expectStatus(await api.http.post('/v1/tokens/join', {}), 201).json<CreatedToken>();
    canaries.addToken('a join token', joining.token);
    const team = await first.withToken(canaries.addToken('the token of a team', await api.teamToken('team')));
    onTestFinished(() => team.close());
    await team.waitFinal((await team.submit({ command: ['true'], project: 'team' })).id);
    canaries.see('a refusal', expectStatus(await team.http.get('/v1/audit'), 403).text);
    const wrong = `qt_0123456789abcdef_${canaries.plant('a wrong token')}`;
    const headers = { authorization: `Bearer ${wrong}` };
    canaries.see('a refusal', expectStatus(await api.http.get(`/v1/jobs?token=${wrong}`, { headers }), 401).text);
  },

  async 'a job with secrets'({ cluster, canaries, api, env, control }) {
    const value = `${canaries.plant('the first line of a secret')}\n${canaries.plant('its second line')}`;
    see(canaries, 'secret set', await runQuorate(['secret', 'set', 'KEY'], { env, stdin: value }), 0);
    const { path } = await projectFolder({});
    const script = `test "$(printf %s "$KEY" | sha256sum)" = '${createHash('sha256').update(value).digest('hex')}  -' || exit
      ${print('KEY')}; ${print('QUORATE_TOKEN')}
      printf %s "$KEY" | head -c 9; sleep 0.2; printf %s "$KEY" | tail -c +10
      echo "$QUORATE_TOKEN" > ${path}/token; echo ${control}
      until [ -e ${path}/go ]; do sleep 0.05; done`;
    const constraints = [`host == ${cluster.node(2).name}`];
    const { id } = await api.submit({ command: ['sh', '-c', script], secrets: ['KEY'], constraints, ...SMALL });
    await waitUntil('the output', async () => (await api.logs(id)).includes(control) || null);
    await canaries.seeProcesses();
    await canaries.seeFiles(join(cluster.runnerDataOf(cluster.node(2)), 'runner'));
    canaries.addToken('the token of a job with secrets', await readText(path, 'token'));
    await writeFile(join(path, 'go'), '');
    expect((await api.waitFinal(id)).state).toBe('succeeded');
  },

  async 'a job that prints its environment'({ canaries, api }) {
    const { path } = await projectFolder({});
    const { id } = await api.submit({ command: ['sh', '-c', `env; echo $QUORATE_TOKEN > ${path}/token`], ...SMALL });
    expect((await api.waitFinal(id)).state).toBe('succeeded');
    canaries.addToken('the token of a job', await readText(path, 'token'));
  },

  async 'a fleet of gitlab-runner'({ cluster, canaries, api, control }) {
    const lines = [canaries.plant('a secret for a fleet'), canaries.plant('its second line for a fleet')];
    await setSecret(api, 'FLEET', lines.join('\n'));
    const created = await api.http.post('/v1/tokens', { name: 'fleet', runners: { protocol: 'gitlab' } });
    const token = canaries.addToken('a runner token', expectStatus(created, 201).json<CreatedToken>().token);
    const { id } = await api.submit({
      command: ['true'],
      secrets: ['FLEET'],
      constraints: ['executor == gitlab-runner'],
    });
    const job = await waitUntil('a job for the runner', async () => {
      const answer = await api.http.post('/api/v4/jobs/request', { token }, { headers: { 'runner-token': token } });
      return answer.status === 201 ? answer.json<{ readonly id: number; readonly token: string }>() : null;
    });
    canaries.addToken('the token of a job at a fleet', job.token);
    // Another node than the one that gave out the job receives its log, in pieces that divide the secrets.
    const { http } = cluster.node(1).api;
    const log = `${lines.join(' ')}\n${btoa(lines[1] ?? '')}\n${job.token}\n${control}\n`;
    for (let at = 0; at < log.length; at += 25) {
      const body = log.slice(at, at + 25);
      const headers = {
        'job-token': job.token,
        'content-type': 'text/plain',
        'content-range': `${at}-${at + body.length - 1}`,
      };
      expectStatus(await http.send('PATCH', `/api/v4/jobs/${job.id}/trace`, { headers, body }), 202);
    }
    const end = { body: JSON.stringify({ token: job.token, state: 'success' }), headers: { 'job-token': job.token } };
    expectStatus(await http.send('PUT', `/api/v4/jobs/${job.id}`, end), 200);
    expect(await api.logs(id)).toContain(control);
  },

  async 'a GitLab server'({ canaries, api, control }) {
    const gitlab = await GitlabServer.start();
    const variable = (key: string, value: string, some: object) => ({ key, value, public: false, ...some });
    const job = gitlab.add(
      [print('MASKED'), 'cat "$FILE"', 'test -n "$HIDDEN"', 'echo $CI_JOB_TOKEN', `echo ${control}`],
      {
        variables: [
          variable('CI_JOB_TOKEN', canaries.add('a job token of GitLab', 'job-token-100'), { masked: true }),
          variable('MASKED', canaries.plant('a masked variable of GitLab'), { masked: true }),
          variable('FILE', canaries.plant('a file variable of GitLab'), { masked: true, file: true }),
          variable('HIDDEN', canaries.plant('a private variable of GitLab'), {}),
        ],
        credentials: [
          {
            type: 'registry',
            url: 'registry.invalid',
            username: 'ci',
            password: canaries.plant('the registry of GitLab'),
          },
        ],
      },
    );
    // The server has no repository, so this one ends with an error of git.
    const repository = gitlab.url.replace('//', `//ci:${canaries.add('the URL of a repository', 'job-token-101')}@`);
    const fetching = gitlab.add(['true'], {
      git_info: { repo_url: `${repository}/a.git`, ref: 'main', sha: 'a'.repeat(40) },
    });
    const token = canaries.add('a runner token of GitLab', 'glrt-token');
    const body = JSON.stringify({ url: gitlab.url, token, job: { isolation: 'process', ...SMALL } });
    expectStatus(await api.http.send('PUT', '/v1/gitlab-connections/gitlab', { body }), 200, 201);
    expect(await waitUntil('the end of the job', () => job.end), job.log.toString()).toMatchObject({
      state: 'success',
    });
    expect(job.log.toString()).toContain(control);
    expect(await waitUntil('the end of the fetch', () => fetching.end)).toMatchObject({ state: 'failed' });
    for (const { log } of [job, fetching]) canaries.see('a log at GitLab', log);
  },

  async 'a pipeline'({ canaries, env, control }) {
    const project = await projectFolder({
      '.gitignore': 'variables.yml',
      '.gitlab-ci.yml': JSON.stringify({
        a: { script: [print('MASKED'), 'cat "$FILE"', 'env', 'cat .git/config', `echo ${control}`] },
      }),
      'variables.yml': JSON.stringify({
        MASKED: { value: canaries.plant('a masked variable of a pipeline'), masked: true },
        FILE: { value: canaries.plant('a file variable of a pipeline'), type: 'file' },
      }),
    });
    project.commit();
    project.git(
      'remote',
      'add',
      'origin',
      `https://me:${canaries.plant('the password of a remote')}@git.invalid/a/b.git`,
    );
    const flags = ['-C', project.path, '--cpu', '0.1', '--variables-file', join(project.path, 'variables.yml')];
    const run = await startHere(['pipeline', 'run', ...flags], env).ended;
    see(canaries, 'pipeline run', run, 0);
    expect(run.stdout).toContain(control);
  },

  async 'stored settings of pipelines'({ canaries, api, env, control }) {
    const project = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({
        a: { stage: 'build', script: [print('STORED'), 'env', 'test -e "$SHARED/again"'] },
        t: { trigger: { include: 'child.yml', strategy: 'depend' } },
      }),
      'child.yml': JSON.stringify({ inner: { script: [print('STORED'), 'test -n "$STORED"', `echo ${control}`] } }),
    });
    const stdin = JSON.stringify({ STORED: { value: canaries.plant('a stored private variable'), masked: true } });
    const settings = ['pipeline', 'settings', '--project', 'stored', '--variables-file', '-'];
    see(canaries, 'pipeline settings', await runQuorate(settings, { env, stdin }), 0);
    canaries.see('the settings', expectStatus(await api.http.get('/v1/pipeline-settings?project=stored'), 200).text);
    const flags = ['-C', project.path, '--cpu', '0.1', '--project', 'stored', '--variable', `SHARED=${project.path}`];
    const run = await startHere(['pipeline', 'run', ...flags], env).ended;
    see(canaries, 'pipeline run', run, 1);
    project.write({ again: '' });
    const retried = await startHere(['pipeline', 'retry', /pipeline (\S+): failed/.exec(run.stdout)?.[1] ?? ''], env)
      .ended;
    see(canaries, 'pipeline retry', retried, 0);
    expect(retried.stdout).toContain(control);
  },

  async 'a test run'({ canaries, api, env, control }) {
    await setSecret(api, 'TESTS', canaries.plant('a secret of tests'));
    const script = `${print('TESTS')}; echo $QUORATE_TOKEN | tee "$SHARED/token"; echo ${control}; exit 1`;
    const { project, shared, run } = await shellSuite({ a: script }, env);
    project.commit();
    project.git('remote', 'add', 'origin', `https://me:${canaries.plant('the remote of tests')}@git.invalid/a/b.git`);
    const ran = await run('--secret', 'TESTS', '--retries', '0', '--workers', '1', '--cpu', '0.1');
    see(canaries, 'test', ran, 1);
    expect(ran.stdout).toContain(control);
    canaries.addToken('the token of a test worker', shared.read('token'));
    await canaries.seeFiles(join(project.path, '.quorate-test'));
  },

  async 'identity tokens'({ canaries, api, env }) {
    const { publicKey, privateKey } = await generateKeyPair('ES256');
    const issuer = 'https://sso.invalid';
    const audience = 'quorate';
    const keys = { keys: [await exportJWK(publicKey)] };
    const body = JSON.stringify({ issuer, audience, keys, rules: [{ claims: { sub: 'jane' }, role: 'admin' }] });
    expectStatus(await api.http.send('PUT', '/v1/identity-providers/sso', { body }), 200, 201);
    const exchange = async (sub: string, status: number) => {
      const claims = new SignJWT({ iss: issuer, aud: audience, sub }).setIssuedAt().setExpirationTime('1h');
      const token = await claims.setProtectedHeader({ alg: 'ES256' }).sign(privateKey);
      canaries.addToken(`the identity token of ${sub}`, token);
      return expectStatus(await api.http.post('/v1/tokens/exchange', { token }), status);
    };
    canaries.addToken('the token of a login', (await exchange('jane', 200)).json<CreatedToken>().token);
    canaries.see('a refusal', (await exchange('stranger', 403)).text);

    see(
      canaries,
      'cluster set',
      await startHere(['cluster', 'set', '--issuer-url', 'https://jobs.invalid'], env).ended,
      0,
    );
    const { path } = await projectFolder({});
    const command = ['sh', '-c', `quorate identity-token --audience vault | tee ${path}/token`];
    await api.waitFinal((await api.submit({ command, commandLine: true, ...SMALL })).id);
    canaries.addToken('the identity token of a job', await readText(path, 'token'));
  },

  async registries({ canaries, api, env }) {
    const basic = { authorization: `Basic ${btoa(`me:${canaries.plant('a wrong password for the registry')}`)}` };
    canaries.see('a refusal', expectStatus(await api.http.get('/v2/', { headers: basic }), 401).text);
    const admin = { authorization: `Basic ${btoa(`me:${env.QUORATE_TOKEN}`)}` };
    expectStatus(await api.http.get('/v2/', { headers: admin }), 200);

    const credentials = `me:${canaries.plant('the password of another registry')}`;
    const registry = await startImageRegistry([(await projectFolder({ a: '' })).path], { credentials });
    await setSecret(api, 'REGISTRY', credentials);
    const image = { name: registry.image, credentials: 'REGISTRY' };
    const { id } = await api.submit({ command: ['/missing'], image, retry: 'never', ...SMALL });
    // Not every machine can run images.
    if ((await api.runners()).some(({ labels }) => isolationLabel('image') in labels)) {
      const { reason } = await waitUntil('the end of an attempt', async () => {
        return (await api.job(id)).attempts.find(({ endedAt }) => endedAt !== null) ?? null;
      });
      expect(registry.authorizations, reason ?? '').toContain(`Basic ${btoa(credentials)}`);
    }
    await api.http.post(`/v1/jobs/${id}/cancel`, {});
  },

  async Bazel({ cluster, canaries, api, env, control }) {
    const grpc = new GrpcClient((await cluster.node(0).requireFile()).grpc ?? '', env.QUORATE_TOKEN);
    onTestFinished(() => grpc.close());
    const invocationId = randomUUID();
    const events = [...eventsWith(canaries.plant('an option of Bazel')), ...eventsWith(env.QUORATE_TOKEN)];
    async function* requests() {
      for (const [at, field] of [...events, [18, [[3, control]]] as const].entries()) {
        const event = { case: 'bazelEvent', value: { value: bytesOf(field) } } as const;
        yield { orderedBuildEvent: { streamId: { invocationId }, sequenceNumber: BigInt(at + 1), event: { event } } };
      }
    }
    const headers = { 'x-api-key': canaries.plant('a header of Bazel') };
    await Array.fromAsync(grpc.service(PublishBuildEvent).publishBuildToolEventStream(requests(), { headers }));
    expect((await api.http.get(`/v1/invocations/${invocationId}/events`)).text).toContain(control);

    const { host } = await startImageRegistry([]);
    const password = canaries.plant('the URL of a download');
    const fetched = await grpc.service(Fetch).fetchBlob({
      uris: [`http://me:${password}@${host}/a`, `http://${host}/a?key=${password}`, `ftp://me:${password}@${host}/a`],
      qualifiers: [
        { name: 'checksum.sri', value: `sha256-${createHash('sha256').update(control).digest('base64')}` },
        { name: 'http_header:Authorization', value: `Bearer ${canaries.plant('a header of a download')}` },
      ],
    });
    canaries.see('a failed download', fetched.status?.message ?? '');
  },

  async 'URLs with passwords'({ canaries, api, env }) {
    const password = canaries.plant('the password in a URL');
    for (const user of ['me', '']) {
      const url = `https://${user}:${password}@server.invalid`;
      const put = async (path: string, body: object) =>
        await api.http.send('PUT', path, { body: JSON.stringify(body) });
      const answers = [
        await put('/v1/gitlab-connections/other', { url, token: 'glrt-other' }),
        await put('/v1/identity-providers/other', { issuer: url, audience: 'a', rules: [] }),
        await put('/v1/cluster/settings', { issuerUrl: url }),
        await api.http.post('/v1/jobs', { command: ['true'], image: `${user}:${password}@registry.invalid/a` }),
      ];
      for (const answer of answers) canaries.see('a refusal', expectStatus(answer, 400, 422).text);
    }
    const address = env.QUORATE_URL.replace('//', `//me:${password}@`);
    see(canaries, 'jobs', await runQuorate(['jobs'], { env: { QUORATE_URL: address } }), 2);
  },
};

const SMALL = { resources: { cpu: 0.1 } };

function see(canaries: Canaries, command: string, { code, stdout, stderr }: CommandResult, expected: number): void {
  expect(code, stdout + stderr).toBe(expected);
  canaries.see(`the output of quorate ${command}`, stdout + stderr);
}

async function setSecret(api: NodeApi, name: string, value: string): Promise<void> {
  expectStatus(await api.http.post('/v1/secrets', { name, value }), 200, 201);
}

async function readText(folder: string, name: string): Promise<string> {
  const text = await readFile(join(folder, name), 'utf8');
  expect(text.length).toBeGreaterThan(20);
  return text;
}
