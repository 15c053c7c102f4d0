import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CiJob, FetchedRepository } from '../../../../../../layers/gitlab/rules/job/ci-job.ts';
import { translateJob } from '../../../../../../layers/gitlab/rules/translate-job.ts';
import { FEATURES } from '../../../../../../src/base/features.ts';
import { BEFORE_IN_IMAGE, HELPER_PROGRAMS, ISOLATED_PATHS } from '../../../../../../src/jobs/isolation.ts';
import { projectFolder } from '../../../../../support/workloads/project-folder.ts';
import { JOB } from '../../ci-job.ts';

const IMAGE = { name: 'image', entrypoint: null, user: null };

const accountsWith = (home: string) =>
  `other:x:54321:1::/home/own:/bin/sh\nown:x:${process.getuid?.()}:1::${home}:/bin/sh`;
const ACCOUNTS = `${accountsWith('/home/own')}\n`;

/** Like git-lfs, it reports success without replacing any pointer if git has no filter for it. */
const GIT_LFS = `#!/bin/sh
[ "$1" = pull ] && git config filter.lfs.clean >/dev/null || exit 0
[ -z "$LFS_IS_DOWN" ] || exit 2
echo contents >large.bin`;

function linkPrograms(folder: string, names: readonly string[]): void {
  mkdirSync(folder, { recursive: true });
  for (const name of names) {
    const program = execFileSync('sh', ['-c', `command -v ${name}`], { encoding: 'utf8' }).trim();
    symlinkSync(program, join(folder, name));
  }
}

/** Returns the variables of an image that has the given scripts and basic commands, but neither bash nor git. */
async function smallImage(scripts: Readonly<Record<string, string>> = {}): Promise<Record<string, string>> {
  const { path } = await projectFolder({ 'home/.keep': '' });
  linkPrograms(join(path, 'bin'), ['sh', 'cat', 'ln', 'ls', 'mkdir', 'mv', 'rm']);
  for (const [name, text] of Object.entries(scripts))
    writeFileSync(join(path, 'bin', name), `#!/bin/sh\n${text}`, { mode: 0o755 });
  return { PATH: join(path, 'bin'), HOME: join(path, 'home') };
}

/** Runs the containers of a job as plain processes, in the order and with the variables that a machine gives them. */
async function run(some: Partial<CiJob>, ofImage: Readonly<Record<string, string>> = {}, entrypoint: string[] = []) {
  const { path } = await projectFolder({
    'programs/git-lfs': GIT_LFS,
    'variables/job': '',
    'image/etc/passwd': ACCOUNTS,
    'image/tmp/.keep': '',
  });
  chmodSync(join(path, 'programs/git-lfs'), 0o755);
  const cwd = join(path, 'work');
  mkdirSync(cwd);
  const { spec } = translateJob({ ...JOB, image: IMAGE, ...some }, {}, FEATURES['spec.helper']);
  // The script must not change this machine, and these tests may themselves run in a job that has a work folder.
  const input = spec
    .stdin!.replaceAll(/(?<=[\s>])\/(etc\/|tmp(?=\s))/g, `${path}/image/$1`)
    .replaceAll(ISOLATED_PATHS.work, cwd);
  linkPrograms(join(path, 'helper'), ['awk', 'bash', 'git', 'id', 'mkdir', 'rmdir']);
  if (some.sources?.kind === 'uploaded') {
    mkdirSync(join(cwd, 'build'));
    writeFileSync(join(cwd, 'build/file'), '');
  }
  const common = { PATH: `${path}/programs:${process.env['PATH']}`, GIT_CONFIG_NOSYSTEM: '1' };
  let log = '';
  const start = ([program = 'true', ...words]: readonly string[] = [], env: Record<string, string>): number => {
    const { status, stdout } = spawnSync(program, words, { cwd, input, env: { ...common, ...env }, encoding: 'utf8' });
    log += stdout;
    return status ?? 137;
  };
  const programs = `${path}/helper`;
  const inImage = { ...ofImage, PATH: `${ofImage['PATH'] ?? common.PATH}:${programs}`, [HELPER_PROGRAMS]: programs };
  const ofHelper = spec.env?.[BEFORE_IN_IMAGE] === 'true' ? inImage : {};
  const before = start(spec.helper!.before, { ...ofHelper, QUORATE_VARIABLES: `${path}/variables` });
  if (before !== 0) return { cwd, exitCode: before, log, given: {} };
  const lines = readFileSync(`${path}/variables/job`, 'utf8').split('\0').slice(0, -1);
  const given = Object.fromEntries(lines.map((line) => line.split(/=(.*)/s))) as Record<string, string>;
  const exitCode = start([...entrypoint, ...spec.command], { ...ofImage, ...given });
  const after = start(spec.helper!.after, { QUORATE_EXIT_CODE: String(exitCode) });
  return { cwd, exitCode: exitCode || after, log, given };
}

