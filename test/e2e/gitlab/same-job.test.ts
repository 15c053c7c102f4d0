import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  constants,
  cpSync,
  existsSync,
  lstatSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { stripVTControlCharacters } from 'node:util';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as yauzl from 'yauzl';
import type { PipelineReport } from '../../../layers/gitlab/pipelines/results/pipeline-report.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { GitlabServer, type ServedJob } from '../../support/gitlab-server.ts';
import { TestCluster } from '../../support/nodes/cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { type Job, JOB_TABLE, PROJECT_FILES, PROJECT_VARIABLES, type Row } from './job-table.ts';

/** The path of a gitlab-runner, which then runs the table too. That checks the expected results. */
const GITLAB_RUNNER = process.env['TEST_GITLAB_RUNNER'];

/** For all jobs of the table together. */
const PATIENCE = { timeoutMs: 150_000, everyMs: 100 };

interface Entry {
  /** That of a folder ends with a slash. */
  readonly path: string;
  readonly content: string;
  readonly mode?: number;
  readonly mtime?: Date;
}

interface Outcome {
  readonly status: string;
  readonly exitCode?: number | undefined;
  readonly reason?: string | undefined;
  readonly log: string;
  readonly entries: readonly Entry[];
}

type Outcomes = ReadonlyMap<Row, Outcome>;

let cluster: TestCluster;
let env: Record<string, string>;

beforeAll(async () => {
  cluster = await TestCluster.start({ size: 1, flags: ['--cpu', '2'] });
  env = { QUORATE_URL: (await cluster.node(0).requireFile()).http, QUORATE_TOKEN: await cluster.adminToken() };
});

afterAll(() => cluster.close());

const jobName = (row: Row) => row.id ?? `row-${JOB_TABLE.indexOf(row)}`;
const needsOf = ({ needs = [] }: Row) => needs.map((id) => JOB_TABLE.find((row) => row.id === id)!);
const withNeeds = (row: Row): Row[] => [...needsOf(row).flatMap(withNeeds), row];

/** The project that the table describes, and the folders of all repositories by their paths at a server. */
async function createProject(files: Readonly<Record<string, string>> = {}) {
  const repositories = new Map<string, string>();
  const create = async (name: string, content: Readonly<Record<string, string>>, submodules: readonly string[]) => {
    const folder = await projectFolder(content);
    const modules = submodules.map((path) => `[submodule "${path}"]\npath = ${path}\nurl = ../${path}.git\n`);
    if (modules.length > 0) folder.write({ '.gitmodules': modules.join('') });
    for (const path of submodules)
      cpSync(repositories.get(`group/${path}`)!, join(folder.path, path), { recursive: true });
    folder.commit();
    repositories.set(`group/${name}`, folder.path);
    return folder;
  };
  await create('inner', { file: '' }, []);
  await create('one', { file: '' }, ['inner']);
  await create('two', { file: '' }, []);
  const { path, git } = await create('demo', { ...PROJECT_FILES, ...files }, ['one', 'two']);
  for (const number of [2, 3, 4, 5]) git('commit', '--allow-empty', '--message', `Change ${number}`);
  return { path, sha: git('rev-parse', 'HEAD'), repositories };
}

