import { spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { readFileSync, readlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { runnerLayout, runnerRoot } from '../../../node/platform/attempts/attempt-layout.ts';
import { readRunnerFile } from '../../../node/runner/folders/runner-file.ts';
import { ROLES } from '../../../src/access/grants.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { GitlabServer } from '../../support/gitlab-server.ts';
import { importImage } from '../../support/images/import-image.ts';
import { LONG_LEASE, STEADY_LEADER, TestCluster } from '../../support/nodes/cluster.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { hasBuildx, writeDockerImages } from './docker-images.ts';

/** See `with-network`. */
const SERVER = '198.51.100.1';
const DOWNLOAD_BYTES = 5_000_000;
const SLOWLY = { interval: 500, timeout: 120_000 };

const DOCKERFILE = `FROM scratch
COPY busybox /bin/
RUN ["busybox", "--install", "-s", "/bin"]
RUN wget -qO- http://packages.test/ >/file && wc -c </file >/downloaded`;
const WRITE_CONTEXT = ['cp /bin/busybox .', `echo '${DOCKERFILE}' >Dockerfile`];
const BUILD = [...WRITE_CONTEXT, 'docker build -t app .'];
const LOGIN = 'echo "$CI_REGISTRY_PASSWORD" | docker login -u "$CI_REGISTRY_USER" --password-stdin "$CI_REGISTRY"';
const LEAVE_RUNNING = ['docker run -d app sleep 9999', 'docker pause $(docker run -d app sleep 9999)'];

const PIPELINE = {
  variables: { IMAGE: '$CI_REGISTRY_IMAGE:$CI_COMMIT_SHORT_SHA' },
  build: {
    stage: 'build',
    image: 'docker:27',
    services: ['docker:27-dind'],
    variables: { DOCKER_TLS_CERTDIR: '/certs' },
    script: [
      'echo "$DOCKER_HOST has $(docker info -f {{.Driver}})"',
      LOGIN,
      ...BUILD,
      'docker run --rm -m 64m -v "$PWD:/project" app cp /project/Dockerfile /project/copy',
      'cmp Dockerfile copy',
      'docker network create own',
      'docker run -d --network own --name web -p 8080:80 app httpd -f',
      'until wget -q http://docker:8080/downloaded; do sleep 1; done',
      'docker run --rm --network own app wget -qO /dev/null http://web/downloaded http://packages.test/',
      'docker tag app "$IMAGE" && docker push "$IMAGE"',
    ],
  },
  test: { image: '$IMAGE', script: ['echo "it has $(cat /downloaded) bytes"', 'test ! -e /sys/class/net/docker0'] },
};

let cluster: TestCluster;
let mounts: string;
const servers = new AsyncDisposableStack();

beforeAll(async () => {
  servers.use(createServer((_, response) => response.end(Buffer.alloc(DOWNLOAD_BYTES))).listen(80, SERVER));
  const names = servers.use(createSocket('udp4').bind(53, '127.0.0.1'));
  names.on('message', (query, { port, address }) => names.send(answerTo(query), port, address));
  cluster = await TestCluster.start({ size: 1, flags: ['--privileged', ...LONG_LEASE, ...STEADY_LEADER] });
  await cluster.untilOffered('image');
  for (const image of writeDockerImages(cluster.folder)) importImage(dataDir(), image);
  mounts = readFileSync('/proc/self/mountinfo', 'utf8');
});

afterEach(async () => {
  await expect.poll(findTraces, SLOWLY).toEqual({ processes: '', groups: '', files: '' });
  expect(readFileSync('/proc/self/mountinfo', 'utf8')).toBe(mounts);
});

afterAll(async () => {
  await servers.disposeAsync();
  await cluster.close();
});

const dataDir = () => cluster.runnerDataOf(cluster.node(0));

/** Every name has the address of the server, and no other records. */
function answerTo(query: Buffer): Buffer {
  const end = query.indexOf(0, 12) + 5;
  const isAddress = query.readUInt16BE(end - 4) === 1;
  const header = [...query.subarray(0, 2), 0x85, 0x80, 0, 1, 0, Number(isAddress), 0, 0, 0, 0];
  const record = [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...SERVER.split('.').map(Number)];
  return Buffer.from([...header, ...query.subarray(12, end), ...(isAddress ? record : [])]);
}

/** What this machine has of nested daemons and their containers. */
function findTraces() {
  const outputOf = (program: string, ...args: string[]) => spawnSync(program, args, { encoding: 'utf8' }).stdout;
  const owner = readlinkSync('/proc/self/ns/pid').replaceAll(/\D/g, '');
  return {
    processes: outputOf('pgrep', '-l', 'docker|containerd|httpd|sleep'),
    groups: outputOf('find', '/sys/fs/cgroup', '-type', 'd', '-path', `*/quorate-${owner}-*/*`),
    files: outputOf('find', runnerRoot(dataDir()), '-name', 'volumes', '-prune'),
  };
}

async function quorate(args: readonly string[], token?: string) {
  const { http } = await cluster.node(0).requireFile();
  return await startHere(args, { QUORATE_URL: http, QUORATE_TOKEN: token ?? (await cluster.adminToken()) }).ended;
}

async function runPipelineOf(team: string, rights: readonly string[], pipeline: object = PIPELINE) {
  const token = await quorate(['token', 'create', '--name', team, '--project', team, '--role', 'submitter', ...rights]);
  const project = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(pipeline) });
  project.commit();
  const { code, stdout, stderr } = await quorate(['pipeline', 'run', '-C', project.path], token.stdout.trim());
  return { code, output: stdout + stderr };
}