async function repository(): Promise<FetchedRepository> {
  const { path, commit } = await projectFolder({ '.gitattributes': '*.bin filter=lfs\n', file: '' });
  const sha = commit();
  const refspecs = ['+refs/heads/*:refs/remotes/origin/*'];
  return { kind: 'repository', url: path, user: null, ref: 'main', sha, refspecs, depth: 0, objectFormat: 'sha1' };
}

describe('a job with a helper', () => {
  it('gets its files in Git LFS, although the helper lacks the git settings of the machine', async () => {
    const { exitCode, log } = await run({ sources: await repository(), steps: [['grep contents large.bin']] });
    expect(exitCode, log).toBe(0);
  });

  it('is fetched by the git of its image if that of the machine fails', async () => {
    const sources = await repository();
    const settings = {
      GIT_CONFIG_COUNT: '1',
      GIT_CONFIG_KEY_0: `url.${sources.url}.insteadOf`,
      GIT_CONFIG_VALUE_0: '/missing',
    };
    const job = { sources: { ...sources, url: '/missing' }, steps: [['ls file']] };
    const { exitCode, log } = await run(job, settings);
    expect(exitCode, log).toBe(0);
    expect(await run(job)).toMatchObject({ exitCode: 128 });
    expect(await run(job, await smallImage())).toMatchObject({ exitCode: 128 });
    expect(await run(job, settings, ['true'])).toMatchObject({
      exitCode: 128,
      log: expect.stringContaining('ERROR: the sources were not fetched'),
    });
  });

  it('does not run on pointers after the helper has failed to get its files in Git LFS', async () => {
    const git = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();
    const image = await smallImage({ git: `[ "$1" != lfs ] && exec ${git} "$@"` });
    const job = { sources: await repository(), variables: [{ key: 'LFS_IS_DOWN', value: 'yes' }], steps: [['true']] };
    const { exitCode, log } = await run(job, image);
    expect(log).toContain('Retrying with the git of the image');
    expect(exitCode, log).toBe(2);
  });

  it('says so if its entrypoint does not start its script', async () => {
    const steps = [['exit 7']];
    expect((await run({ steps }, {}, ['true'])).log).toContain('WARNING: the script did not run');
    expect(await run({ steps }, {}, ['env'])).toMatchObject({
      exitCode: 7,
      log: expect.not.stringContaining('WARNING'),
    });
  });

  it.each(['UID', 'EUID'])('can have the variable %s, which bash protects', async (key) => {
    const variables = [{ key, value: '4321' }];
    const steps = [[`test "$${key}" = 4321`]];
    const { exitCode, log, given } = await run({ sources: await repository(), variables, steps });
    expect(exitCode, log).toBe(0);
    expect(given[key]).toBe('4321');
  });

  it('excludes the artifacts that a variable of the image names, also after its shell was killed', async () => {
    const files = { paths: ['out'], exclude: ['out/$PRIVATE'], untracked: false, when: 'always' } as const;
    const steps = [['mkdir out; touch out/key out/log; kill -KILL $$']];
    const { cwd, exitCode } = await run({ steps, artifacts: new Map([['artifacts', files]]) }, { PRIVATE: 'key' });
    expect(exitCode).toBe(137);
    expect(readdirSync(join(cwd, 'artifacts/out'))).toEqual(['log']);
  });
});