async function runAsPipeline(rows: readonly Row[]): Promise<Outcomes> {
  const jobs = rows.map((row) => {
    const { name: _name, id: _id, cancelAt: _cancelAt, expected: _expected, ...job } = row;
    return [jobName(row), { needs: [], allow_failure: true, ...job }];
  });
  const project = await createProject({ '.gitlab-ci.yml': JSON.stringify(Object.fromEntries(jobs), null, 1) });
  const variables = PROJECT_VARIABLES.map(({ file, ...rest }) => ({
    ...rest,
    variable_type: file ? 'file' : 'env_var',
  }));
  const { path } = await projectFolder({ 'variables.json': JSON.stringify(variables) });
  const flags = ['--variables-file', join(path, 'variables.json'), '--artifacts', join(path, 'out')];
  const command = startHere(
    ['pipeline', 'run', '-C', project.path, '--isolation', 'process', '--cpu', '0.2', ...flags],
    env,
  );
  let hasEnded = false;
  const ended = command.ended.finally(() => (hasEnded = true));
  const viewOf = async (row: Row) => (await readPipeline()).jobs.find(({ name }) => name === jobName(row))!;
  const readPipeline = async (): Promise<PipelineReport> => {
    const [, id] = /pipeline ([0-9a-f-]{36})/.exec(command.written.stderr) ?? [];
    if (id === undefined) throw new Error(`the pipeline did not start: ${command.written.stderr}`);
    return JSON.parse((await startHere(['pipeline', 'status', id, '--json'], env).ended).stdout).pipeline;
  };
  const client = await cluster.client(cluster.node(0));
  for (const row of rows.filter(({ cancelAt }) => cancelAt !== undefined)) {
    await waitUntil(
      row.name,
      () => hasEnded || command.written.stdout.includes(`| ${row.cancelAt}\n`) || null,
      PATIENCE,
    );
    if (!hasEnded) await client.jobs.cancel((await viewOf(row)).id!);
  }
  // Jobs that hang end as canceled, so that only their rows fail.
  await waitUntil('the pipeline', () => hasEnded || null, PATIENCE).catch(() => command.interrupt());
  await ended;
  const views = new Map((await readPipeline()).jobs.map((view) => [view.name, view]));
  const outcomes = new Map<Row, Outcome>();
  for (const row of rows) {
    const { id, ends = 'success', exitCode } = views.get(jobName(row))!;
    const log = id === undefined ? '' : await cluster.node(0).api.logs(id);
    outcomes.set(row, { status: ends, exitCode, log, entries: readFolder(join(path, 'out', jobName(row))) });
  }
  return outcomes;
}

function readFolder(root: string, prefix = ''): Entry[] {
  if (!existsSync(root)) return [];
  return readdirSync(join(root, prefix)).flatMap((name) => {
    const path = prefix + name;
    const stats = lstatSync(join(root, path));
    const { mode, mtime } = stats;
    if (stats.isDirectory()) return [{ path: `${path}/`, content: '', mode, mtime }, ...readFolder(root, `${path}/`)];
    if (stats.isSymbolicLink()) return [{ path, content: `-> ${readlinkSync(join(root, path))}` }];
    return [{ path, content: readFileSync(join(root, path), 'utf8'), mode, mtime }];
  });
}

interface Variable {
  readonly key: string;
  readonly value: string;
  readonly public: boolean;
  readonly masked?: boolean;
  readonly file?: boolean;
  readonly raw?: boolean;
}

/** GitLab leaves `$$`, and references to unknown, raw and file variables, to the runner. */
function expandAtServer(variables: readonly Variable[]): Variable[] {
  const expand = (value: string): string =>
    value.replaceAll(/\$\$|\$(\w+)|\$\{(\w+)\}/g, (reference, plain?: string, braced?: string) => {
      const found = variables.findLast(({ key }) => key === (plain ?? braced));
      return found === undefined || found.raw || found.file || found.value === value ? reference : expand(found.value);
    });
  return variables.map((variable) => (variable.raw ? variable : { ...variable, value: expand(variable.value) }));
}

/** What GitLab sends for a job. */
function describeJob(job: Job, { id, name, url, sha }: { id: number; name: string; url: string; sha: string }): object {
  const token = `job-token-${id}`;
  const timeout = 60 * Number.parseInt(job.timeout ?? '60');
  const predefined = {
    CI: 'true',
    CI_SERVER_URL: url,
    CI_PROJECT_PATH: 'group/demo',
    CI_JOB_ID: String(id),
    CI_JOB_NAME: name,
    CI_COMMIT_SHA: sha,
    CI_COMMIT_REF_NAME: 'main',
  };
  const variables = Object.entries<string | { readonly value: string }>({ ...predefined, ...job.variables }).map(
    ([key, value]) =>
      typeof value === 'string' ? { key, value, public: true } : { key, value: value.value, public: true, raw: true },
  );
  const secrets = [{ key: 'CI_JOB_TOKEN', value: token, masked: true }, ...PROJECT_VARIABLES];
  const step = { timeout, when: 'on_success', allow_failure: false };
  const archive = {
    name: null,
    when: 'on_success',
    expire_in: '30 days',
    artifact_type: 'archive',
    artifact_format: 'zip',
  };
  return {
    allow_git_fetch: false,
    job_info: { id, name, stage: 'test', project_id: 7, project_name: 'demo' },
    git_info: {
      repo_url: `${url.replace('//', `//gitlab-ci-token:${token}@`)}/group/demo.git`,
      ref: 'main',
      ref_type: 'branch',
      sha,
      before_sha: '0'.repeat(40),
      refspecs: [`+${sha}:refs/pipelines/1`, '+refs/heads/main:refs/remotes/origin/main'],
      depth: Number(job.variables?.['GIT_DEPTH'] ?? 20),
      repo_object_format: 'sha1',
    },
    runner_info: { timeout },
    variables: expandAtServer([...variables, ...secrets.map((secret) => ({ ...secret, public: false }))]),
    hooks: Object.entries(job.hooks ?? {}).map(([hook, script]) => ({ name: hook, script })),
    steps: [
      { ...step, name: 'script', script: [...(job.before_script ?? []), ...job.script] },
      ...(job.after_script
        ? [{ ...step, name: 'after_script', script: job.after_script, when: 'always', allow_failure: true }]
        : []),
    ],
    image: null,
    services: [],
    credentials: [],
    artifacts: job.artifacts ? [{ ...archive, ...job.artifacts }] : null,
    cache: (job.cache ?? []).map((cache) => ({ policy: 'pull-push', when: 'on_success', fallback_keys: [], ...cache })),
    features: {
      trace_sections: true,
      failure_reasons: [
        'unknown_failure',
        'script_failure',
        'runner_system_failure',
        'job_execution_timeout',
        'job_canceled',
      ],
    },
  };
}