it("builds an image over TLS in a team's pipeline, pushes it, and runs the next stage in it", async () => {
  const { code, output } = await runPipelineOf('shop', ['--privileged']);
  expect(code, output).toBe(0);
  expect(output).toContain('tcp://docker:2376 has overlay');
  expect(output).toContain(`it has ${DOWNLOAD_BYTES} bytes`);
});

it.runIf(hasBuildx())('lets the builder of buildx push to the registry, and use a cache there', async () => {
  const cache = 'type=registry,ref=$CI_REGISTRY_IMAGE:cache';
  const build = (options: string) => [
    `docker buildx create --use ${options}`,
    `docker buildx build --progress plain --cache-from ${cache} --cache-to ${cache} --push -t "$IMAGE" .`,
  ];
  const script = [
    LOGIN,
    `tar -C /builder -c . | docker import -c 'ENTRYPOINT ["/bin/buildkitd"]' -c 'VOLUME /var/lib/buildkit' - moby/buildkit:buildx-stable-1`,
    ...WRITE_CONTEXT,
    ...build(''),
    'echo "with another builder"',
    ...build('--driver-opt network=host'),
  ];
  const job = { ...PIPELINE.build, variables: { DOCKER_TLS_CERTDIR: '' }, script };
  const { code, output } = await runPipelineOf('builders', ['--privileged'], { ...PIPELINE, build: job });
  expect(code, output).toBe(0);
  expect(output).toMatch(/with another builder.*RUN wget[^\n]*\n[^\n]*CACHED/s);
  expect(output).toContain(`it has ${DOWNLOAD_BYTES} bytes`);
});

it('lets nested containers reach the registry and the services, unless they have no network', async () => {
  const web = { name: 'web:1', command: ['httpd', '-f', '-p', '8080', '-h', '/etc'] };
  const askRegistry = (options: string) =>
    `docker run --rm ${options} app wget -qO- "http://x:$CI_REGISTRY_PASSWORD@$CI_REGISTRY/v2/"`;
  const askService = (options: string) => `docker run --rm ${options} app wget -qO- http://web:8080/passwd`;
  const mustFail = (command: string) => `if ${command}; then exit 1; fi`;
  const script = [
    ...BUILD,
    'docker network create own',
    ...['', '--network own', '--network host', '--user 1000 --cap-drop all'].map(askRegistry),
    mustFail(askRegistry('--network none')),
    ...['127.0.0.1', '::1', 'host-gateway'].map((address) => askService(`--add-host web:${address}`)),
    askService('--network host'),
    // The other ports of its loopback interface stay its own.
    `docker run --rm app sh -c 'httpd -p 8080 && wget -qO- http://localhost:8080/downloaded'`,
    mustFail('docker run --rm -p 8080:80 app true'),
  ];
  const job = { image: 'docker:27', services: ['docker:27-dind', web], script };
  const { code, output } = await runPipelineOf('nesters', ['--privileged'], { job });
  expect(code, output).toBe(0);
  expect(output).toContain('address already in use');
});

