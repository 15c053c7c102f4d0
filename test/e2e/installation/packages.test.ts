import { execFile } from 'node:child_process';
import { copyFile, mkdir, mkdtemp, readdir, readFile, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { cleanEnvironment, NodeProcess } from '../../support/nodes/node-process.ts';
import { followTutorial } from '../../support/packages/follow-tutorial.ts';
import { tryInstallation } from '../../support/packages/package-installation.ts';
import { makeTempFolder, type TempFolder } from '../../support/temp-folder.ts';
import { needs } from '../../support/needs/needs.ts';

const run = promisify(execFile);
const ROOT = join(import.meta.dirname, '../../..');
const SYSTEM_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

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
  await run(join(ROOT, 'scripts/package'), ['all', packages]);
});

afterAll(() => temp.remove());

/** The path of a package that was built. */
async function find(name: RegExp): Promise<string> {
  const found = (await readdir(packages)).find((file) => name.test(file));
  if (found === undefined) throw new Error(`no package ${name}`);
  return join(packages, found);
}

/**
 * Writes a project that already has the Node that `npm ci` has installed for this checkout: to unpack the same version
 * once more would take longer than everything else that npm does here.
 */
async function makeProject(folder: string): Promise<void> {
  const installed = dirname(dirname(process.execPath));
  const copy = join(folder, 'node');
  await mkdir(join(copy, 'bin'), { recursive: true });
  for (const file of ['package.json', 'bin/node']) await copyFile(join(installed, file), join(copy, file));
  const dependencies = { [basename(installed)]: 'file:node' };
  await writeFile(join(folder, 'package.json'), JSON.stringify({ private: true, type: 'module', dependencies }));
}

/** Starts a node with it that runs a job and serves the console. */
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

describe('the packages for npm', () => {
  let folder: string;

  beforeAll(async () => {
    folder = join(temp.path, 'project');
    await makeProject(folder);
    const archives = [await find(/^quorate-[\d.]+tgz$/), await find(/^quorate-client-/)];
    await run('npm', ['install', '--no-audit', '--no-fund', ...archives], { cwd: folder, env });
  });

  it('run a job where nothing else is installed', async () => {
    await expectRunsJob(join(folder, 'node_modules/.bin/quorate'));
  });

  it('run the tutorial as written', needs('curl'), async () => {
    await followTutorial(join(folder, 'node_modules/.bin/quorate'), await mkdtemp(join(temp.path, 'tutorial-')));
  });

  it.each(['quorate/client', 'quorate-client'])('have the client: %s', async (name) => {
    const script = `import { QuorateClient } from '${name}'; console.log(typeof QuorateClient)`;
    expect((await run('node', ['--input-type=module', '-e', script], { cwd: folder, env })).stdout).toBe('function\n');
  });

  it.each(['quorate/files', 'quorate-client/files'])('have the part of the client for Node: %s', async (name) => {
    const script = `import { uploadFolder } from '${name}'; console.log(typeof uploadFolder)`;
    expect((await run('node', ['--input-type=module', '-e', script], { cwd: folder, env })).stdout).toBe('function\n');
  });

  it('have the library for test schedulers', async () => {
    const args = [
      '--input-type=module',
      '-e',
      "import * as test from 'quorate/test'; console.log(test.Scheduler.name)",
    ];
    expect((await run(process.execPath, args, { cwd: folder, env })).stdout).toBe('Scheduler\n');
  });
});

describe('the executable', () => {
  it('runs a job without any other file', async () => {
    await expectRunsJob(await find(/-linux-/));
  });
});

it('the deb package names the libraries that Node needs', needs('dpkg'), async () => {
  const { stdout: libraries } = await run('ldd', [process.execPath]);
  // That of the compiler comes with libstdc++6, the others are parts of libc6.
  const names = [...libraries.matchAll(/^\s*(\S+)\.so\.(\d+) =>/gm)].map(([, name, version]) => `${name}${version}`);
  const needed = names.filter((name) => !/^lib(?:m|dl|gcc_s|pthread)\d/.test(name));
  const { stdout: depends } = await run('dpkg-deb', ['--field', await find(/\.deb$/), 'Depends']);
  expect(depends.split(/ \(.*?\)|, |\n/)).toEqual(expect.arrayContaining(needed));
  expect(needed).toContain('libc6');
});

const INSTALLATION = `== install
systemctl daemon-reload
systemctl try-restart quorate.service
systemctl try-restart quorate-worker.service
== job
quorate
== worker
quorate-worker
== upgrade
apparmor_parser --replace --skip-cache /etc/apparmor.d/quorate
systemctl daemon-reload
systemctl try-restart quorate.service
systemctl try-restart quorate-worker.service
1
etc/apparmor.d/quorate
usr/libexec/quorate/devices.conf
usr/libexec/quorate/images.conf
usr/libexec/quorate/subgroup
== removal
systemctl disable --now quorate-worker.service
systemctl kill quorate.service
systemctl disable --now quorate.service
apparmor_parser --remove /etc/apparmor.d/quorate
var/lib/quorate/admin.token
`;

describe.each([
  { kind: 'deb', tool: 'dpkg' },
  { kind: 'rpm', tool: 'rpm' },
] as const)('the $kind package', ({ kind, tool }) => {
  it('runs jobs as its own user, and keeps settings and data', needs(tool, 'mounts'), async () => {
    const folder = await mkdtemp(join(temp.path, 'installed-'));
    expect(await tryInstallation(await find(new RegExp(`\\.${kind}$`)), folder)).toBe(INSTALLATION);
  });
});