function asDependency({ id, artifacts: [archive] }: ServedJob): object {
  const file = archive && { artifacts_file: { filename: 'artifacts.zip', size: archive.file.length } };
  return { id, name: `job ${id}`, token: `job-token-${id}`, ...file };
}

async function runFromServer(rows: readonly Row[], startRunner: (url: string) => Promise<void>): Promise<Outcomes> {
  const gitlab = await GitlabServer.start();
  const { sha, repositories } = await createProject();
  for (const [name, folder] of repositories) gitlab.repositories.set(name, folder);
  await startRunner(gitlab.url);
  const jobs = new Map<Row, ServedJob>();
  const hasEnded = (row: Row) => Boolean(jobs.get(row)?.end) || jobs.get(row)?.status === 'canceled';
  const advance = () => {
    for (const row of rows) {
      const job = jobs.get(row);
      if (job === undefined && needsOf(row).every(hasEnded)) {
        const content = describeJob(row, { id: gitlab.nextId, name: jobName(row), url: gitlab.url, sha });
        const dependencies = needsOf(row).map((need) => asDependency(jobs.get(need)!));
        jobs.set(row, gitlab.add([], { ...content, dependencies, ...row.sent }));
      } else if (
        job?.status === 'running' &&
        row.cancelAt !== undefined &&
        linesOf(job.log.toString()).includes(row.cancelAt)
      ) {
        job.status = gitlab.features['cancel_gracefully'] === true ? 'canceling' : 'canceled';
      }
    }
    return rows.every(hasEnded) || null;
  };
  // Jobs that hang keep their status, so that only their rows fail.
  await waitUntil('the jobs', advance, PATIENCE).catch(() => undefined);
  const { path } = await projectFolder({});
  const outcomes = new Map<Row, Outcome>();
  for (const [row, { status, end, log, artifacts }] of jobs) {
    const entries = await Array.fromAsync(artifacts, ({ file }) => readZip(file, path));
    const isCancelled = status === 'canceled' || (status === 'canceling' && end !== null);
    const isUnsupported =
      row.cache?.some((cache) => cache.fallback_keys) && gitlab.features['fallback_cache_keys'] !== true;
    outcomes.set(row, {
      status: isUnsupported
        ? 'refused: the runner does not declare fallback_cache_keys'
        : isCancelled
          ? 'canceled'
          : (end?.state ?? status),
      exitCode: end?.exit_code,
      reason: end?.failure_reason ?? 'none',
      log: log.toString(),
      entries: entries.flat(),
    });
  }
  return outcomes;
}

async function readZip(archive: Buffer, folder: string): Promise<Entry[]> {
  writeFileSync(join(folder, 'artifacts.zip'), archive);
  const zip = await yauzl.openPromise(join(folder, 'artifacts.zip'));
  const entries: Entry[] = [];
  for await (const entry of zip.eachEntry()) {
    const mode = entry.externalFileAttributes >>> 16;
    const content = await text(await zip.openReadStreamPromise(entry));
    const isLink = (mode & constants.S_IFMT) === constants.S_IFLNK;
    entries.push({
      path: entry.fileName,
      content: isLink ? `-> ${content}` : content,
      mode,
      mtime: entry.getLastModDate(),
    });
  }
  return entries;
}

