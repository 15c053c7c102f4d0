import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect } from 'vitest';
import { cleanEnvironment, NodeProcess } from '../../support/nodes/node-process.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';

export const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Builds packages for the tests of a file. @param kinds the arguments of `scripts/package` */
export function usePackages(...kinds: readonly string[]) {
  let temp: TempFolder;
  let packages: string;
  let env: NodeJS.ProcessEnv;

  beforeAll(async () => {
    temp = await makeTempFolder('packages');
    const home = join(temp.path, 'home');
    await mkdir(home);
    // npm keeps the settings and the downloads of this machine; nothing else of the user is there.
    const { stdout: cache } = await run('npm', ['config', 'get', 'cache'], { cwd: temp.path });
    const npm = { npm_config_userconfig: join(homedir(), '.npmrc'), npm_config_cache: cache.trim() };
    env = cleanEnvironment({ HOME: home, PATH: SYSTEM_PATH, npm_config_prefer_offline: 'true', ...npm });
    packages = join(temp.path, 'packages');
    for (const kind of kinds) await run(join(ROOT, 'scripts/package'), [kind, packages]);
  });

  afterAll(() => temp.remove());

  /** The path of a package that was built. */
  async function find(name: RegExp): Promise<string> {
    const found = (await readdir(packages)).find((file) => name.test(file));
    if (found === undefined) throw new Error(`no package ${name}`);
    return join(packages, found);
  }

  /** Starts a node with an installed program that runs a job and serves the console. */
  async function expectRunsJob(program: string): Promise<void> {
    const { version } = JSON.parse(await readFile(join(ROOT, 'package.json'), 'utf8')) as { version: string };
    expect((await run(program, ['version'], { env })).stdout).toContain(`quorate ${version} `);
    const node = new NodeProcess({ name: 'packaged', folder: await mkdtemp(join(temp.path, 'node-')) });
    node.program = program;
    try {
      await node.start('dev', ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0']);
      const { http } = await node.requireFile();
      const jobEnv = { ...env, QUORATE_URL: `http://${http}` };
      expect((await run(program, ['run', '--', 'echo', 'hi'], { env: jobEnv })).stdout).toBe('hi\n');
      const page = await (await fetch(`http://${http}/ui/`)).text();
      const script = await fetch(`http://${http}${/src="(.*?)"/.exec(page)?.[1]}`);
      expect(script.status).toBe(200);
      expect(await script.text()).toEqual(expect.stringContaining('/v1/'));
      const inJob = ['run', '--command-line', '--env', 'PATH=/none', '--', 'quorate', 'version'];
      expect((await run(program, inJob, { env: jobEnv })).stdout).toContain(`quorate ${version} `);
    } finally {
      node.destroy();
    }
  }

  return { find, expectRunsJob, env: () => env, folder: () => temp.path };
}
