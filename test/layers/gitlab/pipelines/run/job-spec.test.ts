import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { scanFolder } from '../../../../../node/blobs/trees/scan-folder.ts';
import type { OtherSources } from '../../../../../layers/gitlab/pipelines/config/config.ts';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import type { ScriptJob } from '../../../../../layers/gitlab/pipelines/plan/plan.ts';
import { type SubmissionChoices, scriptSpec } from '../../../../../layers/gitlab/pipelines/run/job-spec.ts';
import { concealPrivate } from '../../../../../layers/gitlab/pipelines/variables/private-variables.ts';
import type { CiVariable } from '../../../../../layers/gitlab/rules/job/variables.ts';
import { checkJobSpec } from '../../../../../src/jobs/check-spec.ts';
import { projectFolder } from '../../../../support/workloads/project-folder.ts';

async function specOf(job: object, project: readonly CiVariable[] = [], tags: SubmissionChoices['tags'] = 'require') {
  const given = { predefined: [{ key: 'CI_COMMIT_BRANCH', value: 'main' }], project, pipeline: [] };
  const { plan } = await planPipeline({
    root: { kind: 'file', path: 'ci.yml' },
    inputs: {},
    repository: {
      paths: async () => [],
      read: async () => Buffer.from(JSON.stringify({ a: { script: ':', ...job } })),
    },
    others: {} as OtherSources,
    variables: given,
    changes: async () => null,
  });
  const settings = { template: {}, images: 'use', defaultImage: null, infeasible: 'refuse' } as const;
  const run = { settings, sources: `sha256:${'0'.repeat(64)}` };
  const artifactsFrom = ['019b0000-0000-7000-8000-000000000000'];
  return checkJobSpec(
    scriptSpec(
      { run, job: plan!.jobs[0] as ScriptJob, path: ['a'], given, artifactsFrom, dotenv: [], now: 0 },
      { tags, level: 3 },
    ),
  );
}

describe('the spec of a job', () => {
  it('gets no protected cache by calling its ref protected', async () => {
    const { caches } = await specOf({
      variables: { CI_COMMIT_REF_PROTECTED: 'true', CI_PROJECT_PATH: 'other' },
      cache: { paths: ['a'] },
    });
    expect(caches).toMatchObject([{ key: ': default (unprotected)' }]);
  });

  it('has its image, services, tags and times', async () => {
    const job = {
      variables: { V: '16' },
      image: { name: 'node:$V', entrypoint: [''] },
      services: [{ name: 'postgres:$V', alias: 'db', variables: { DB: 'v$V' } }],
      tags: ['gpu-$V'],
      timeout: '2 minutes',
      when: 'delayed',
      start_in: '1 hour',
    };
    const spec = await specOf(job, [{ key: 'KEY', value: 'KEY', private: true }]);
    expect(spec).toMatchObject({
      image: { name: 'node:16', entrypoint: [] },
      services: [{ image: 'postgres:16', alias: 'db', env: { V: '16', DB: 'v16' } }],
      constraints: ['gpu-16 == yes'],
      timeout: '120000ms',
      notBefore: '1970-01-01T01:00:00.000Z',
      secrets: ['KEY'],
    });
    expect(spec.services![0]!.env).not.toHaveProperty('KEY');
  });

  it.each([
    ['job_execution_timeout', expect.objectContaining({ max: 2, on: ['timedOut'] })],
    ['stuck_or_timeout_failure', undefined],
  ])('is repeated after a timeout or not with retry:when %s', async (when, retry) => {
    expect((await specOf({ retry: { max: 2, when } })).retry).toEqual(retry);
  });

  it('warns about variables of the job that its services lack', async () => {
    const job = { image: 'a', services: ['b'], variables: { KEY: '$KEY', URL: 'a:$KEY', DB: 'c' } };
    const { stdin } = await specOf(job, [{ key: 'KEY', value: 'KEY', private: true }]);
    expect(stdin).toContain("'WARNING: services do not get variables with private values: URL'");
  });

  it('lets a variable of a service refer to the variable that it overrides', async () => {
    const job = { image: 'a', services: [{ name: 'b', variables: { KEY: '$KEY-2' } }] };
    expect((await specOf(job, [{ key: 'KEY', value: '1' }])).services![0]!.env).toMatchObject({ KEY: '1-2' });
    await expect(specOf(job, [{ key: 'KEY', value: 'KEY', private: true }])).rejects.toThrow('KEY has a private value');
  });

  it.each([
    ['docker shared twin-farm machine pharma m1.large no-gpu non_windows gitlab-org', [], undefined],
    ['saas-windows-medium-amd64', ['os == win32', 'arch == amd64'], undefined],
    ['shell Win10', ['os == win32'], undefined],
    ['saas-macos-large-m2pro', ['os == darwin', 'arch == arm64'], undefined],
    ['darwin x86_64', ['os == darwin', 'arch == amd64'], undefined],
    ['saas-linux-small-$ARCH', ['os == linux', 'arch == arm64'], undefined],
    ['saas-linux-medium-amd64-gpu-standard', ['os == linux', 'arch == amd64'], 1],
    ['cuda12', [], 1],
    ['ios-team windows-team mac-address linux-fans arm-templates gpu-optional tesla-app win-back', [], undefined],
    ['ios apple tesla powershell deploy-to-windows cross-arm64 saas-gpu-billing', [], undefined],
    ['docker-windows-2022 gpu-runner', ['os == win32'], 1],
    ['ubuntu-22.04 arm arm64', ['os == linux', 'arch == arm64'], undefined],
    ['amd64 arm64', ['arch in (amd64, arm64)'], undefined],
  ])('needs the machine that the tags %s name, if no runner has them', async (tags, constraints, gpu) => {
    const spec = await specOf({ tags: tags.split(' '), variables: { ARCH: 'arm64' } }, [], 'ignore');
    expect(spec.constraints).toEqual(constraints);
    expect(spec.resources?.gpu).toEqual(gpu);
  });

  it('cannot select a variable by a private one, whose value is unknown', async () => {
    const job = { variables: { HOST: '${HOST_$KEY}' } };
    await expect(specOf(job, [{ key: 'KEY', value: 'KEY', private: true }])).rejects.toThrow('KEY is private');
  });

  it('cannot have a private variable in its image', async () => {
    await expect(specOf({ image: '$KEY' }, [{ key: 'KEY', value: 'KEY', private: true }])).rejects.toThrow(
      'KEY is private',
    );
  });
});

