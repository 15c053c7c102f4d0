import { execFile } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { DEFAULT_PATH } from '../../../../node/runner/launch/job-environment.ts';
import { findCommand } from '../../../../node/runner/system/find-command.ts';
import { runQuorate } from '../../../support/command-line/command-line.ts';
import type { Contender, Setting, Workload } from '../workload.ts';
import { secondsWhenSettled } from './files.ts';

/** The project's package has sources and tests but no lock file, so a date fixes the versions of its dependencies. */
const PROJECT = { name: 'fastq', version: '1.19.1', before: '2025-03-01' } as const;
const TARBALL = `${PROJECT.name}-${PROJECT.version}.tgz`;
const SCRIPTS = {
  install: 'npm ci --cache .npm --prefer-offline',
  build: 'npm run typescript && npm pack',
  test: 'npm test',
} as const;
const PACKAGES = { key: { files: ['package-lock.json'] }, paths: ['node_modules'] } as const;
const JOBS = {
  install: {
    stage: 'install',
    script: [SCRIPTS.install],
    cache: [
      { ...PACKAGES, policy: 'push' },
      { key: 'npm', paths: ['.npm'] },
    ],
  },
  build: {
    stage: 'build',
    script: SCRIPTS.build.split(' && '),
    cache: { ...PACKAGES, policy: 'pull' },
    artifacts: { paths: [TARBALL] },
  },
  test: {
    stage: 'test',
    script: [`test -f ${TARBALL}`, SCRIPTS.test],
    cache: { ...PACKAGES, policy: 'pull' },
    artifacts: { paths: ['.nyc_output'] },
  },
} as const;

const SHELL = 'its scripts in a shell';
const LOCAL = 'gitlab-ci-local';
const BOUND = 'lower bound';
const BOUND_PROGRAM = join(import.meta.dirname, '../../bounds/pipeline.ts');
const PATIENCE_MS = 900_000;

interface Project {
  /** A repository with one commit. */
  readonly cwd: string;
  /** The variables of its scripts. */
  readonly env: Readonly<Record<string, string>>;
}

/** A team's pipeline on three members. The round that does not count fills the caches. */
export const pipeline: Workload = {
  name: 'pipeline',
  warmUp: true,
  hasFixedSize: true,
  figures: [
    {
      key: 'run',
      title: `the pipeline of ${PROJECT.name}, with caches, in sandboxes`,
      unit: 's',
      targets: [
        [SHELL, '≤ 1.15 ×'],
        [LOCAL, '< 1 ×'],
        [BOUND, ''],
      ],
    },
  ],
  quorate: withProject(['bwrap', 'pasta'], async ({ cwd }, setting) => {
    const cluster = await setting.startCluster(3);
    await cluster.untilOffered('sandbox');
    const { api, program } = cluster.node(0);
    const env = { QUORATE_URL: api.http.url, QUORATE_TOKEN: await api.teamToken('team') };
    const args = ['pipeline', 'run', '--directory', cwd, '--isolation', 'sandbox'];
    return async () => {
      const { code, stdout, stderr } = await runQuorate(args, { env, program, timeoutMs: PATIENCE_MS });
      if (code !== 0) throw new Error(`the pipeline failed: ${stdout}${stderr}`);
    };
  }),
  peers: {
    [SHELL]: withProject([], async (project) => () => run('sh', ['-c', Object.values(SCRIPTS).join(' && ')], project)),
    // Without this flag, all jobs share the working copy, and it ignores caches and artifacts.
    [LOCAL]: withProject(
      [LOCAL, 'rsync'],
      async ({ cwd }) =>
        () =>
          run(LOCAL, ['--shell-isolation'], { cwd }),
    ),
    [BOUND]: withProject(
      [],
      async (project) => () => run(process.execPath, [BOUND_PROGRAM, ...Object.values(SCRIPTS)], project),
    ),
  },
};

/** @param open returns a function that runs the pipeline, and rejects if that fails */
function withProject(
  programs: readonly string[],
  open: (project: Project, setting: Setting) => Promise<() => Promise<unknown>>,
): Contender {
  return async (setting) => {
    const missing = programs.find((name) => !isIn(process.env['PATH'] ?? '', name));
    if (missing !== undefined) return `${missing} is not installed`;
    if (!isIn(DEFAULT_PATH, 'npm')) return `sandboxes need npm in ${DEFAULT_PATH}`;
    const project = await makeProject(setting.folder);
    const runPipeline = await open(project, setting);
    return async () => {
      // Only caches remain. Otherwise the time of the shell would include removing the previous packages.
      await run('git', ['clean', '-fdxq', '--exclude=.npm', `--exclude=.${LOCAL}`], project);
      return { run: await secondsWhenSettled(runPipeline) };
    };
  };
}

async function makeProject(folder: string): Promise<Project> {
  const cwd = join(folder, PROJECT.name);
  cpSync(await downloadProject(), cwd, { recursive: true });
  const certificates = process.env['NODE_EXTRA_CA_CERTS'];
  // All use the Node of the system, which sandboxes see, and the registry of this machine.
  const variables = {
    PATH: DEFAULT_PATH,
    npm_config_registry: (await run('npm', ['config', 'get', 'registry'], { cwd })).trim(),
    npm_config_audit: 'false',
    ...(certificates !== undefined && { NODE_EXTRA_CA_CERTS: certificates }),
  };
  writeFileSync(join(cwd, '.gitlab-ci.yml'), JSON.stringify({ stages: Object.keys(JOBS), variables, ...JOBS }));
  writeFileSync(join(cwd, '.gitignore'), `node_modules\n.npm\n.${LOCAL}\n`);
  const project = { cwd, env: { ...variables, HOME: folder, CI: 'true' } };
  const commit = 'git init -q && git add . && git -c user.name=bench -c user.email=bench@example.com commit -qm Import';
  await run('sh', ['-c', commit], project);
  return project;
}

/** @returns a folder with the sources and a lock file, which later runs use again */
async function downloadProject(): Promise<string> {
  const { name, version, before } = PROJECT;
  const folder = join(
    process.env['XDG_CACHE_HOME'] ?? join(homedir(), '.cache'),
    'quorate-bench',
    `${name}-${version}-${before}`,
  );
  const cwd = join(folder, 'package');
  if (existsSync(join(cwd, 'package-lock.json'))) return cwd;
  mkdirSync(folder, { recursive: true });
  await run('npm', ['pack', `${name}@${version}`], { cwd: folder });
  await run('tar', ['-xf', TARBALL], { cwd: folder });
  await run(
    'npm',
    ['install', '--package-lock-only', '--no-audit', '--omit-lockfile-registry-resolved=false', `--before=${before}`],
    { cwd },
  );
  return cwd;
}

function isIn(path: string, program: string): boolean {
  return findCommand(program, { path, cwd: '/' }).kind === 'found';
}

async function run(program: string, args: readonly string[], options: Partial<Project>): Promise<string> {
  return (await promisify(execFile)(program, args, { ...options, timeout: PATIENCE_MS })).stdout;
}
