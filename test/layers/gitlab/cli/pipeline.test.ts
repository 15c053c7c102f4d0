import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { flattenJobs, type PipelineReport } from '../../../../layers/gitlab/pipelines/results/pipeline-report.ts';
import { startHere } from '../../../support/command-line/command-here.ts';
import { comparable, EXAMPLES } from '../../../support/workloads/example-pipelines.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

const dryRun = (...flags: readonly string[]) =>
  startHere(['pipeline', 'run', '--dry-run', '--no-settings', ...flags]).ended;
const planOf = async (...flags: readonly string[]) =>
  JSON.parse((await dryRun('--json', ...flags)).stdout).pipeline as PipelineReport;
const namesOf = (pipeline: PipelineReport | null) => pipeline?.jobs.map(({ name }) => name);

describe('a dry run', () => {
  it.each(EXAMPLES)('predicts $project after $event', async ({ project, flags, pipeline: expected }) => {
    const actual = await planOf(...flags);
    expect(namesOf(actual)).toEqual(namesOf(expected));
    // The prediction knows neither which scripts fail nor what they generate.
    if (project === 'child-pipelines' || (expected && flattenJobs(expected).some(({ ends }) => ends === 'failed')))
      return;
    expect(comparable(actual, expected)).toEqual(comparable(expected, expected));
  });

  it('explains why each job is included or excluded', async () => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': 'a: {script: x, rules: [if: $CI]}\nb: {script: x, rules: [if: $NO]}',
    });
    expect((await dryRun('-C', path)).stdout).toMatch(/\na +test .*\$CI.*\n\nEXCLUDED.*\nb +test .*\$NO/);
    expect(await dryRun('-C', path, '--job', 'b')).toMatchObject({ code: 2, stderr: expect.stringContaining('$NO') });
  });

  it.each([
    ['unit 2/2', [['build 1/2'], ['unit 2/2']]],
    ['unit', [['build 1/2'], ['unit 1/2', 'unit 2/2']]],
    ['report', [['build 1/2', 'build 2/2'], ['lint'], ['report']]],
    ['ship: [b]', [['build 1/2', 'build 2/2'], ['lint', 'unit 1/2', 'unit 2/2'], ['report'], ['ship: [b]']]],
  ])('selects %s with all that it waits for', async (name, starts) => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': `
        ship: {stage: deploy, script: x, when: manual, parallel: {matrix: [TO: [a, b]]}}
        report: {script: x, needs: [lint]}
        lint: {script: x}
        unit: {script: x, parallel: 2, needs: [build 1/2]}
        build: {stage: build, script: x, parallel: 2}`,
    });
    expect((await planOf('-C', path, '--job', name)).starts).toEqual(starts);
  });

  it('runs selected jobs alone, in their order and with the artifacts of each other', async () => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': `
        build: {stage: build, script: x, artifacts: {paths: [out]}}
        unit: {script: x, artifacts: {paths: [report]}}
        ship: {stage: deploy, script: x, needs: [unit]}
        notify: {stage: .post, script: x, when: on_failure}`,
    });
    const alone = (...names: string[]) => planOf('-C', path, '--alone', ...names.flatMap((name) => ['--job', name]));
    const one = await alone('unit');
    expect(one.starts).toEqual([['unit']]);
    expect(one.jobs[0]).not.toHaveProperty('artifactsFrom');
    expect((await alone('ship', 'build')).starts).toEqual([['build'], ['ship']]);
    expect((await alone('unit', 'build')).jobs[1]).toMatchObject({ artifactsFrom: ['build'] });
    expect((await alone('notify')).starts).toEqual([['notify']]);
    expect(await dryRun('-C', path, '--alone')).toMatchObject({ code: 2, stderr: expect.stringContaining('--job') });
  });

  it.each([
    ['image: debian, before_script: [apt-get -qq update], script: x', 'apt-get'],
    ['image: alpine, script: "x && sudo apk add git"', 'apk'],
    ['image: archlinux, script: pacman --noconfirm -Syu', 'pacman'],
    ['image: debian, script: "adb install app.apk add"', null],
    ['script: apt-get install git', null],
  ])('without images, {%s} gives a warning about %s', async (keywords, program) => {
    const { path } = await projectFolder({ '.gitlab-ci.yml': `a: {${keywords}}` });
    const warning = program === null ? /^$/ : `warning: with --no-images, ${program} runs on the machine itself`;
    expect((await dryRun('-C', path, '--no-images')).stderr).toMatch(warning);
    expect((await dryRun('-C', path)).stderr).toBe('');
  });

  it('plays only the selected instance of a job, and explains why a parallel job is excluded', async () => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': 'a: {script: x, parallel: 2, when: manual}\nb: {script: x, parallel: 2, rules: [if: $NO]}',
    });
    expect((await planOf('-C', path, '--play', 'a 2/2')).starts).toEqual([['a 2/2']]);
    expect((await dryRun('-C', path, '--job', 'b')).stderr).toContain('$NO');
  });

  it('derives the event from a tag that is checked out', async () => {
    const { path, commit, git } = await projectFolder({
      '.gitlab-ci.yml': 'tag: {script: x, only: [v1]}\nbranch: {script: x, only: [branches]}',
    });
    commit();
    git('tag', 'v1');
    expect(namesOf(await planOf('-C', path))).toEqual(['branch']);
    git('checkout', 'v1');
    expect(namesOf(await planOf('-C', path))).toEqual(['tag']);
  });

  it('derives the event and its changes from git', async () => {
    const config = `
      variables: {EVENT: $CI_PROJECT_URL $CI_COMMIT_BRANCH/$CI_COMMIT_TAG/$CI_MERGE_REQUEST_SOURCE_BRANCH_NAME $CI_COMMIT_TITLE}
      a: {script: x, rules: [changes: [a]]}
      b: {script: x, rules: [changes: [b]]}
      c: {script: x, rules: [changes: [c]]}`;
    const { path, git, commit, write } = await projectFolder({ '.gitlab-ci.yml': config, a: '', 'sub/x': '' });
    const seen = async (...flags: string[]) => {
      const plan = await planOf('-C', join(path, 'sub'), ...flags);
      return `${namesOf(plan)?.join('')} ${plan.jobs[0]!.variables!['EVENT']}`;
    };
    commit();
    git('remote', 'add', 'origin', 'https://me:password@git.example/team/app.git');
    git('switch', '--create', 'work');
    write({ b: '' });
    commit('Costs $CI\n\nBody');
    expect(await seen()).toBe('abc https://git.example/team/app work// Costs $CI');
    git('update-ref', 'refs/remotes/origin/work', 'HEAD');
    expect(await seen()).toMatch(/^b /);
    write({ c: '' });
    expect(await seen()).toMatch(/^c /);
    expect(await seen('--merge-request', 'main')).toMatch(/^bc \S+ \/\/work /);
    expect(await seen('--merge-request', 'main', '--ref', 'work')).toMatch(/^b /);
    expect(await seen('--variable', 'CI_COMMIT_TAG=v1', '--changed', 'a')).toMatch(/^abc \S+ \/v1\/ /);
  });

  it('names the commits that a push or a merge request is compared with', async () => {
    const { path, git, commit } = await projectFolder({
      '.gitlab-ci.yml':
        'a: {script: x, rules: [if: $CI], variables: {B: $CI_COMMIT_BEFORE_SHA/$CI_MERGE_REQUEST_DIFF_BASE_SHA}}',
    });
    const seen = async (...flags: string[]) => (await planOf('-C', path, ...flags)).jobs[0]!.variables!['B'];
    const base = commit();
    const none = '0'.repeat(40);
    git('switch', '--create', 'work');
    const pushed = commit();
    const parent = commit();
    commit();
    expect(await seen()).toBe(`${none}/`);
    git('update-ref', 'refs/remotes/origin/work', pushed);
    expect(await seen()).toBe(`${pushed}/`);
    git('update-ref', 'refs/remotes/origin/work', 'HEAD');
    expect(await seen()).toBe(`${parent}/`);
    expect(await seen('--merge-request', 'main')).toBe(`${none}/${base}`);
  });

  it('has no pipeline for a push or a merge request whose commit says so', async () => {
    const { path, commit, write } = await projectFolder({ '.gitlab-ci.yml': 'a: {script: x, rules: [if: $CI]}' });
    commit('Release\n\n[CI_Skip]');
    expect((await dryRun('-C', path)).stdout).toMatch(/^no pipeline: .*\[skip ci\]/);
    expect(await planOf('-C', path, '--merge-request', 'main')).toBeNull();
    expect(namesOf(await planOf('-C', path, '--variable', 'CI_PIPELINE_SOURCE=schedule'))).toEqual(['a']);
    write({ uncommitted: '' });
    expect(namesOf(await planOf('-C', path))).toEqual(['a']);
    expect(await planOf('-C', path, '--variable', 'CI_COMMIT_MESSAGE=[skip ci]')).toBeNull();
  });

  it('includes no ignored file, but accepts one as the configuration', async () => {
    const { path, commit } = await projectFolder({
      '.gitlab-ci.yml': 'include: local.yml',
      'local.yml': 'a: {script: x}',
      '.gitignore': 'local.yml',
    });
    commit();
    expect((await dryRun('-C', path)).stderr).toContain('`local.yml` does not exist');
    expect(namesOf(await planOf('-C', path, '--file', 'local.yml'))).toEqual(['a']);
  });

  it('gives protected variables to the default branch only, and never shows them', async () => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': 'a: {script: x, variables: {B: $KEY}, rules: [if: $KEY]}',
      'v.json': '[{"key": "KEY", "value": "hidden", "protected": true}]',
    });
    const flags = ['-C', path, '--variables-file', join(path, 'v.json')];
    expect((await planOf(...flags)).jobs[0]!.variables).toEqual({ B: '${KEY}' });
    expect(JSON.parse((await dryRun(...flags, '--json', '--variable', 'CI_COMMIT_BRANCH=other')).stdout)).toEqual({
      pipeline: null,
      warnings: [{ message: expect.stringContaining('does not get the protected variables KEY') }],
    });
  });

  it('has its warnings and those of its children, also in JSON', async () => {
    const job = 'a: {script: x, image: "a:$CI_PROJECT_ID"}';
    const { path } = await projectFolder({ '.gitlab-ci.yml': `t: {trigger: {include: c.yml}}\n${job}`, 'c.yml': job });
    const message = expect.stringContaining('CI_PROJECT_ID is not set');
    expect(JSON.parse((await dryRun('-C', path, '--json')).stdout).warnings).toMatchObject([
      { file: '.gitlab-ci.yml', line: 2, message },
      { file: 'c.yml', line: 1, message },
    ]);
    expect((await dryRun('-C', path)).stderr).toMatch(/^.gitlab-ci.yml:2:.*\nc.yml:1:.*\n$/);
  });

  it.each([
    ['.git/config', '[broken', 'bad config'],
    ['.git/HEAD', 'nothing', 'not a git repository'],
  ])('does not take a repository for a plain folder if git cannot read its %s', async (file, text, reason) => {
    const { path, commit, write } = await projectFolder({ '.gitlab-ci.yml': 'deploy: {script: x, only: [main]}' });
    commit();
    write({ [file]: text });
    expect(await dryRun('-C', path)).toMatchObject({ code: 4, stdout: '', stderr: expect.stringContaining(reason) });
  });
});

describe('a rule with a secret of the cluster', () => {
  it.each([
    ['$KEY && $KEY != null && "" != $KEY', 0],
    ['$UNSET && $KEY == "a" || $CI || $KEY =~ /ab/', 0],
    ['$KEY != "off"', 1],
    ['"on" =~ $KEY', 1],
  ])('%s ends a dry run with %d', async (condition, code) => {
    const { path } = await projectFolder({ '.gitlab-ci.yml': `a: {script: x, rules: [if: '${condition}']}` });
    const result = await dryRun('-C', path, '--secret', 'KEY');
    expect(result.code).toBe(code);
    expect(result.stdout + result.stderr).toContain(code === 0 ? ' matches (if' : 'needs the value of KEY');
  });
});

describe('a variable that is not set', () => {
  it.each([
    ['image: $CI_REGISTRY_IMAGE/builder:1', null, 'success'],
    ['image: {name: $OWN}, variables: {OWN: "${CI_PAGES_DOMAIN}/a"}', 'CI_PAGES_DOMAIN', 'failed'],
    ['image: a, services: ["db:$VERSION"]', 'VERSION', 'failed'],
    ['image: $IMAGE', 'IMAGE', 'success'],
    ['image: "a:$CI_PROJECT_ID$CI_JOB_NAME"', 'CI_PROJECT_ID', 'success'],
    ['image: "${MIRROR}alpine"', null, 'success'],
    ['image: "a:$CI_JOB_ID"', null, 'success'],
    ['image: "a:$TAG", rules: [variables: {TAG: b}]', null, 'success'],
    ['image: "a:$TAG", needs: [dotenv]', null, 'success'],
  ])('in {%s} is named as %s, and a dry run predicts %s', async (keywords, name, ends) => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': `a: {script: x, ${keywords}}\ndotenv: {script: x, artifacts: {reports: {dotenv: e}}}`,
    });
    const warning = name === null ? /^$/ : new RegExp(`^.gitlab-ci.yml:1:\\d+: warning: .* ${name} is not set.*\\n$`);
    expect((await startHere(['pipeline', 'check', '--no-settings', '-C', path]).ended).stderr).toMatch(warning);
    const { stdout, stderr } = await dryRun('-C', path);
    expect(stderr).toMatch(warning);
    expect(stdout.includes('would fail: the image') ? 'failed' : 'success').toBe(ends);
  });

  it('is named by a check also in an excluded job, and does not matter without images', async () => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': 'a: {script: x, image: $CI_PAGES_DOMAIN/a, only: [tags]}',
    });
    expect((await startHere(['pipeline', 'check', '--no-settings', '-C', path]).ended).stderr).toContain(
      'CI_PAGES_DOMAIN is not set',
    );
    expect((await planOf('-C', path, '--no-images', '--variable', 'CI_COMMIT_TAG=v1')).ends).toBe('success');
  });
});

describe('a check', () => {
  it('reports errors of child pipelines with line and column', async () => {
    const { path } = await projectFolder({
      '.gitlab-ci.yml': 't: {trigger: {include: c.yml}}',
      'c.yml': 'a:\n  script: x\n  stge: test',
    });
    const result = await startHere(['pipeline', 'check', '--no-settings', '-C', path]).ended;
    expect(result).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^c\.yml:3:3: error: .*unknown keys: stge/),
    });
  });

  it('accepts the pipeline of this project', async () => {
    const result = await startHere([
      'pipeline',
      'check',
      '--no-settings',
      '--json',
      '-C',
      join(import.meta.dirname, '../../../..'),
    ]).ended;
    expect(JSON.parse(result.stdout)).toEqual({ valid: true, errors: [], warnings: [] });
  });
});