it('runs a job that does not use its daemon, although that cannot start', async () => {
  const job = { image: 'docker:27', services: [{ name: 'docker:27-dind', command: ['--unknown'] }], script: 'true' };
  const { code, output } = await runPipelineOf('linters', ['--privileged'], { job });
  expect(code, output).toBe(0);
  expect(output).toContain('the service docker ended before it listened on its port');
});

it('gives no daemon to a team without the right, and fails only the job that needs it', async () => {
  const lint = { stage: '.pre', image: 'docker:27', services: ['docker:27-dind'], script: 'echo "$((6 * 7)) files"' };
  const { code, output } = await runPipelineOf('guests', [], { ...PIPELINE, lint });
  expect(output).toContain('42 files');
  expect(code, output).not.toBe(0);
  expect(output).toContain('--privileged');
  expect(output).toContain('the service docker had no privileges');
  expect(output).not.toContain('has overlay');
});

it("runs a GitLab server's job with BuildKit and without TLS, and shows the output of the daemon after a failure", async () => {
  const gitlab = await GitlabServer.start();
  const connect = ['gitlab', 'connect', '--url', gitlab.url, '--token', 'glrt-token', '--privileged'];
  expect(await quorate(connect)).toMatchObject({ code: 0 });
  onTestFinished(async () => {
    await quorate(['gitlab', 'disconnect', new URL(gitlab.url).hostname]);
  });
  const variables = Object.entries({ DOCKER_TLS_CERTDIR: '', DOCKER_BUILDKIT: '1', GIT_STRATEGY: 'none' });
  const job = gitlab.add(['echo $DOCKER_HOST', ...BUILD, 'docker run app sh -c "exit 7"'], {
    image: { name: 'docker:27' },
    services: [{ name: 'docker:27-dind' }],
    variables: variables.map(([key, value]) => ({ key, value, public: true })),
  });
  await expect.poll(() => job.end, SLOWLY).not.toBeNull();
  expect(job.end, job.log.toString()).toMatchObject({ state: 'failed', exit_code: 7 });
  expect(job.log.toString()).toMatch(/tcp:..docker:2375.*the service docker wrote this last output:\ntime=/s);
});

it.each(['cancelled', 'timedOut', 'lost'])('leaves nothing of an attempt that is %s', async (outcome) => {
  const client = await cluster.client(cluster.node(0));
  const { api } = cluster.node(0);
  const script = ['[ "$QUORATE_ATTEMPT" = 1 ]', ...BUILD, ...LEAVE_RUNNING, 'echo all started', 'sleep 9999'];
  const grants = [{ projects: ['default'], scopes: [...ROLES.submitter], privileged: true as const }];
  const { token } = await client.tokens.create({ name: outcome, grants });
  const team = new QuorateClient({ urls: [(await cluster.node(0).requireFile()).http], token });
  const { id } = await team.jobs.submit({
    image: 'docker:27',
    services: [{ image: 'docker:27-dind', privileged: true }],
    command: ['sh', '-ec', script.join('\n')],
    ...(outcome === 'timedOut' && { idleTimeout: '20s' }),
  });
  await expect.poll(() => api.logs(id), SLOWLY).toContain('all started');
  expect(Object.values(findTraces())).not.toContain('');
  if (outcome === 'cancelled') await client.jobs.cancel(id);
  if (outcome === 'lost') process.kill(readRunnerFile(runnerLayout(runnerRoot(dataDir())).lockFile)!.pid, 'SIGKILL');
  expect((await api.waitFinal(id)).attempts[0]).toMatchObject({ state: outcome });
});
