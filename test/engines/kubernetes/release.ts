import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { QuorateClient } from '../../../src/client/client.ts';
import { QUORATE } from '../../support/nodes/program.ts';

export const MEMBERS = ['--namespace', 'quorate'];
export const WORKERS = ['--namespace', 'quorate-workers'];

const OUTPUT_BYTES = 64 * 1024 * 1024;

async function run(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  // Anywhere else, kubectl and helm would change the cluster of the user.
  if (process.env['KUBE_FOLDER'] === undefined)
    throw new Error('run this through test/engines/kubernetes/with-cluster');
  const options = { env: { ...process.env, ...env }, maxBuffer: OUTPUT_BYTES };
  return (await promisify(execFile)(program, args, options)).stdout.trim();
}

export function kubectl(...args: readonly string[]): Promise<string> {
  return run('kubectl', args);
}

export async function podsIn(namespace: readonly string[], field = 'metadata.name'): Promise<string[]> {
  const values = await kubectl('get', 'pods', ...namespace, '--output', `jsonpath={.items[*].${field}}`);
  return values.split(' ').filter(Boolean);
}

/** The chart, installed in the cluster of `with-cluster`. */
export class Release {
  readonly token: string;

  private constructor(token: string) {
    this.token = token;
  }

  static async install(): Promise<Release> {
    await run(join(import.meta.dirname, 'install-chart'), []);
    const encoded = await kubectl('get', 'secret', 'quorate-admin', ...MEMBERS, '--output', 'jsonpath={.data.token}');
    return new Release(atob(encoded));
  }

  async urls(): Promise<string[]> {
    return (await podsIn([...MEMBERS, '--selector', 'app.kubernetes.io/name=quorate'], 'status.podIP')).map(
      (address) => `http://${address}:8750`,
    );
  }

  async client(): Promise<QuorateClient> {
    return new QuorateClient({ urls: await this.urls(), token: this.token });
  }

  /** Sends KILL to the container of the leader. The kubelet starts it again. */
  async killLeader(): Promise<void> {
    const [, pod = ''] = /\bleader\b.*\/\/(quorate-\d+)\./.exec(await this.quorate('cluster', 'status')) ?? [];
    const field = 'jsonpath={.status.containerStatuses[0].containerID}';
    const id = (await kubectl('get', 'pod', pod, ...MEMBERS, '--output', field)).replace('containerd://', '');
    await run('ctr', ['--namespace', 'k8s.io', 'tasks', 'kill', '--all', '--signal', 'SIGKILL', id]);
  }

  async quorate(...args: readonly string[]): Promise<string> {
    return await run(QUORATE, args, { QUORATE_URL: (await this.urls()).join(), QUORATE_TOKEN: this.token });
  }
}
