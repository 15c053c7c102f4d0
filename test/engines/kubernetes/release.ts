import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { QuorateClient } from '../../../src/client/client.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { fencedBlocks } from '../../support/shell-blocks.ts';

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
  /** The output of the guide's first example, which installed the chart. */
  readonly output: string;

  private constructor(token: string, output: string) {
    this.output = output;
    this.token = token;
  }

  static async install(): Promise<Release> {
    const [example] = fencedBlocks('docs/operations/pools/kubernetes.md');
    const PATH = `${dirname(QUORATE)}:${process.env['PATH']}`;
    const output = await run(join(import.meta.dirname, 'install-chart'), [example!.text], { PATH });
    const encoded = await kubectl('get', 'secret', 'quorate-admin', ...MEMBERS, '--output', 'jsonpath={.data.token}');
    return new Release(atob(encoded), output);
  }

  async urls(): Promise<string[]> {
    return (await podsIn([...MEMBERS, '--selector', 'app.kubernetes.io/name=quorate'], 'status.podIP')).map(
      (address) => `http://${address}:8750`,
    );
  }

  async client(token = this.token): Promise<QuorateClient> {
    return new QuorateClient({ urls: await this.urls(), token });
  }

  async logs(): Promise<string> {
    return (await Promise.all((await podsIn(MEMBERS)).map((pod) => kubectl('logs', pod, ...MEMBERS)))).join('\n');
  }

  /** A quota keeps Kubernetes from replacing its Pod until the returned function is called. */
  async killMember(id: string): Promise<() => Promise<void>> {
    const { members } = await (await this.client()).cluster.get();
    const [pod = ''] = /quorate-\d+(?=\.)/.exec(JSON.stringify(members.find((member) => member.id === id))) ?? [];
    const field = 'jsonpath={.status.containerStatuses[0].containerID}';
    const container = (await kubectl('get', 'pod', pod, ...MEMBERS, '--output', field)).replace('containerd://', '');
    await kubectl(...MEMBERS, 'create', 'quota', 'none', '--hard', 'pods=0');
    await run('ctr', ['--namespace', 'k8s.io', 'tasks', 'kill', '--all', '--signal', 'SIGKILL', container]);
    await kubectl('delete', 'pod', pod, ...MEMBERS, '--now');
    return async () => {
      await kubectl(...MEMBERS, 'delete', 'quota', 'none');
      await kubectl(
        ...MEMBERS,
        'wait',
        'statefulset/quorate',
        '--for=jsonpath={.status.readyReplicas}=3',
        '--timeout=3m',
      );
    };
  }

  async quorate(...args: readonly string[]): Promise<string> {
    return await run(QUORATE, args, { QUORATE_URL: (await this.urls()).join(), QUORATE_TOKEN: this.token });
  }
}