describe.each(['uploaded', 'repository'] as const)('a hook of a job with %s sources', (kind) => {
  const sources = async (): Promise<CiJob['sources']> => (kind === 'uploaded' ? { kind } : await repository());

  it('runs once in the image, before the project has files, and the script finds what it has set up', async () => {
    const preGetSourcesScript = ['log-in', 'test ! -e "$CI_PROJECT_DIR/file"'];
    const steps = [['test "$(cat ~/logins)" = once', 'ls file']];
    const image = await smallImage({ 'log-in': 'echo once >>~/logins' });
    const { exitCode, log } = await run({ sources: await sources(), preGetSourcesScript, steps }, image);
    expect(exitCode, log).toBe(0);
  });

  it('has the bash and the git of the helper, which the script has not', async () => {
    const preGetSourcesScript = ['names=(a b)', 'git config --global user.name "${names[1]}"'];
    const steps = [['case $(cat ~/.gitconfig) in *"name = b") ;; *) exit 1 ;; esac', 'test -z "$(command -v git)"']];
    const { exitCode, log } = await run({ sources: await sources(), preGetSourcesScript, steps }, await smallImage());
    expect(exitCode, log).toBe(0);
  });

  it('has a home folder if the user of the image has none, and the checkout keeps its settings', async () => {
    const job = {
      sources: await sources(),
      preGetSourcesScript: ['test ~ = /tmp', 'git config --global a.b c'],
      postGetSourcesScript: ['test "$(git config a.b)" = c'],
    };
    const { exitCode, log } = await run(job, { ...(await smallImage()), HOME: '/dev/null/home' });
    expect(exitCode, log).toBe(0);
  });

  it('keeps the programs of the helper after it has set the PATH', async () => {
    const image = await smallImage();
    const preGetSourcesScript = [`export PATH=${image['PATH']}\ngit --version`];
    const { exitCode, log } = await run({ sources: await sources(), preGetSourcesScript }, image);
    expect(exitCode, log).toBe(0);
    expect(await run({ sources: await sources(), preGetSourcesScript: ['missing'] }, image)).toMatchObject({
      exitCode: 127,
    });
  });

  it('has an account that names its home folder, and the script has the accounts that it leaves', async () => {
    const image = await smallImage();
    const printAccounts = 'echo "<$(cat /etc/passwd)>"';
    const { log } = await run(
      {
        sources: await sources(),
        preGetSourcesScript: [printAccounts, 'echo added >>/etc/passwd'],
        postGetSourcesScript: [printAccounts, 'exit 0'],
        steps: [[printAccounts]],
      },
      image,
    );
    const ofHook = accountsWith(image['HOME']!);
    expect(log.match(/^<[^>]*>/gm)).toEqual([`<${ofHook}>`, `<${ofHook}\nadded>`, `<${ACCOUNTS}added>`]);
  });

  it('can add a certificate authority to an image that has none', async () => {
    const preGetSourcesScript = ['echo added >>/etc/ssl/certs/ca-certificates.crt'];
    const steps = [['cat /etc/ssl/certs/ca-certificates.crt']];
    const { exitCode, log } = await run({ sources: await sources(), preGetSourcesScript, steps }, await smallImage());
    expect(exitCode, log).toBe(0);
  });

  it('ends the job with its exit code', async () => {
    const job = { sources: await sources(), preGetSourcesScript: ['exit 8'], steps: [['echo reached']] };
    expect(await run(job, await smallImage())).toMatchObject({
      exitCode: 8,
      log: expect.not.stringContaining('reached'),
    });
  });

  it('precedes the entrypoint, like the checkout', async () => {
    const entrypoint = ['sh', '-c', 'test -e "$CI_PROJECT_DIR/file" && test "$HOOK" = ran'];
    const preGetSourcesScript = ['echo HOOK=ran >>"$GITLAB_ENV"'];
    const variables = [{ key: 'HOOK', value: '' }];
    const job = { sources: await sources(), variables, preGetSourcesScript };
    const { exitCode, log } = await run(job, {}, entrypoint);
    expect(exitCode, log).toBe(0);
  });
});

describe('a job with a hook', () => {
  const preGetSourcesScript = ['true'];

  it('is the only kind that prepares in its image', () => {
    const envOf = (some: Partial<CiJob>, level: number = FEATURES['spec.helper']) =>
      translateJob({ ...JOB, image: IMAGE, sources: { kind: 'uploaded' }, ...some }, {}, level).spec.env?.[
        BEFORE_IN_IMAGE
      ];
    expect(envOf({ preGetSourcesScript })).toBe('true');
    expect(envOf({ preGetSourcesScript }, FEATURES['spec.helper'] - 1)).toBeUndefined();
    expect(envOf({})).toBeUndefined();
  });

  it('leaves no folder for certificates in its image', async () => {
    const job = { sources: await repository(), preGetSourcesScript, steps: [['test ! -e /etc/ssl']] };
    const { exitCode, log } = await run(job, await smallImage());
    expect(exitCode, log).toBe(0);
  });

  it.each([
    { hook: 'mkdir ~/.ssh', home: '$HOME' },
    { hook: 'true', home: '/home/own' },
  ])('is fetched with the settings of ssh in $home after `$hook`', async ({ hook, home }) => {
    const git = `[ "$1" != fetch ] || cat "$ACCOUNTS"; PATH='${process.env['PATH']}' exec git "$@"`;
    const image = await smallImage({ git });
    const job = { sources: await repository(), preGetSourcesScript: ['export ACCOUNTS=$(echo /etc/passwd)', hook] };
    expect((await run(job, image)).log).toContain(accountsWith(home.replace('$HOME', image['HOME']!)));
  });

  it('is fetched by the git of the helper if that of its image fails', async () => {
    const git = `[ "$1" != fetch ] || exit 128; PATH='${process.env['PATH']}' exec git "$@"`;
    const job = { sources: await repository(), preGetSourcesScript, steps: [['ls file']] };
    const { exitCode, log } = await run(job, await smallImage({ git }));
    expect(exitCode, log).toBe(0);
  });
});
