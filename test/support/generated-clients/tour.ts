import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { TestCluster } from '../nodes/cluster.ts';
import { cleanEnvironment } from '../nodes/node-process.ts';

/**
 * What tour.go and Tour.java print. Each uploads an archive, submits its task to a new group, follows the log and the
 * events, waits for the job, finds it by two labels and downloads its output. A 32-bit float would round the memory.
 */
export const TOUR_OUTPUT = `project: tools
log: the second attempt works
event: succeeded
job: succeeded after 2 attempts
memory: 134217729
listed: 1
output: from the archive
`;

/** The first attempt fails, so the job succeeds only if the client has not turned retries off with an empty list. */
const TASK = `test "$QUORATE_ATTEMPT" = 2 || exit 1
mkdir "$QUORATE_OUTPUTS/folder"
cp input.txt "$QUORATE_OUTPUTS/folder/copy.txt"
echo the second attempt works
`;

/** Where the author of a tool works, with the token of a team. */
export interface Workplace {
  readonly folder: string;
  readonly env: NodeJS.ProcessEnv;
  /** The path of the archive for a tour. */
  readonly archive: string;
  /** Returns the standard output. @throws with all output, if the program fails */
  run(program: string, args: readonly string[], cwd?: string): Promise<string>;
}

export async function prepareWorkplace(cluster: TestCluster): Promise<Workplace> {
  const folder = join(cluster.folder, 'generated-client');
  const { api } = cluster.node(0);
  const env = cleanEnvironment({ QUORATE_URL: api.http.url, QUORATE_TOKEN: await api.teamToken('tools') });

  async function run(program: string, args: readonly string[], cwd = folder): Promise<string> {
    const running = promisify(execFile)(program, args, { cwd, env, maxBuffer: Infinity });
    const { stdout } = await running.catch((error: Error & { readonly stdout?: string }) => {
      throw new Error(`${error.message}\n${error.stdout?.slice(-5000) ?? ''}`);
    });
    return stdout;
  }

  await mkdir(folder);
  await writeFile(join(folder, 'task.sh'), TASK);
  await writeFile(join(folder, 'input.txt'), 'from the archive\n');
  const archive = join(folder, 'inputs.tar.gz');
  await run('tar', ['-czf', archive, 'task.sh', 'input.txt']);
  return { folder, env, archive, run };
}