describe.each(['sh', 'bash'])('the script of a job in %s', (shell) => {
  const run = (cwd: string, { stdin: input = '' }: { stdin?: string | undefined }, env = {}) =>
    spawnSync(shell, ['-s'], { cwd, input, env: { PATH: process.env['PATH'], ...env }, encoding: 'utf8' });
  const FILES = ['-n.o', 'a.c', 'out/.hidden', "out/it's $a *.o", 'out/sub/b.o'];

  it.each([
    [['out/*'], [], FILES.slice(2)],
    [['**/*.o'], [], [FILES[0], FILES[3], FILES[4]]],
    [['out/sub/b.o', './out/', 'out/**'], ['out/**/*.o'], [FILES[2]]],
    [['$CI_PROJECT_DIR/[^b].{c,h}'], [], ['a.c']],
    [['.'], ['out/**'], FILES.slice(0, 2)],
    [['${UNSET:-out}/../{a.{c,h},out/sub}'], ['out/sub'], ['a.c', FILES[4]]],
    [['../project/out'], ['out/*den', '**/sub/**'], [FILES[3]]],
    [['a.c', '../*', '/etc/passwd', '$UNSET', '$UNSET/', '$(touch x)*', '${A:-$(touch x)}x'], [], ['a.c']],
  ])('keeps %j without %j', async (paths, exclude, kept) => {
    const { path } = await projectFolder(Object.fromEntries(FILES.map((file) => [`build/${file}`, ''])));
    expect(run(path, await specOf({ artifacts: { paths, ...(exclude.length > 0 && { exclude }) } })).status).toBe(0);
    const entries = await Array.fromAsync(scanFolder(join(path, 'artifacts')));
    expect(entries.filter(({ kind }) => kind === 'file').map((entry) => entry.path)).toEqual(kept);
  });

  it('leaves out pipes, which the cluster cannot store', async () => {
    const { path } = await projectFolder({ 'build/tmp/log': '' });
    const kept = { paths: ['tmp'] };
    expect(run(path, await specOf({ script: 'mkfifo tmp/pipe', artifacts: kept, cache: kept })).status).toBe(0);
    expect(['artifacts', 'caches/0'].map((to) => readdirSync(join(path, to, 'tmp')))).toEqual([['log'], ['log']]);
  });

  it('stores no cache without files, and excludes nothing through a link', async () => {
    const { path } = await projectFolder({ 'build/real/a': '' });
    const job = {
      script: 'ln -s "$PWD/real" link',
      artifacts: { paths: ['link'], exclude: ['link/*'] },
      cache: { paths: ['none'] },
    };
    expect(run(path, await specOf(job)).status).toBe(0);
    expect(['builds/project/real', 'caches'].map((folder) => readdirSync(join(path, folder)))).toEqual([['a'], []]);
  });

  it('puts artifacts over caches over sources, and never through a link', async () => {
    const { path } = await projectFolder({
      'build/d/a': 's',
      'build/d/b': 's',
      'caches/0/d/b': 'c',
      'caches/0/d/c': 'c',
      'dependencies/0/artifacts/d/c': 'a',
      'dependencies/0/artifacts/link/x': 'a',
      'builds/outside/x': 'o',
    });
    symlinkSync('../outside', join(path, 'build/link'));
    const { stdout } = run(path, await specOf({ script: 'cat d/* link/x', cache: { paths: ['d'] } }));
    expect(stdout).toMatch(/\nscaa$/);
    expect(stdout).toContain('WARNING: ./link: a restored folder replaces this link');
    expect(readFileSync(join(path, 'builds/outside/x'), 'utf8')).toBe('o');
  });

  it('does not start its commands if it was cancelled during its preparation', async () => {
    const { path } = await projectFolder({});
    const { status, stdout } = run(
      path,
      await specOf({ hooks: { pre_get_sources_script: ['kill $$'] }, script: 'echo deployed' }),
    );
    expect(status).toBe(1);
    expect(stdout.includes('deployed')).toBe(false);
  });

  it('gets private values unchanged from several secrets', async () => {
    const values = ['\n `a` "$b" \\ \'\n\n', 'x'.repeat(9000), 'y'.repeat(9000)];
    const { variables, secrets } = concealPrivate(values.map((value, at) => ({ key: `V${at}`, value, private: true })));
    const { path } = await projectFolder({ 'build/a': '' });
    run(path, await specOf({ script: 'printf %s "$V0|$V1|$V2" > seen' }, variables), Object.fromEntries(secrets));
    expect(secrets.size).toBe(2);
    expect(readFileSync(join(path, 'builds/project/seen'), 'utf8')).toEqual(values.join('|'));
  });
});
