import { execFileSync } from 'node:child_process';
import {
  copyFileSync,
  cpSync,
  linkSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { hintsFor, noticesBeforeRun } from '../../../../../layers/test-runs/run/project/differences.ts';
import { locateProject } from '../../../../../layers/test-runs/run/project/locate-project.ts';
import { findProjectFiles } from '../../../../../layers/test-runs/run/project/project-files.ts';
import { relocationScript } from '../../../../../layers/test-runs/run/project/relocate.ts';
import { ToolVersions } from '../../../../../layers/test-runs/run/project/tool-versions.ts';
import { LIMITS } from '../../../../../src/base/limits.ts';
import { listWorkFolder } from '../../../../../layers/test-runs/run/project/work-folder.ts';
import type { WorkerSettings } from '../../../../../layers/test-runs/run/settings/settings.ts';
import { CHECKOUT_LIST_SUFFIX } from '../../../../../src/jobs/listed-checkout.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

const { signal } = new AbortController();
const PATH = '/usr/bin:/bin';

interface Run {
  readonly env?: NodeJS.ProcessEnv;
  readonly name?: string;
  readonly installed?: readonly string[];
  readonly command?: readonly string[];
  readonly workers?: WorkerSettings;
}

/** `TOP` in the files stands for their folder. */
async function machineWith(files: Readonly<Record<string, string>>, links: Readonly<Record<string, string>> = {}) {
  const project = await projectFolder({});
  const top = realpathSync(project.path);
  project.write(Object.fromEntries(Object.entries(files).map(([name, text]) => [name, text.replaceAll('TOP', top)])));
  for (const [name, target] of Object.entries(links)) symlinkSync(target.replace('TOP', top), join(top, name));
  const open = async (
    cwd: string,
    { env, name = 'generic', installed = [], command = ['sh'], workers = {} }: Run = {},
  ) => {
    const folder = join(top, cwd);
    const location = await locateProject(folder, { PATH, HOME: top, ...env }, { command });
    const request = {
      ...location,
      folder,
      site: 'cluster',
      framework: { name, installed },
      workers,
      signal,
    } as const;
    const found = await findProjectFiles(request);
    const notices = [...noticesBeforeRun(request, found)];
    const reminders: string[] = [];
    const entries = await listWorkFolder(
      {
        files: found,
        env: location.env,
        workers,
        signal,
        onEvent(event) {
          if (event.kind === 'notice') notices.push(event.text);
          if (event.kind === 'reminder') reminders.push(event.text);
        },
        site: 'cluster',
      },
      (await projectFolder({})).path,
    );
    const inWorker = async (script: string): Promise<string> => {
      const work = join(realpathSync((await projectFolder({})).path), 'a&b [1]');
      for (const entry of entries) {
        const path = join(work, entry.path);
        mkdirSync(entry.kind === 'directory' ? path : dirname(path), { recursive: true });
        if (entry.kind === 'file')
          (found.corrections.files.includes(entry.path) ? linkSync : copyFileSync)(entry.source, path);
        if (entry.kind === 'symlink') symlinkSync(entry.target, path);
      }
      const run = (at: string, input: string) =>
        execFileSync('/bin/sh', { cwd: at, input, env: { PATH, ...found.env }, stdio: 'pipe' });
      // As after --prepare, the copy moves once more.
      const relocation = relocationScript({ corrections: { ...found.corrections, environments: [] } });
      run(work, relocation);
      cpSync(work, `${work}2`, { recursive: true, verbatimSymlinks: true });
      return run(`${work}2`, [relocation, relocation, found.exports, script].join('\n'))
        .toString()
        .replaceAll(`${work}2`, 'WORK')
        .replaceAll(top, 'TOP');
    };
    return { request, files: found, notices, reminders, paths: entries.map(({ path }) => path), inWorker };
  };
  return { top, open, git: project.git };
}

describe('the root of a project', () => {
  it.each([
    ['the repository', { 'r/.git/x': '', 'r/a/b/package.json': '' }, 'r'],
    ['the workspace', { 'r/pnpm-workspace.yaml': '', 'r/a/b/package.json': '' }, 'r'],
    ['the nearest project', { 'r/package.json': '', 'r/a/pytest.ini': '', 'r/a/b/x': '' }, 'r/a'],
    ['never the home folder', { '.git/x': '', 'go.work': '', 'r/a/b/x': '' }, 'r/a/b'],
  ])('is %s', async (_, files, root) => {
    const { top } = await machineWith(files);
    expect((await locateProject(join(top, 'r/a/b'), { HOME: top }, { command: [] })).root).toBe(join(top, root));
  });

  it('must contain the folder of the command', async () => {
    const { top } = await machineWith({ 'a/x': '', 'b/x': '' });
    await expect(locateProject(join(top, 'a'), {}, { command: [], root: '../b' })).rejects.toThrow('does not contain');
  });
});

describe('a worker on a cluster', () => {
  it('gets downloaded programs from the caches in node_modules, and compiled code only on request', async () => {
    const many = Array.from({ length: LIMITS.testIgnoredFiles + 1 }, (_, at) => [
      `r/node_modules/.cache/babel/${at}`,
      '',
    ]);
    const { open } = await machineWith({
      'r/package.json': '',
      'r/.gitignore': 'node_modules',
      'r/node_modules/.vite/deps/x': '',
      'r/node_modules/.cache/database/server': '',
      ...Object.fromEntries(many),
    });
    const cachesOf = async (include: string[]) =>
      (await open('r', { name: 'vitest', workers: { include } })).paths.flatMap(
        (path) => /node_modules\/(\.vite|\.cache\/\w+)$/.exec(path)?.[1] ?? [],
      );
    expect(await cachesOf([])).toEqual(['.cache/database']);
    expect(await cachesOf(['node_modules/.cache'])).toEqual(['.cache/babel', '.cache/database']);
  });

  it('lacks the state of TypeScript among its read-only dependencies', async () => {
    const { open } = await machineWith({
      'r/package.json': '',
      'r/.gitignore': 'node_modules',
      'r/node_modules/a/b.js': '',
      'r/node_modules/a/b.tsbuildinfo': '',
    });
    const { paths } = await open('r', { name: 'vitest' });
    expect(paths.filter((path) => path.includes('a/b.'))).toEqual(['project/node_modules/a/b.js']);
  });

  it('trusts the certificates that the shell names, if the worker has them', async () => {
    const { open } = await machineWith({ 'r/a': '' });
    const { inWorker } = await open('r', { env: { SSL_CERT_DIR: '/usr/lib', PIP_CERT: '/etc/missing' } });
    expect(await inWorker('echo "$SSL_CERT_DIR,$PIP_CERT"')).toBe('/usr/lib,\n');
  });

  it('has the packages of a workspace, and links and variables that lead to its own copy', async () => {
    const { top, open } = await machineWith(
      {
        'r/pnpm-workspace.yaml': '',
        'r/.gitignore': 'node_modules\ndist\n.env',
        'r/.env': 'secret',
        'r/lib/package.json': '{"exports": {".": "./dist/index.js"}}',
        'r/lib/dist/index.js': '',
        'r/node_modules/.pnpm/x': '',
        'r/app/node_modules/.bin/tool': 'NODE_PATH="TOP/r/node_modules/.pnpm:TOP/r-other"\n',
        'elsewhere/x': '',
      },
      {
        'r/app/node_modules/lib': '../../lib',
        'r/app/absolute': 'TOP/r/lib',
        'r/app/around': '../../r/lib',
        'r/app/out': '../../elsewhere',
      },
    );
    const env = {
      PATH: `${top}/r/app/node_modules/.bin:${top}/elsewhere:${PATH}`,
      NODE_OPTIONS: `--require=${top}/r/lib/x.js --no-warnings`,
    };
    const { paths, notices, inWorker } = await open('r/app', { name: 'vitest', env });
    expect(paths).toEqual(expect.arrayContaining(['project/node_modules/.pnpm/x', 'project/lib/dist/index.js']));
    expect(paths).not.toContain('project/.env');
    expect(notices).toEqual(['workers do not get ../.env, out (add --include PATH)']);
    const script =
      'cd project/app; for l in node_modules/lib absolute around; do (cd $l; pwd -P); done; cat node_modules/.bin/tool; echo "$PATH $NODE_OPTIONS"';
    expect((await inWorker(script)).split('\n')).toEqual([
      ...Array<string>(3).fill('WORK/project/lib'),
      'NODE_PATH="WORK/project/node_modules/.pnpm:TOP/r-other"',
      `WORK/project/app/node_modules/.bin:${PATH} --require=WORK/project/lib/x.js --no-warnings`,
      '',
    ]);
  });

  it.each([
    ['r/.venv', 'project/.venv'],
    ['r-env', 'outside/0'],
  ])('uses its own copy of the virtual environment %s', async (venv, copy) => {
    const pth = `${venv}/lib/python3.1/site-packages/shop.pth`;
    const { top, open } = await machineWith({
      'r/.gitignore': '.venv\n',
      [`${venv}/pyvenv.cfg`]: '',
      [`${venv}/pip.conf`]: 'password',
      [`${venv}/bin/activate.fish`]: 'set -gx API_KEY password',
      [`${venv}/bin/pytest`]: `#!TOP/${venv}/bin/python\n`,
      [pth]: 'TOP/r/src\nTOP/r\n',
    });
    const { files, request, paths, inWorker } = await open('r', {
      command: [`${top}/${venv}/bin/pytest`, `--rootdir=${top}/r`],
      env: { VIRTUAL_ENV: join(top, venv), PYTHONPATH: `${top}/r/lib:x` },
    });
    expect(paths.join()).not.toMatch(/pip.conf|activate.fish/);
    expect(request.command).toEqual([venv === 'r-env' ? 'pytest' : './.venv/bin/pytest', '--rootdir=./']);
    expect(await inWorker('cat "$VIRTUAL_ENV"/bin/pytest "$VIRTUAL_ENV"/lib/*/*/*.pth; echo "$PYTHONPATH"')).toBe(
      `#!WORK/${copy}/bin/python\nWORK/project/src\nWORK/project\nWORK/project/lib:x\n`,
    );
    expect(readFileSync(join(top, pth), 'utf8')).toBe(`${top}/r/src\n${top}/r\n`);
    const start = `mkdir -p t/${copy}/lib/python3.1 && cd t\n${relocationScript(files)}`;
    expect(() => execFileSync('/bin/sh', { cwd: top, input: start, stdio: 'pipe' })).toThrow(
      'needs python3.1, which this machine lacks',
    );
  });

  it('gets the settings of the shell and none of its secrets, and the user learns what it lacks', async () => {
    const { open } = await machineWith({ 'r/.gitignore': '.env', 'r/.env': '', 'r/t.sh': '[ -n "$SLOW" ]' });
    const ofSession = { LESS: '-R', LS_COLORS: 'di=1', SSH_AUTH_SOCK: '/a', SSL_CERT_FILE: '/etc/a' };
    const settings = { CI: '1', TZ: 'UTC', PYTEST_ADDOPTS: '-W error' };
    const secrets = {
      DATABASE_URL: 'a',
      SLOW: 'b',
      AWS_SECRET_ACCESS_KEY: 'c',
      GOFLAGS: '-ldflags=-X=token=d',
      NODE_OPTIONS: '-r /editor.js',
    };
    const { files, notices, reminders } = await open('r', {
      env: { ...settings, ...secrets, ...ofSession, GIVEN: 'e', KEY: 'g', ASDF_DIR: '/a' },
      workers: { env: { GIVEN: 'f' }, secrets: ['KEY'] },
    });
    expect(files.env).toEqual({ ...settings, GIVEN: 'f' });
    expect(notices).toEqual([
      "workers do not get .env (add --include PATH), or your shell's AWS_SECRET_ACCESS_KEY, DATABASE_URL, GOFLAGS, NODE_OPTIONS, SLOW (add --env NAME or --secret NAME)",
    ]);
    expect(reminders).toEqual([expect.stringContaining("your shell's ASDF_DIR, AWS_SECRET_ACCESS_KEY")]);
  });

  it('gets ignored tests, data and code, but likely secrets only on request', async () => {
    const sent = {
      'test_secrets.py': 'password = "hunter22"',
      'tests/data/login.json': '{"password": "hunter22"}',
      'dist/token.js': '',
      'package-lock.json': '{"jsonwebtoken": "^9.0.10"}',
    };
    const secrets = {
      '.env.local': '',
      'tests/data/.env': '',
      'deploy/server.pem': '-----BEGIN PRIVATE KEY-----',
      'credentials.json': '',
      'ci.yml': 'A: { value: b, masked: true }',
      'local_settings.py': 'SECRET_KEY = "hunter22"',
      'db.yml': 'url: postgres://me:hunter22@db',
      'gradle.properties': 'signing.password=hunter22',
    };
    const { open } = await machineWith({ '.gitignore': '*', ...sent, ...secrets });
    const { files, notices } = await open('');
    expect(files.omitted.map(({ path }) => path).toSorted()).toEqual(Object.keys(secrets).toSorted());
    expect(files.sources.map(({ path }) => path).filter((path) => path in secrets)).toEqual([]);
    expect(files.sources.map(({ path }) => path)).toEqual(expect.arrayContaining(Object.keys(sent)));
    expect(notices).toEqual([
      expect.stringMatching(/^uploading .*test_secrets.py/),
      expect.stringMatching(/\.env\.local.*--include/),
    ]);
    expect((await open('', { workers: { include: ['deploy'] } })).paths).toContain('project/deploy/server.pem');
  });

  it('names a withheld variable that occurs in the output of a failure', async () => {
    const { open } = await machineWith({ a: '' });
    const { request, files } = await open('', { env: { STRIPE: 'a', STRIPE_KEY: 'b', CI: '1' } });
    expect(hintsFor(request, files, "KeyError: 'STRIPE_KEY' in CI")).toEqual([
      'the output names STRIPE_KEY, which only your shell has; add --env NAME or --secret NAME',
    ]);
  });

  it('gets a large ignored path only on request', async () => {
    const { top, open } = await machineWith({ '.gitignore': '.data', '.data/a': '', '.data/b': '' });
    truncateSync(join(top, '.data/a'), LIMITS.testIgnoredBytes + 1);
    const { paths, notices } = await open('', { workers: { include: ['.data/b'] } });
    expect(paths).toContain('project/.data/b');
    expect(paths).not.toContain('project/.data/a');
    expect(notices).toContain('workers do not get .data (add --include PATH)');
    expect((await open('', { workers: { include: ['.data'] } })).notices).toEqual([]);
  });

  it.each(['cases', 'node_modules/linked'])('gets the target of the link %s only on request', async (link) => {
    const { open } = await machineWith(
      { 'r/.gitignore': 'node_modules', 'r/node_modules/a': '', 'elsewhere/a': 'found' },
      { [`r/${link}`]: 'TOP/elsewhere', 'r/dangling': '../nothing', 'r/null': '/dev/null' },
    );
    expect((await open('r', { name: 'jest' })).notices).toEqual([`workers do not get ${link} (add --include PATH)`]);
    const { inWorker } = await open('r', { name: 'jest', workers: { include: [link] } });
    expect(await inWorker(`cd project/${link}; pwd -P; cat a`)).toMatch(/^WORK.*\nfound$/);
  });

  it('gives an edited file another time, even if it has a fixed one here', async () => {
    const { top, open } = await machineWith({ a: '' });
    const timeWith = async (text: string) => {
      writeFileSync(join(top, 'a'), text);
      utimesSync(join(top, 'a'), 1, 1);
      return (await open('')).inWorker('date -r project/a +%s');
    };
    expect(await timeWith('one')).not.toBe(await timeWith('two'));
  });

  it('keeps the order of close times, also without Perl', async () => {
    const { top, open } = await machineWith({ built: '', "edited '%s": '', recent: '' });
    for (const [at, name] of ['built', "edited '%s"].entries()) utimesSync(join(top, name), 1, 1 + at / 1000);
    const withoutPerl = 'touch project/*; ln -s "$(command -v touch)" .; PATH=$PWD /bin/sh outside/times';
    const listed = await (await open('')).inWorker(`ls -t project; ${withoutPerl}; ls -t project`);
    expect(listed).toBe("recent\nedited '%s\nbuilt\n".repeat(2));
  });

  it('has the files of HEAD of a large repository after a change of the branch', async () => {
    const { top, open, git } = await machineWith({ 'r/a': 'first', 'r/b': 'second' });
    for (const command of ['init', 'add a', 'commit -m one', 'branch old', 'rm a', 'add b', 'commit -m two'])
      git('-C', 'r', ...command.split(' '));
    mkdirSync(join(top, 'r/.git/objects/00'), { recursive: true });
    writeFileSync(join(top, 'r/.git/objects/00', '1'.repeat(38)), Buffer.alloc(LIMITS.testGitContentBytes + 1, 1));
    await open('r');
    git('-C', 'r', 'switch', 'old');
    expect(await (await open('r')).inWorker('git -C project show HEAD:a')).toBe('first');
  });

  it('gets a build folder only if the command or its framework names it', async () => {
    const { open } = await machineWith({ '.gitignore': 'out', 'out/CMakeCache.txt': '', 'out/t': '' });
    const { request, files, paths } = await open('');
    expect(paths).not.toContain('project/out/t');
    expect(hintsFor(request, files, 'sh: out/t: not found')).toEqual([expect.stringMatching(/get out .*--include/)]);
    for (const run of [{ command: ['out/t'] }, { installed: ['out'] }])
      expect((await open('', run)).paths).toContain('project/out/t');
    await expect(open('', { workers: { include: ['..'] } })).rejects.toThrow('is not in');
  });

  it('sees which sources are newer than what was built from them', async () => {
    const { top, open } = await machineWith({ '.gitignore': 'built', old: '', built: '', edited: '' });
    for (const [at, name] of ['old', 'built', 'edited'].entries()) utimesSync(join(top, name), 1, 1 + at / 100);
    expect(await (await open('')).inWorker('ls -t project')).toBe('edited\nbuilt\nold\n');
    const workers = { prepare: { script: 'touch old', lockFiles: [], cache: 'use' } } as const;
    expect(await (await open('', { workers })).inWorker('ls -t project')).toMatch(/built\n$/);
  });

  it('has the history of any working copy, without credentials and the stash', async () => {
    const { top, open, git } = await machineWith({ 'r/a': '', 'r/private': 'hunter2' });
    const inClone = (...commands: string[]) => commands.map((one) => git('-C', 'r', ...one.split(' '))).at(-1);
    inClone('init', 'add a', 'commit -m one', 'tag -a v1 -m v1', 'stash -u', 'config http.extraheader hunter2');
    inClone('remote add origin https://me:hunter2@example.org/r');
    const first = await open('r');
    inClone(
      'commit --allow-empty -m two',
      'worktree add --detach ../tree',
      `clone --depth 1 file://${top}/r ../shallow`,
    );
    inClone(`-c protocol.file.allow=always submodule add ${top}/shallow sub`);
    const script = 'git describe --always --dirty; git log --format=%s; git status --short; git diff HEAD --stat';
    for (const [root, inner] of [
      ['r', '.'],
      ['r', 'sub'],
      ['tree', '.'],
      ['shallow', '.'],
    ] as const)
      expect(await (await open(root)).inWorker(`cd project/${inner}; ${script}`)).toBe(
        execFileSync('sh', ['-c', script], { cwd: join(top, root, inner), encoding: 'utf8' }),
      );
    const { paths, inWorker } = await open('r');
    const packs = paths.filter((path) => /^project\/\.git.*\.pack$/.test(path));
    expect(packs.map((path) => first.paths.includes(path))).toEqual([true, false]);
    const all = await inWorker('cd project; cat .git/config; git cat-file --batch --batch-all-objects');
    expect(all.includes('https://example.org/r')).toBe(true);
    expect(all.includes('hunter2')).toBe(false);
  });

  it.each([
    [['add -f .env'], ['reset']],
    [
      ['add -f .env', 'commit -m two'],
      ['rm --cached .env', 'commit --amend --allow-empty -m two'],
    ],
    [['tag -a v1 -m hunter2'], ['tag -d v1']],
    [['tag -a v1 -m hunter2'], ['tag -d v1', 'prune']],
  ])('loses what %j has added to an earlier run after %j', async (adding, removing) => {
    const { open, git } = await machineWith({ 'r/.gitignore': '.env', 'r/.env': 'hunter2' });
    const objectsAfter = async (...commands: string[]) => {
      for (const one of commands) git('-C', 'r', ...one.split(' '));
      return (await open('r')).inWorker('cd project; git fsck && git cat-file --batch --batch-all-objects');
    };
    expect(await objectsAfter('init', 'add .', 'commit -m first', ...adding)).toContain('hunter2');
    const objects = await objectsAfter(...removing);
    expect(objects.includes('first')).toBe(true);
    expect(objects.includes('hunter2')).toBe(false);
  });

  it('names flags that mean something else for a batch', async () => {
    const { open } = await machineWith({ 'r/x': '' });
    expect((await open('r', { command: ['timeout', '9', 'pytest', '--junitxml=a.xml'] })).notices).toEqual([
      expect.stringContaining('timeout limits each batch'),
      expect.stringContaining('--junitxml=a.xml writes no file'),
    ]);
  });

  it('is compared with the shell by its interpreter and time zone', async () => {
    const { request, files } = await (
      await machineWith({ 'r/x': '' })
    ).open('r', { name: 'jest', env: { PATH: `${dirname(process.execPath)}:${PATH}`, TZ: 'UTC' } });
    const versions = new ToolVersions({ ...request, files });
    expect(await versions.differences(`+0000\n/bin/node\n${process.version}\n`)).toEqual([]);
    expect(await versions.differences('+0900\n/bin/node\nv8.1.0\n')).toEqual([
      expect.stringContaining('workers have node 8 and'),
      expect.stringContaining('time zone +0900'),
    ]);
  });
});

it.each([[[]], [['sub']]])('a job that lists its inputs has added sources, with --include %j', async (include) => {
  const added = [
    '.quoraterc',
    'dist/.svn/entries',
    'replaced/test_a.py',
    'sub/test-results/a.txt',
    'test-results/a.txt',
  ];
  const withheld = ['.env', '__pycache__/a.pyc', 'dist/node_modules/a/index.js'];
  const { open } = await machineWith({
    [`app${CHECKOUT_LIST_SUFFIX}`]: './replaced\0',
    ...Object.fromEntries([...added, ...withheld].map((path) => [`app/${path}`, ''])),
  });
  const { inWorker, files, notices } = await open('app', { command: ['pytest'], name: 'pytest', workers: { include } });
  expect(await inWorker('cd project; find . -type f | sort')).toBe(added.map((path) => `./${path}\n`).join(''));
  // `--prepare` would take ignored files for outdated.
  expect(added.filter((path) => files.ignored.has(path))).toEqual([]);
  expect(notices.join()).toContain('.env');
});

it('a job that lists its inputs uploads its submodules and nested repositories', async () => {
  const { open, git } = await machineWith({
    [`app${CHECKOUT_LIST_SUFFIX}`]: './lib/src/a\0./replaced\0',
    'app/replaced/c': '',
    'app/lib/src/a': '',
    'app/deps/clone/b': '',
  });
  const folders = ['deps/clone', 'empty', 'lib', 'replaced'];
  for (const folder of folders) git('init', `app/${folder}`);
  const { paths } = await open('app');
  expect(paths.filter((path) => path.endsWith('/.git/HEAD')).toSorted()).toEqual(
    folders.map((folder) => `project/${folder}/.git/HEAD`),
  );
});

it.each([
  ['app/web', false],
  ['copy/web', true],
])('a job that lists its inputs gets a notice about the root %s: %s', async (folder, isTold) => {
  const files = { [`app${CHECKOUT_LIST_SUFFIX}`]: './web/a\0', 'app/web/a': '', 'copy/web/a': '' };
  const { open, top } = await machineWith(files);
  const { notices } = await open(folder, { env: { CI_PROJECT_DIR: `${top}/app` } });
  expect(notices.join().includes(`workers get only ${top}/${folder},`)).toBe(isTold);
});

it('a job that lists its inputs uploads a link that has replaced a committed folder', async () => {
  const files = { [`app${CHECKOUT_LIST_SUFFIX}`]: './dist/a\0', 'app/out/a': '' };
  const { inWorker } = await (await machineWith(files, { 'app/dist': 'out' })).open('app');
  expect(await inWorker('readlink project/dist')).toBe('out\n');
});
