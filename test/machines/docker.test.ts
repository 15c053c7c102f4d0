import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { ClusterView } from '../../src/api/views/cluster-view.ts';
import { makeTempFolder } from '../support/temp-folder.ts';
import { buildImage } from './build-image.ts';
import { VirtualMachine } from './virtual-machine.ts';

const PACKAGES = ['docker.io', 'docker-cli', 'docker-compose', 'docker-buildx'];
const BUILT_IMAGE = 'quorate:built';
/** The published ports of compose.yaml. */
const PORTS = { 'node-1': 8750, 'node-2': 8760, 'node-3': 8770 } as const;
type Service = keyof typeof PORTS;

/** Emulated nodes stall for seconds, and the default heartbeats would use most of their processor time. */
const SLOW_TIMING = 'QUORATE_TICK=500ms QUORATE_HEARTBEAT=2s QUORATE_ELECTION=15s QUORATE_RUNNER_LEASE=2m';

const PIPELINE = {
  build: { stage: 'build', script: 'git log --format=%s >subject', artifacts: { paths: ['subject'] } },
  check: { stage: 'test', script: 'grep -x first subject' },
};
const IPV6_NETWORK = { networks: { default: { enable_ipv6: true, ipam: { config: [{ subnet: 'fd77::/64' }] } } } };

let machine: VirtualMachine;
let token: string;
let firstJob: string;

function compose(command: string): Promise<string> {
  return machine.run(`cd quorate && docker compose ${command}`);
}

function runIn(service: Service, script: string): Promise<string> {
  return compose(`exec -T --env QUORATE_TOKEN=${token} ${service} sh -e <<'END'\n${script}\nEND`);
}

function request(service: Service, path: string, flags = ''): Promise<string> {
  const url = `http://127.0.0.1:${PORTS[service]}/v1${path}`;
  return machine.run(`curl -sS --fail-with-body --oauth2-bearer ${token} ${flags} '${url}'`);
}

async function cluster(service: Service): Promise<ClusterView> {
  return JSON.parse(await request(service, '/cluster')) as ClusterView;
}

/** Returns the id of a job that has succeeded. It writes `text` to its log and to the output file `result`. */
async function runJob(service: Service, text: string): Promise<string> {
  const job = JSON.stringify({ command: ['sh', '-c', `echo ${text} | tee result`], outputs: ['result'] });
  const { id } = JSON.parse(await request(service, '/jobs', `-d '${job}'`)) as { id: string };
  const ended = async (): Promise<unknown> => JSON.parse(await request(service, `/jobs/${id}/wait?timeout=60s`));
  await expect.poll(ended).toMatchObject({ state: 'succeeded' });
  return id;
}

async function expectThreeHealthyVoters(): Promise<void> {
  expect(await compose("ps --format '{{.Health}}'")).toBe('healthy\n'.repeat(3));
  const voter = { role: 'voter', health: 'alive' };
  await expect.poll(() => cluster('node-3')).toMatchObject({ members: [voter, voter, voter], faultTolerance: 1 });
}

beforeAll(async () => {
  const temp = await makeTempFolder('docker');
  try {
    const archive = buildImage(BUILT_IMAGE, temp.path);
    const started = VirtualMachine.start('trixie', PACKAGES);
    await Promise.allSettled([archive, started]);
    machine = await started;
    await machine.copyIn(await archive, 'image.tar');
  } finally {
    await temp.remove();
  }
  await machine.copyIn(join(import.meta.dirname, '../../compose.yaml'), 'quorate/compose.yaml');
  // The machine cannot download packages, so its own build starts from the image that the host has built.
  await machine.run(
    `docker load --input image.tar; echo 'FROM ${BUILT_IMAGE}\nENV ${SLOW_TIMING}' >quorate/Dockerfile`,
  );
  process.stderr.write(await machine.run('dockerd --version; docker compose version'));
});

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') process.stderr.write(await compose('logs --tail 60'));
});

afterAll(() => machine?.stop());

/** Each test continues with the cluster of the previous one. */
describe('compose.yaml on Docker', () => {
  it('starts three healthy nodes at the first attempt', async () => {
    await compose('up --build --wait');
    token = (await compose('exec -T node-1 cat /data/admin.token')).trim();
    await expectThreeHealthyVoters();
    expect(await machine.run("docker inspect --format '{{.RestartCount}}' $(docker ps -q)")).toBe('0\n'.repeat(3));
    expect(await compose('logs')).not.toContain(token);
  });

  it('runs a job without root, and serves its results from another node', async () => {
    firstJob = await runJob('node-1', '$(id -u)');
    expect(await request('node-2', `/jobs/${firstJob}/logs`)).toBe('10001\n');
    expect(await request('node-3', `/jobs/${firstJob}/outputs/result`)).toBe('10001\n');
  });

  it('has what git needs for HTTPS and SSH', async () => {
    expect(await runIn('node-1', 'test -s /etc/ssl/certs/ca-certificates.crt; ssh -V 2>&1')).toContain('OpenSSH');
  });

  it('runs the pipeline of a git repository', async () => {
    await runIn(
      'node-2',
      `git init --quiet /tmp/app && cd /tmp/app
      echo '${JSON.stringify(PIPELINE)}' >.gitlab-ci.yml
      git add . && git -c user.name=Test -c user.email=test@example.com commit --message first
      quorate pipeline run`,
    );
    expect(JSON.parse(await request('node-1', '/pipelines'))).toMatchObject({ items: [{ status: 'success' }] });
  });

  it('runs jobs while a container is stopped, which catches up afterwards', async () => {
    await compose('stop node-1');
    expect(await compose("ps --all --format '{{.ExitCode}}' node-1")).toBe('0\n');
    await expect.poll(() => cluster('node-2')).toMatchObject({ leader: expect.any(String), faultTolerance: 0 });
    const job = await runJob('node-2', 'meanwhile');
    await compose('up --wait');
    await expectThreeHealthyVoters();
    await expect.poll(() => request('node-1', `/jobs/${job}/outputs/result`)).toBe('meanwhile\n');
  });

  it('keeps its data when the containers are replaced, in a network with IPv6', async () => {
    const { clusterId } = await cluster('node-1');
    await compose('down');
    await machine.run(`echo '${JSON.stringify(IPV6_NETWORK)}' >quorate/compose.override.yaml`);
    await compose('up --wait');
    await expectThreeHealthyVoters();
    expect(await cluster('node-1')).toMatchObject({ clusterId });
    await expect.poll(() => request('node-2', `/jobs/${firstJob}/logs`)).toBe('10001\n');
    await expect.poll(() => request('node-3', `/jobs/${firstJob}/outputs/result`)).toBe('10001\n');
    await runJob('node-3', 'afterwards');
  });

  it.each(['ipv4', 'ipv6'])('serves the API with %s', async (version) => {
    const status = `curl -sS --${version} -o /dev/null -w '%{http_code}' http://node-1:8750/healthz`;
    expect(await runIn('node-2', status)).toBe('200');
  });

  it('starts a node in a container whose IPv6 is disabled', async () => {
    await compose('down');
    const flags = '--detach --name alone --sysctl net.ipv6.conf.all.disable_ipv6=1 --publish 127.0.0.1:8750:8750';
    await machine.run(`docker run ${flags} quorate:local up --bootstrap`);
    await expect.poll(() => machine.run("docker inspect --format '{{.State.Health.Status}}' alone")).toBe('healthy\n');
    await expect.poll(() => machine.run('curl -sS http://127.0.0.1:8750/readyz')).toContain('"ready":true');
  });
});
