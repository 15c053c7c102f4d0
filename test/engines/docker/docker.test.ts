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
import { writeDockerImages } from './docker-images.ts';

/** See `with-network`. */
const SERVER = '198.51.100.1';
const DOWNLOAD_BYTES = 5_000_000;
const SLOWLY = { interval: 500, timeout: 120_000 };

const DOCKERFILE = `FROM scratch
COPY busybox /bin/
RUN ["busybox", "--install", "-s", "/bin"]
RUN wget -qO- http://packages.test/ >/file && wc -c </file >/downloaded`;
const BUILD = ['cp /bin/busybox .', `echo '${DOCKERFILE}' >Dockerfile`, 'docker build -t app .'];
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
      'echo "$CI_REGISTRY_PASSWORD" | docker login -u "$CI_REGISTRY_USER" --password-stdin "$CI_REGISTRY"',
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

async function runPipelineOf(team: string, rights: readonly string[]) {
  const token = await quorate(['token', 'create', '--name', team, '--project', team, '--role', 'submitter', ...rights]);
  const project = await projectFolder({ '.gitlab-ci.yml': JSON.stringify(PIPELINE) });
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

it('gives no daemon to a team without the right', async () => {
  const { code, output } = await runPipelineOf('guests', []);
  expect(code, output).not.toBe(0);
  expect(output).toContain('--privileged');
  expect(output).toContain('the service docker had no privileges');
  expect(output).not.toContain('has overlay');
});

it("runs a GitLab server's job with BuildKit and without TLS, and shows the output of the daemon after a failure", async () => {
  const gitlab = await GitlabServer.start();
  const connect = ['gitlab', 'connect', '--url', gitlab.url, '--token', 'glrt-token', '--privileged'];
  expect(await quorate(connect)).toMatchObject({ code: 0 });
  onTestFinished(async () => void (await quorate(['gitlab', 'disconnect', new URL(gitlab.url).hostname])));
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