async function connectCluster(url: string): Promise<void> {
  const flags = ['--token', 'glrt-token', '--isolation', 'process', '--cpu', '0.1', '--max-jobs', '20'];
  expect(await startHere(['gitlab', 'connect', '--url', url, ...flags], env).ended).toMatchObject({ code: 0 });
  onTestFinished(async () => {
    await startHere(['gitlab', 'disconnect', new URL(url).hostname], env).ended;
  });
}

/**
 * Each job gets a new project folder, as in the cluster. Version 18 needs the flag for `eval` to report the exit code of
 * a failed command.
 */
async function startGitlabRunner(url: string): Promise<void> {
  const { path } = await projectFolder({
    'config.toml': `concurrent = 6
      check_interval = 1
      [[runners]]
      url = "${url}"
      token = "glrt-token"
      executor = "shell"
      custom_build_dir = { enabled = true }
      feature_flags = { FF_ENABLE_JOB_CLEANUP = true, FF_TIMESTAMPS = false, FF_USE_NEW_BASH_EVAL_STRATEGY = true }`,
  });
  const runner = spawn(GITLAB_RUNNER!, ['run', '--config', join(path, 'config.toml')], {
    cwd: path,
    env: { PATH: process.env['PATH'], HOME: path, TMPDIR: path },
    stdio: 'ignore',
  });
  await once(runner, 'spawn');
  const exited = once(runner, 'exit');
  onTestFinished(async () => {
    runner.kill();
    await exited;
  });
}

/** As a terminal shows them: a carriage return ends the marker of a section. */
function linesOf(log: string): string[] {
  return stripVTControlCharacters(log)
    .split('\n')
    .map((line) => line.slice(line.lastIndexOf('\r') + 1));
}

function expectOutcome({ expected }: Row, { status, exitCode, reason, log, entries }: Outcome): void {
  const { has = [], lacks = [], modes = {}, times = {} } = expected;
  const lines = linesOf(log);
  const isImplied = ({ path }: Entry) =>
    path === './' ||
    (path.endsWith('/') && entries.some((other) => other.path !== path && other.path.startsWith(path)));
  const modeOf = (name: string) => ((entries.find(({ path }) => path === name)?.mode ?? 0) & 0o777).toString(8);
  const actual = {
    status,
    ...(expected.exitCode !== undefined && { exitCode }),
    ...(expected.reason !== undefined && { reason: reason ?? expected.reason }),
    prints: lines.filter((line) => line.startsWith('= ')).map((line) => line.slice(2)),
    has: has.filter((part) => lines.some((line) => line.includes(part))),
    lacks: lacks.filter((part) => !log.includes(part)),
    files: Object.fromEntries(entries.filter((entry) => !isImplied(entry)).map(({ path, content }) => [path, content])),
    modes: Object.fromEntries(Object.keys(modes).map((name) => [name, modeOf(name)])),
    times: Object.fromEntries(
      entries.filter(({ path }) => path in times).map(({ path, mtime }) => [path, Number(mtime) / 1000]),
    ),
  };
  expect(actual, `the log:\n${lines.join('\n')}\n`).toEqual({
    status: 'success',
    prints: [],
    has,
    lacks,
    files: {},
    modes,
    times,
    ...expected,
  });
}

/** The first test runs the jobs of all selected tests together. */
function testRows(rows: readonly Row[], run: (rows: readonly Row[]) => Promise<Outcomes>): void {
  let outcomes: Promise<Outcomes> | undefined;
  for (const row of rows) {
    it(row.name, async ({ task }) => {
      const selected = rows.filter((_, index) => task.suite!.tasks[index]!.mode === 'run');
      outcomes ??= run([...new Set(selected.flatMap(withNeeds))]);
      expectOutcome(row, (await outcomes).get(row) ?? { status: 'not started', log: '', entries: [] });
    });
  }
}

describe('quorate pipeline run', () => {
  testRows(
    JOB_TABLE.filter(({ sent }) => sent === undefined),
    runAsPipeline,
  );
});

describe('quorate gitlab connect', () => {
  testRows(JOB_TABLE, (rows) => runFromServer(rows, connectCluster));
});

if (GITLAB_RUNNER) {
  describe('gitlab-runner', () => {
    testRows(JOB_TABLE, (rows) => runFromServer(rows, startGitlabRunner));
  });
}
