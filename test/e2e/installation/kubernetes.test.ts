import { chmod, mkdir, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { expandSizeUnit, parseSize } from '../../../src/base/units.ts';
import { environmentOf, readStatefulSet } from '../../support/packages/kubernetes-manifest.ts';
import { run } from '../../support/lab/commands.ts';
import { Lab } from '../../support/lab/lab.ts';
import { expectStatus } from '../../support/nodes/node-api.ts';
import { NodeProcess } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { needs } from '../../support/needs/needs.ts';

const { podManagementPolicy, template } = readStatefulSet().spec;
const container = template.spec.containers[0];

/** Prints the status of a gRPC health check; 0 is OK. */
const CHECK_HEALTH = `
const session = require('node:http2').connect(process.argv[1]);
const headers = { ':method': 'POST', ':path': '/grpc.health.v1.Health/Check', 'content-type': 'application/grpc', te: 'trailers' };
const call = session.request(headers).on('trailers', (trailers) => console.log(trailers['grpc-status'])).on('close', () => session.close());
call.resume().end(Buffer.alloc(5));
`;

/** Runs the container of the manifest in network namespaces, with the names, limits and variables of a pod. */
class Pods {
  readonly pods: NodeProcess[] = [];
  readonly secrets: Record<string, string> = {};
  readonly #lab: Lab;
  readonly #folder: string;
  #addresses = 100;

  constructor(lab: Lab, folder: string) {
    this.#lab = lab;
    this.#folder = folder;
  }

  /** Provides what the image has on PATH, and the files that a container sees. */
  async prepare(): Promise<void> {
    const { cpu, memory } = container.resources.limits;
    await mkdir(join(this.#folder, 'bin'));
    await symlink(QUORATE, join(this.#folder, 'bin/quorate'));
    await writeFile(join(this.#folder, 'bin/tini'), '#!/bin/sh\nshift\nexec "$@"\n');
    await chmod(join(this.#folder, 'bin/tini'), 0o755);
    await mkdir(join(this.#folder, 'cgroup'));
    await writeFile(join(this.#folder, 'cgroup/cpu.max'), `${Number(cpu) * 100_000} 100000\n`);
    await writeFile(join(this.#folder, 'cgroup/memory.max'), `${parseSize(expandSizeUnit(memory))}\n`);
  }

  add(): NodeProcess {
    const name = `quorate-${this.pods.length}`;
    const folder = join(this.#folder, name);
    const { prefix, socketPath } = this.#lab.place(name);
    const secrets = this.secrets;
    const path = `${join(this.#folder, 'bin')}:${process.env['PATH']}`;
    const place = {
      prefix: [...prefix, ...this.#inside(), ...container.command, ...container.args],
      socketPath,
      get env() {
        const fields = { 'metadata.name': name, 'metadata.namespace': 'jobs' };
        return { ...environmentOf(container, fields, secrets), QUORATE_DATA: join(folder, 'data'), PATH: path };
      },
    };
    const pod = new NodeProcess({ name, folder, place });
    this.pods.push(pod);
    return pod;
  }

  /** Each start of a pod gives it a new address. */
  async start(...pods: readonly NodeProcess[]): Promise<void> {
    for (const { name } of pods) {
      this.#addresses += 1;
      const { namespace } = this.#lab.host(name);
      run('ip', '-n', namespace, 'address', 'flush', 'dev', 'eth0');
      run('ip', '-n', namespace, 'address', 'add', `10.77.0.${this.#addresses}/24`, 'dev', 'eth0');
      this.#names.set(`${name}.quorate-peers`, `10.77.0.${this.#addresses}`);
    }
    const lines = [...this.#names].map(([name, address]) => `${address} ${name}\n`);
    await writeFile(join(this.#folder, 'hosts'), `127.0.0.1 localhost\n${lines.join('')}`);
    for (const pod of pods) {
      // The shell of the container ignores the arguments that follow its command.
      await pod.launch('up', []);
      if (podManagementPolicy === 'OrderedReady') await pod.ready();
    }
    for (const pod of pods) await pod.ready();
  }

  runIn(pod: NodeProcess, ...command: readonly string[]): string {
    return run('ip', 'netns', 'exec', this.#lab.host(pod.name).namespace, ...this.#inside(), ...command);
  }

  readonly #names = new Map<string, string>();

  #inside(): readonly string[] {
    const mounts = `mount --bind ${this.#folder}/hosts /etc/hosts && mount --bind ${this.#folder}/cgroup /sys/fs/cgroup`;
    return ['sh', '-c', `${mounts} && exec "$@"`, 'sh'];
  }
}

describe('the pods of the Kubernetes manifest', needs('networks'), () => {
  let temp: TempFolder;
  let lab: Lab;
  let pods: Pods;
  let adminToken: string;

  beforeAll(async () => {
    temp = await makeTempFolder('pods');
    lab = await Lab.open();
    pods = new Pods(lab, temp.path);
    await pods.prepare();
    const first = pods.add();
    await pods.start(first);
    adminToken = await first.readSecret('admin.token');
    first.token = adminToken;
    await first.ready();
    const created = await first.api.http.post('/v1/tokens/join', { uses: 100, ttl: '30d' });
    pods.secrets['quorate-join'] = expectStatus(created, 201).json<{ token: string }>().token;
    const others = [pods.add(), pods.add()];
    for (const pod of others) pod.token = adminToken;
    await pods.start(...others);
    await allVote();
  });

  afterEach(({ task }) => {
    if (task.result?.state === 'fail') process.stderr.write(pods.pods.map((pod) => pod.logTail()).join('\n'));
  });

  afterAll(async () => {
    for (const pod of pods.pods) pod.destroy();
    await lab.close();
    await temp.remove();
  });

  /** Waits until the nodes that run now, and no others, are the voters. */
  async function allVote(): Promise<void> {
    const files = await Promise.all(pods.pods.map((pod) => pod.requireFile()));
    const running = files.map(({ nodeId }) => nodeId).toSorted();
    await waitUntil('the pods to be the voters', async () => {
      const { members } = await pods.pods[1]!.api.cluster();
      const voters = members.filter(({ role }) => role === 'voter').map(({ id }) => id);
      return voters.toSorted().join() === running.join() ? true : null;
    });
  }

  it('offer the limits of the container to jobs', async () => {
    const { cpu, memory } = container.resources.limits;
    for (const { total } of await pods.pods[0]!.api.runners()) {
      expect(total.memory).toBe(parseSize(expandSizeUnit(memory)));
      expect(total.cpu).toBeLessThanOrEqual(Number(cpu));
    }
  });

  it('accept the names of the services, and no others', async () => {
    const [first] = pods.pods;
    for (const service of ['quorate', 'quorate-0.quorate-peers']) {
      for (const domain of ['', '.jobs', '.jobs.svc', '.jobs.svc.cluster.local']) {
        const headers = { host: `${service}${domain}:8750` };
        expect((await first!.api.http.get('/readyz', { headers })).status, headers.host).toBe(200);
      }
    }
    expect((await first!.api.http.get('/readyz', { headers: { host: 'quorate.example' } })).status).toBe(403);
  });

  it('name URLs at which other pods reach them', async () => {
    const { members } = await pods.pods[0]!.api.cluster();
    const urls = pods.pods.map(({ name }) => `http://${name}.quorate-peers.jobs.svc:8750`);
    expect(members.map(({ http }) => http ?? '').toSorted()).toEqual(urls);
  });

  it('serve gRPC to other pods', () => {
    const url = 'http://quorate-0.quorate-peers:8752';
    expect(pods.runIn(pods.pods[1]!, process.execPath, '-e', CHECK_HEALTH, url).trim()).toBe('0');
  });

  it('recover at new addresses after all of them were deleted', async () => {
    const { clusterId } = await pods.pods[0]!.api.cluster();
    for (const pod of pods.pods) await pod.killMachine();
    await pods.start(...pods.pods);
    await allVote();
    expect((await pods.pods[0]!.api.cluster()).clusterId).toBe(clusterId);
  });

  it('join the same cluster again when they have lost their volume, even the first one', async () => {
    const [first, second] = pods.pods;
    const { clusterId } = await second!.api.cluster();
    const { nodeId: former } = await first!.requireFile();
    await first!.killMachine();
    await rm(first!.dataDir, { recursive: true });
    await pods.start(first!);
    expect((await first!.api.cluster()).clusterId).toBe(clusterId);
    expectStatus(await second!.api.removeMember(former), 200);
    await allVote();
  });
});
