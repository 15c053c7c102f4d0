import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { QUORATE } from '../../support/nodes/program.ts';

export const MEMBERS = ['--namespace', 'quorate'];
export const WORKERS = ['--namespace', 'quorate-workers'];

const OUTPUT_BYTES = 64 * 1024 * 1024;

async function run(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  // Anywhere else, kubectl and helm would change the cluster of the user.
  if (process.env['KUBE_FOLDER'] === undefined) throw new Error('run this with scripts/test-engine kubernetes');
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

  async quorate(...args: readonly string[]): Promise<string> {
    return await run(QUORATE, args, { QUORATE_URL: (await this.urls()).join(), QUORATE_TOKEN: this.token });
  }
}
