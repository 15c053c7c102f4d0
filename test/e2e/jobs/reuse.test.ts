import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { flattenJobs, type PipelineReport } from '../../../layers/gitlab/pipelines/results/pipeline-report.ts';
import { ROLES } from '../../../src/access/grants.ts';
import type { JobSpec } from '../../../src/api/fields/job-spec.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { needs } from '../../support/needs/needs.ts';
import { useSharedCluster } from '../../support/nodes/use-cluster.ts';
import { fencedBlocks } from '../../support/shell-blocks.ts';
import { expectShownOutput } from '../../support/shown-output.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';

const GUIDE = 'docs/guides/reuse.md';
const CHANCE = 'cat /proc/sys/kernel/random/uuid';

const cluster = useSharedCluster({ size: 3 });
let teams = 0;

/** A new project with the token of its team, whose jobs are isolated. */
async function team() {
  const project = `reuse-${(teams += 1)}`;
  const admin = await cluster().client(...cluster().nodes);
  const grants = [{ projects: [project], scopes: [...ROLES.maintainer] }];
  const { token } = await admin.tokens.create({ name: project, grants });
  const urls = await cluster().urls();
  const client = new QuorateClient({ urls, token });
  const quorate = (...args: readonly string[]) =>
    startHere(args, { QUORATE_URL: urls.join(), QUORATE_TOKEN: token }).ended;
  const specOf = (script: string, some: Partial<JobSpec> = {}): JobSpec => ({
    command: ['sh', '-euc', script],
    resources: { cpu: 0.1 },
    reuse: {},
    ...some,
  });
  const run = (script: string, some?: Partial<JobSpec>) => client.jobs.run(specOf(script, some));
  const pipeline = async (path: string, ...flags: readonly string[]) => {
    const { code, stdout, stderr } = await quorate('pipeline', 'run', '-C', path, '--cpu', '0.1', '--json', ...flags);
    expect(code, stdout + stderr).toBe(0);
    const jobs = flattenJobs(JSON.parse(stdout).pipeline as PipelineReport).filter(({ child }) => !child);
    return { jobs, ran: jobs.filter(({ reuse }) => reuse?.state !== 'hit').map(({ name }) => name) };
  };
  return { project, client, quorate, specOf, run, pipeline };
}

describe('reuse', needs('sandboxes'), () => {
  beforeAll(() => cluster().untilOffered('sandbox'));

  it('works for a job as the guide shows', async () => {
    const { quorate, client } = await team();
    const { path, write } = await projectFolder({ 'src/a.txt': 'one two three', README: 'old' });
    const run = (...flags: readonly string[]) =>
      quorate('run', '--reuse', '--input', path, '--only', 'src', ...flags, '--', 'sh', '-c', 'cat src/*.txt | wc -w');
    expect((await run()).stderr).not.toContain('reused');
    write({ README: 'new' });
    const { stdout, stderr } = await run();
    expectShownOutput(GUIDE, 'A job', stdout + stderr);
    write({ 'src/a.txt': 'one' });
    expect((await run('--env', 'MODE=fast')).stdout).toBe('1\n');
    const [last] = (await client.jobs.list({ limit: 1 })).items;
    expectShownOutput(GUIDE, 'Why did a job run?', (await quorate('explain', last!.id)).stdout);
  });

  it('works for a pipeline as the guide shows', async () => {
    const { quorate } = await team();
    const config = fencedBlocks(GUIDE).find(({ info }) => info === 'yaml')!.text;
    const { path, write } = await projectFolder({ '.gitlab-ci.yml': config, 'src/a.txt': 'a b', expected: '2\n' });
    expect((await quorate('pipeline', 'run', '-C', path)).code).toBe(0);
    write({ 'src/a.txt': 'c d' });
    const { stdout } = await quorate('pipeline', 'run', '-C', path);
    expectShownOutput(GUIDE, 'A pipeline', stdout);
    expectShownOutput('README.md', 'Run a pipeline, and only what has changed', stdout);
  });

  it('runs equal jobs once, and again if they ask for a fresh result or after a discard', async () => {
    const { run, client, project } = await team();
    const outputs = async (...all: readonly Partial<JobSpec>[]) =>
      (await Promise.all(all.map((some) => run(CHANCE, some)))).map(({ stdout }) => stdout);
    const equal = await outputs({}, {}, { name: 'other' });
    expect(new Set(equal).size).toBe(1);
    const fresh = await outputs({ reuse: { fresh: true } });
    expect(fresh).not.toContain(equal[0]);
    expect(await outputs({})).toEqual(fresh);
    expect([(await (await team()).run(CHANCE)).stdout]).not.toEqual(fresh);
    await client.projects.discardBuildCache(project);
    expect(await outputs({})).not.toEqual(fresh);
  });

  it('keeps no result of a job in which a user has run a command', async () => {
    const { client, specOf, quorate } = await team();
    const spec = specOf('until [ -e done ]; do sleep 0.05; done');
    const { id } = await client.jobs.submit(spec);
    await waitUntil('the start', async () => (await client.jobs.get(id)).state === 'running' || null);
    await quorate('exec', id, '--', 'touch', 'done');
    expect((await client.jobs.wait(id)).state).toBe('succeeded');
    const next = await client.jobs.submit(spec);
    const outcome = await waitUntil('the look-up', async () => (await client.jobs.get(next.id)).reuse ?? null);
    expect(outcome).toMatchObject({ state: 'miss', cause: 'tainted', job: id });
    await client.jobs.cancel(next.id);
  });

  it('keeps no result of a job that has started a child by itself', async () => {
    const { run } = await team();
    const parent = () => run(`quorate run --cpu 0.1 -- true; ${CHANCE}`, { commandLine: true });
    expect((await parent()).stdout).not.toBe((await parent()).stdout);
  });

  it("does not compare a job's child with another job of the same name", async () => {
    const { run } = await team();
    await run('true', { name: 'release', env: { HIDDEN_NAME: '1' } });
    const script =
      'id=$(quorate submit --reuse --name release --cpu 0.1 -- true); quorate wait $id; quorate status $id --json';
    const { stdout } = await run(script, { reuse: undefined, commandLine: true });
    expect(stdout).toContain('"new"');
    expect(stdout).not.toContain('HIDDEN_NAME');
  });

  it('gives the token of a job no other secret and no other job', async () => {
    const { client, run } = await team();
    for (const name of ['OWN', 'OTHER']) await client.secrets.set({ name }, `the value of ${name}`);
    const other = await run('echo private', { reuse: undefined });
    const script = `quorate run --secret OWN -- echo child
      quorate run --secret OTHER -- echo secret || echo refused
      quorate logs ${other.job.id} || echo refused
      quorate run --outputs-of ${other.job.id} -- echo files || echo refused`;
    const { stdout, stderr } = await run(script, { access: 'project', commandLine: true, secrets: ['OWN'] });
    expect(stdout, stderr).toBe('child\nrefused\nrefused\nrefused\n');
  });

  it('passes on artifacts and variables, and reaches parallel jobs, child pipelines and test runs', async () => {
    const { pipeline, client } = await team();
    const listing = (inputs: string, job: object) => ({
      ...job,
      variables: { QUORATE_INPUTS: inputs, CI_PIPELINE_MODE: 'strict' },
    });
    const { path, write, commit } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({
        build: listing('src', {
          stage: 'build',
          script: [
            'test "$(ls -A)" = src',
            'sh src/check.sh',
            'cp src/a made',
            'chmod 664 made',
            'touch -d @1000 made',
            'echo MADE=yes > made.env',
          ],
          artifacts: { paths: ['made'], reports: { dotenv: 'made.env' } },
        }),
        part: listing('parts', { parallel: 2, script: 'test $(stat -c %a made) = 664 && cat made parts' }),
        suite: listing('a.sh', { script: "quorate test --list 'echo a.sh' -- sh {test}" }),
        plain: { script: 'echo $MADE $(cat made) $(stat -c "%a at %Y" made)' },
        nested: { trigger: { include: 'child.yml', strategy: 'depend' } },
      }),
      'child.yml': JSON.stringify({ inner: listing('parts', { script: 'cat parts' }) }),
      'src/check.sh': '! env | grep -E "^CI_(COMMIT_SHA|JOB_ID)=" && test "$CI_PIPELINE_MODE" = strict',
      'src/a': 'built',
      'a.sh': 'true',
      parts: '1',
    });
    commit();
    expect((await pipeline(path)).ran).toHaveLength(6);
    write({ README: 'new' });
    commit();
    const { jobs, ran } = await pipeline(path);
    expect(ran).toEqual(['plain']);
    const log = await cluster()
      .node(1)
      .api.logs(jobs.find(({ name }) => name === 'plain')!.id!);
    expect(log).toMatch(/^yes built 664 at \d{10}$/m);
    expect((await client.jobs.get(jobs[0]!.id!)).reuse?.state).toBe('hit');
  });

  it.each(['', '.git', '.gitignore'])(
    'gives a test run the checkout with "%s" and its branch, but no written secret',
    async (more) => {
      const { pipeline, client } = await team();
      const script = [
        'echo _authToken=x >.npmrc',
        'echo >made',
        'cd part',
        "quorate test --list 'echo a.sh' -- sh {test}",
      ];
      const { path, commit } = await projectFolder({
        '.gitlab-ci.yml': JSON.stringify({
          job: { variables: { QUORATE_INPUTS: `part shared .env ${more}` }, script },
        }),
        'part/package.json': '{}',
        'part/a.sh': 'cd .. && test -e shared && test -e .env && test -e made && ! test -e .npmrc',
        shared: '',
        '.env': 'A=1',
        '.gitignore': 'other',
      });
      commit();
      await pipeline(path, '--variable', 'CI_COMMIT_REF_NAME=topic');
      expect((await client.testRuns.list()).items).toMatchObject([{ branch: 'topic' }]);
    },
  );

  it('gives a job the variables that the values of others name, and `.git` among alternatives', async () => {
    const { pipeline } = await team();
    const variables = { QUORATE_INPUTS: '{a,.git}', NAME: 'CI_PIPELINE_ID', GITLAB_USER_REF: '$CI_COMMIT_SHA' };
    const config = JSON.stringify({
      job: {
        variables,
        script: ['printenv $NAME', 'test -d .git', 'test "$GITLAB_USER_REF"', 'test "$QUORATE_INPUTS"'],
      },
    });
    const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, a: '' });
    commit();
    await pipeline(path);
  });

  it('gives a protected ref with local changes no result of a branch', async () => {
    const { run } = await team();
    const ofBranch = await run(CHANCE, { labels: { 'ref.changed': 'true' } });
    expect((await run(CHANCE, { labels: { 'ref.changed': 'true' } })).stdout).toBe(ofBranch.stdout);
    const labels = { 'ref.changed': 'true', 'ref.protected': 'true' };
    const own = await run(CHANCE, { labels });
    expect(own.stdout).not.toBe(ofBranch.stdout);
    expect((await run(CHANCE, { labels })).stdout).toBe(own.stdout);
  });

  it('gives a job of a pipeline no way to its group, and notices the files of the key of its cache', async () => {
    const { pipeline } = await team();
    const script = [
      'group=$(quorate status $QUORATE_JOB_ID --json | sed \'s/.*"group":"\\([^"]*\\)".*/\\1/\')',
      '{ quorate group show $group 2>&1 || true; } | grep forbidden',
    ];
    const cache = { key: { files: ['lock'], prefix: '$CI_JOB_NAME' }, paths: ['packages'] };
    const config = JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'a' }, script, cache } });
    const { path, write } = await projectFolder({ '.gitlab-ci.yml': config, a: '1', lock: '1' });
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual([]);
    write({ lock: '2' });
    expect((await pipeline(path)).ran).toEqual(['job']);
  });

  it('gives all files to a job that lists none, and `.git` to one that keeps untracked files or has a hook', async () => {
    const { pipeline } = await team();
    const config = JSON.stringify({
      all: { variables: { QUORATE_INPUTS: '!env:BUILD' }, script: 'test -e a && test ! -e .git' },
      kept: { variables: { QUORATE_INPUTS: 'a' }, script: 'test -e .git', cache: { untracked: true } },
      hooked: { variables: { QUORATE_INPUTS: 'a' }, script: 'test -e .git', hooks: { pre_get_sources_script: 'true' } },
    });
    const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    commit();
    expect((await pipeline(path)).ran).toEqual(['all', 'kept', 'hooked']);
  });

  it('gives `.git` to a job that asks git for changes, unless its list excludes that', async () => {
    const { pipeline } = await team();
    const config = JSON.stringify({
      generated: { variables: { QUORATE_INPUTS: 'a' }, script: 'test -n "$(git --no-pager -c a.b=c ls-files)"' },
      elsewhere: { variables: { QUORATE_INPUTS: 'a !.git' }, script: 'test ! -e .git || git status' },
      installs: { variables: { QUORATE_INPUTS: 'a' }, script: 'git --version && test ! -e .git' },
    });
    const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    commit();
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual(['generated']);
  });

  it('gives a job the variables and the repository that its script files use', async () => {
    const { pipeline } = await team();
    const listing = (script: string) => ({ variables: { QUORATE_INPUTS: 'ci' }, script });
    const { path, commit } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ branch: listing('sh ci/branch.sh'), git: listing('cd ci && sh git.sh') }),
      'ci/branch.sh': '. "$(dirname "$0")/lib.sh"',
      'ci/lib.sh': 'test "$CI_COMMIT_BRANCH" = main',
      'ci/git.sh': 'test -n "$(git ls-files)"',
    });
    commit();
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual(['git']);
  });

  it('runs the jobs of a child whenever its trigger job is played', async () => {
    const { pipeline } = await team();
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ release: { trigger: { include: 'child.yml' }, when: 'manual' } }),
      'child.yml': JSON.stringify({ publish: { variables: { QUORATE_INPUTS: 'a' }, script: 'cat a' } }),
      a: '1',
    });
    const first = await pipeline(path, '--play', 'release');
    expect(first.ran).toContainEqual(expect.stringContaining('publish'));
    expect((await pipeline(path, '--play', 'release')).ran).toEqual(first.ran);
  });

  it('gives all files to a job with a mistyped pattern, and says so', async () => {
    const { pipeline, quorate } = await team();
    const config = JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'src tsets' }, script: 'test -e tests/a' } });
    const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, 'src/a': '1', 'tests/a': '1' });
    commit();
    await pipeline(path);
    const { jobs, ran } = await pipeline(path);
    expect(ran).toEqual(['job']);
    const { stdout } = await quorate('logs', jobs[0]!.id!);
    expect(stdout).toContain('the job ignores QUORATE_INPUTS, because no file is selected by tsets');
  });

  it('keeps the order of the times of artifacts and of the checkout', async () => {
    const { pipeline } = await team();
    const producer = (stage: string, name: string) => ({
      stage,
      script: `cat a > ${name}`,
      artifacts: { paths: [name] },
    });
    const consumer = {
      stage: 'deploy',
      needs: ['late', 'early'],
      script: 'test "$(ls -t early late b | xargs)" = "b late early"',
    };
    const config = JSON.stringify({
      listing: { ...consumer, variables: { QUORATE_INPUTS: 'b' } },
      plain: consumer,
      // Artifacts keep their times in whole seconds.
      late: { ...producer('test', 'late'), before_script: 'sleep 1' },
      early: { ...producer('build', 'early'), variables: { QUORATE_INPUTS: 'a' } },
    });
    const { path, write } = await projectFolder({ '.gitlab-ci.yml': config, a: '1', b: '1' });
    await pipeline(path);
    write({ b: '2' });
    expect((await pipeline(path)).ran).toEqual(['late', 'listing', 'plain']);
  });

  it('dates the artifacts of stages whole seconds apart, and after the cache of the last pipeline', async () => {
    const { pipeline } = await team();
    const producer = (stage: string) => ({
      stage,
      variables: { QUORATE_INPUTS: 'b' },
      script: `cat b > ${stage}`,
      artifacts: { paths: [stage] },
    });
    const isNewer = (one: string, other: string) => `test "$(date -r ${one} +%s)" -gt "$(date -r ${other} +%s)"`;
    const stages = ['one', 'two', 'three', 'four', 'five', 'six'];
    const use = {
      stage: 'use',
      variables: { QUORATE_INPUTS: 'a' },
      cache: { key: '$CI_JOB_NAME', paths: ['made'] },
      script: [
        isNewer('a', 'six'),
        isNewer('two', 'one'),
        isNewer('six', 'five'),
        `test ! -e made || ${isNewer('one', 'made')}`,
        'date > made',
      ],
    };
    const plain = { stage: 'use', script: [isNewer('a', 'six'), isNewer('six', 'five'), isNewer('two', 'one')] };
    const producers = Object.fromEntries(stages.map((stage) => [stage, producer(stage)]));
    const config = JSON.stringify({ stages: [...stages, 'use'], ...producers, use, plain });
    const { path, write } = await projectFolder({ '.gitlab-ci.yml': config, a: '1', b: '1' });
    await pipeline(path, '--job', 'use');
    write({ a: '2' });
    expect((await pipeline(path)).ran).toEqual(['use', 'plain']);
  });

  it('dates a hit after the cache of the job before it, and a job that is played late after the others', async () => {
    const { pipeline, quorate } = await team();
    const make = (name: string) => ({ script: `echo > ${name}`, artifacts: { paths: [name] } });
    const cache = (policy: string) => ({ key: 'build', paths: ['cached'], policy });
    const listing = { variables: { QUORATE_INPUTS: 'a' } };
    const config = JSON.stringify({
      stages: ['warm', 'generate', 'check'],
      warm: { stage: 'warm', script: 'date +%N > cached', cache: cache('push') },
      played: { stage: 'warm', when: 'manual', ...make('played') },
      generate: { stage: 'generate', ...listing, script: 'sleep 1; echo > made', artifacts: { paths: ['made'] } },
      plain: { stage: 'check', script: 'test made -nt cached', cache: cache('pull') },
      listing: {
        stage: 'check',
        ...listing,
        script: 'test ! -e played || { test played -nt made && echo in "order"; }',
      },
    });
    const { path } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    await pipeline(path);
    expect((await pipeline(path)).ran).not.toContain('generate');
    await quorate('pipeline', 'play', 'played', '-C', path);
    expect((await quorate('pipeline', 'retry', 'listing', '-C', path)).stdout).toContain('| in order');
  });

  it('dates a folder of artifacts that the checkout has too, and ignores a list with private settings', async () => {
    const { pipeline, client, project } = await team();
    await client.pipelines.changeSettings({
      project,
      setVariables: [{ key: 'TOOLS', value: 'version-1', private: true }],
    });
    const variables = { QUORATE_INPUTS: 'site' };
    const config = JSON.stringify({
      stages: ['build', 'generate', 'check'],
      build: { stage: 'build', variables, script: 'echo > site/index', artifacts: { paths: ['site'] } },
      generate: { stage: 'generate', variables, script: 'echo > made', artifacts: { paths: ['made'] } },
      check: { stage: 'check', variables, script: 'test made -nt site' },
      named: { stage: 'build', variables: { ...variables, QUORATE_REUSE_SYSTEM: '$TOOLS' }, script: 'true' },
    });
    const { path } = await projectFolder({ '.gitlab-ci.yml': config, 'site/.gitkeep': '' });
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual(['named']);
  });

  it("does not let a parent's laxer settings replace those of its child", async () => {
    const { pipeline } = await team();
    const job = (settings: object) => ({ variables: { QUORATE_INPUTS: 'a', ...settings }, script: 'true' });
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({
        variables: { QUORATE_REUSE_FRESH: 'false', QUORATE_REUSE_MAX_AGE: '30d' },
        kid: { trigger: { include: 'child.yml', strategy: 'depend' } },
      }),
      'child.yml': JSON.stringify({
        usual: job({}),
        fresh: job({ QUORATE_REUSE_FRESH: 'true' }),
        young: job({ QUORATE_REUSE_MAX_AGE: '1s' }),
      }),
      a: '1',
    });
    await pipeline(path);
    // The earlier results must be older than a second.
    await sleep(1100);
    expect((await pipeline(path)).ran).toEqual(['kid > fresh', 'kid > young']);
  });

  it("notices a new name of a child's system although its parent names one", async () => {
    const { pipeline } = await team();
    const child = (name: string) =>
      JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'a', QUORATE_REUSE_SYSTEM: name }, script: 'true' } });
    const kid = { trigger: { include: 'child.yml', strategy: 'depend' } };
    const config = JSON.stringify({ variables: { QUORATE_REUSE_SYSTEM: 'base' }, kid });
    const { path, write } = await projectFolder({ '.gitlab-ci.yml': config, 'child.yml': child('gcc-13'), a: '1' });
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual([]);
    write({ 'child.yml': child('gcc-14') });
    expect((await pipeline(path)).ran).toEqual(['kid > job']);
    expect((await pipeline(path, '--variable', 'QUORATE_REUSE_SYSTEM=other')).ran).toEqual(['kid > job']);
  });

  it('runs the jobs below a trigger job with an environment', async () => {
    const { pipeline } = await team();
    const child = JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'a' }, script: 'true' } });
    const kid = { environment: 'live', trigger: { include: 'child.yml', strategy: 'depend' } };
    const { path } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ kid }), 'child.yml': child, a: '1' });
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual(['kid > job']);
  });

  it('lets a job follow its own test run, but no other', needs('curl'), async () => {
    const { pipeline, client, project } = await team();
    const tests = "quorate test --no-history --list 'echo one' -- sh -c 'sleep 5' {test}";
    const { path, write } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ own: { variables: { QUORATE_INPUTS: 'a' }, script: tests } }),
      a: '1',
    });
    await pipeline(path);
    const { items } = await client.testRuns.list({ project });
    expect(items).toMatchObject([{ state: 'passed' }]);
    const script = `curl -H "authorization: Bearer $QUORATE_TOKEN" $QUORATE_URL/v1/test-runs/${items[0]!.id} | grep 'the test runs of other jobs'`;
    write({ '.gitlab-ci.yml': JSON.stringify({ other: { variables: { QUORATE_INPUTS: 'a' }, script } }) });
    await pipeline(path);
  });

  it('runs the jobs that share a cache', async () => {
    const { pipeline } = await team();
    const job = (stage: string, key: string, policy: string) => ({
      stage,
      variables: { QUORATE_INPUTS: 'a' },
      script: 'mkdir -p packages && echo $CI_JOB_NAME > packages/by',
      cache: { key, policy, paths: ['packages'] },
    });
    const config = JSON.stringify({
      install: job('build', '$CI_COMMIT_REF_SLUG', 'pull-push'),
      alone: job('build', '$CI_JOB_NAME', 'pull-push'),
      check: job('test', '$CI_COMMIT_REF_SLUG', 'pull'),
      again: job('test', '$CI_JOB_NAME', 'pull-push'),
      mistyped: job('test', '$CI_JOB_NAME_$CI_COMMIT_REF_SLUG', 'pull-push'),
      fallback: {
        ...job('test', '$CI_JOB_NAME', 'pull'),
        variables: { QUORATE_INPUTS: 'a', CACHE_FALLBACK_KEY: 'main' },
      },
    });
    const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    commit();
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual(['install', 'check', 'mistyped', 'fallback']);
  });

  it('gives a job of a child the private variable that its trigger job names', async () => {
    const { pipeline, client, project } = await team();
    await client.secrets.set({ project, name: 'TOKEN' }, 'a-private-value');
    const kid = { variables: { TOKEN: '$TOKEN' }, trigger: { include: 'child.yml', strategy: 'depend' } };
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ kid }),
      'child.yml': JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'check.sh' }, script: 'sh check.sh' } }),
      'check.sh': 'test "$TOKEN" = a-private-value',
    });
    await pipeline(path, '--secret', 'TOKEN');
  });

  it('gives the cache of a job with a list to none with other files', async () => {
    const { pipeline } = await team();
    const cache = { key: '$CI_JOB_NAME', paths: ['found'] };
    const script = ['test -e found || ls -d ? >found', 'ls -d ? | cmp - found'];
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ job: { cache, script } }),
      a: '',
      b: '',
    });
    await pipeline(path, '--variable', 'QUORATE_INPUTS=a');
    await pipeline(path);
  });

  it('keeps no result of a job whose after_script has failed', async () => {
    const { pipeline } = await team();
    const job = (command: string) => ({ variables: { QUORATE_INPUTS: 'a' }, script: 'true', after_script: [command] });
    const config = JSON.stringify({ whole: job('true'), partial: job('false') });
    const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    commit();
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual(['partial']);
  });

  it('masks a secret that arrives in an artifact, and withholds it from other jobs', async () => {
    const { pipeline, client } = await team();
    await client.secrets.set({ name: 'TOKEN' }, 'the-private-value');
    const variables = { QUORATE_INPUTS: 'a' };
    const config = JSON.stringify({
      write: { stage: 'build', script: 'echo "is $TOKEN" > settings', artifacts: { paths: ['settings'] } },
      read: { variables, script: 'cat settings' },
      apart: { variables, needs: [], script: 'sh a' },
    });
    const { path } = await projectFolder({ '.gitlab-ci.yml': config, a: 'test -z "$TOKEN"' });
    const { jobs } = await pipeline(path, '--secret', 'TOKEN');
    expect(
      await cluster()
        .node(0)
        .api.logs(jobs.find(({ name }) => name === 'read')!.id!),
    ).toContain('is ***');
  });

  it('masks a secret that a trigger job passes on from a dotenv variable', async () => {
    const { pipeline, client } = await team();
    await client.secrets.set({ name: 'TOKEN' }, 'the-private-value');
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({
        write: { stage: 'build', script: 'echo "URL=is $TOKEN" > v', artifacts: { reports: { dotenv: 'v' } } },
        nested: { variables: { URL: '$URL' }, trigger: { include: 'child.yml', strategy: 'depend' } },
      }),
      'child.yml': JSON.stringify({ read: { variables: { QUORATE_INPUTS: 'child.yml' }, script: 'echo $URL' } }),
    });
    const { jobs } = await pipeline(path, '--secret', 'TOKEN');
    const log = await cluster().node(0).api.logs(jobs.at(-1)!.id!);
    expect(log).toContain('is ***');
  });

  it('masks a secret in a generated child pipeline', async () => {
    const { pipeline, client } = await team();
    await client.secrets.set({ name: 'TOKEN' }, 'the-private-value');
    const include = [{ artifact: 'made.yml', job: 'write' }];
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({
        write: { script: 'sed "s/VALUE/$TOKEN/" child.yml > made.yml', artifacts: { paths: ['made.yml'] } },
        nested: { needs: [{ job: 'write', artifacts: false }], trigger: { include, strategy: 'depend' } },
      }),
      'child.yml': JSON.stringify({ read: { variables: { QUORATE_INPUTS: 'child.yml' }, script: 'echo is VALUE' } }),
    });
    const { jobs } = await pipeline(path, '--secret', 'TOKEN');
    expect(await cluster().node(0).api.logs(jobs.at(-1)!.id!)).toContain('is ***');
  });

  it('dates artifacts in the order of `needs`', async () => {
    const { pipeline } = await team();
    const making = (name: string) => ({ script: `touch ${name}`, artifacts: { paths: [name] } });
    const config = JSON.stringify({
      second: { ...making('new'), needs: ['first'] },
      first: making('old'),
      check: { variables: { QUORATE_INPUTS: 'a' }, needs: ['first', 'second'], script: 'find new -newer old | grep .' },
    });
    await pipeline((await projectFolder({ '.gitlab-ci.yml': config, a: '' })).path);
  });

  it("dates the artifacts of a child's job after those that it needs from its parent", async () => {
    const { quorate } = await team();
    const build = { needs: ['second'], script: 'echo good >out', artifacts: { paths: ['out'] } };
    const chain = { first: { needs: [], script: 'true' }, second: { needs: ['first'], script: 'true' }, build };
    const trigger = { include: 'child.yml', strategy: 'depend' };
    const kid = { needs: [], variables: { PARENT: '$CI_PIPELINE_ID' }, trigger };
    const ofParent = { pipeline: '$PARENT', job: 'build' };
    const child = {
      gate: { when: 'manual', allow_failure: false, script: 'true' },
      edit: { needs: ['gate', ofParent], script: 'echo bad >src', artifacts: { paths: ['src'] } },
      check: { needs: ['edit', ofParent], variables: { QUORATE_INPUTS: 'a' }, script: 'test src -nt out' },
    };
    const files = { '.gitlab-ci.yml': JSON.stringify({ ...chain, kid }), 'child.yml': JSON.stringify(child), a: '1' };
    const { path } = await projectFolder(files);
    const { stdout } = await quorate('pipeline', 'run', '-C', path, '--cpu', '0.1', '--json');
    const played = await quorate('pipeline', 'play', 'kid > gate', JSON.parse(stdout).pipeline.id, '-C', path);
    expect(played.code, played.stdout).toBe(0);
  });

  it('dates the sources that a preparation rewrites after the others, and before all new files', async () => {
    const { pipeline } = await team();
    const isNewer = (a: string, b: string) => `[ -n "$(find ${a} -newer ${b})" ]`;
    const prepare = 'git checkout -q .; echo >source; touch first; touch -t 203701010000 second ~/added; exit 0';
    const script = [
      'touch -t 200101010000 source kept*',
      `quorate test --prepare '${prepare}' --list 'ls t' -- sh t/{test}`,
    ];
    const { path, commit } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ job: { variables: { QUORATE_INPUTS: '** .git' }, script } }),
      't/rewritten': isNewer('source', 'built'),
      't/kept': isNewer('built', 'kept*'),
      't/added': `${isNewer('~/added', 'source')} && ! ${isNewer('second', '~/added')}`,
      source: '',
      'kept\nhere': '',
      built: '',
    });
    commit();
    await pipeline(path);
  });

  it('lets a test run with a list of inputs have fewer tests than another in a suite of its own', async () => {
    const { pipeline } = await team();
    const script = "quorate test --max-skipped 0 --list 'ls */*.sh' -- sh {test}";
    const config = JSON.stringify({
      whole: { stage: 'build', script },
      part: { variables: { QUORATE_INPUTS: 'a' }, script: script.replace('--list', '--suite part --list') },
    });
    const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, 'a/one.sh': '', 'b/two.sh': '' });
    commit();
    expect((await pipeline(path)).ran).toEqual(['whole', 'part']);
  });

  describe('with --max-skipped', () => {
    const configOf = (list: string | null, flags = '') =>
      JSON.stringify({
        tests: {
          variables: list === null ? {} : { QUORATE_INPUTS: list },
          script: `quorate test --suite all --max-skipped 0 ${flags} --list 'ls */*.sh' -- sh {test}`,
        },
      });

    async function afterFirstRun(list: string | null, flags?: string) {
      const { pipeline, quorate } = await team();
      const tests = { 'a/one.sh': '', 'b/two.sh': '', 'c/three.sh': '' };
      const folder = await projectFolder({ '.gitlab-ci.yml': configOf(list, flags), ...tests });
      folder.commit();
      await pipeline(folder.path);
      const expectOneGone = async () => {
        folder.commit();
        const { code, stdout } = await quorate('pipeline', 'run', '-C', folder.path, '--cpu', '0.1');
        expect(stdout).toContain('1 gone without replacement');
        expect(code).toBe(1);
      };
      return { ...folder, run: () => pipeline(folder.path), expectOneGone };
    }

    it('fails if a listed folder is deleted, although the job then finds other tests', async () => {
      const { git, expectOneGone } = await afterFirstRun('a b');
      git('rm', '-r', 'b');
      await expectOneGone();
    });

    it.for([{ first: null }, { first: 'a b c' }])(
      'fails if a list that replaces $first leaves out a test',
      async ({ first }) => {
        const { write, expectOneGone } = await afterFirstRun(first);
        write({ '.gitlab-ci.yml': configOf('a b') });
        await expectOneGone();
      },
    );

    it('fails if a listed folder is deleted, although the new list has other tests', async () => {
      const { git, write, expectOneGone } = await afterFirstRun('a b');
      git('rm', '-r', 'b');
      write({ '.gitlab-ci.yml': configOf('a c') });
      await expectOneGone();
    });

    it('fails after a run with a shorter list and no limit', async () => {
      const { git, write, commit, run, expectOneGone } = await afterFirstRun('a b');
      write({ '.gitlab-ci.yml': configOf('a').replace('--max-skipped 0', '') });
      commit();
      await run();
      git('rm', '-r', 'b');
      write({ '.gitlab-ci.yml': configOf('a b') });
      await expectOneGone();
    });

    it('fails although the script has removed the id of its job', async () => {
      const { git, write, expectOneGone } = await afterFirstRun('*/*.sh');
      write({ '.gitlab-ci.yml': configOf('*/*.sh').replace('quorate test', 'env -u QUORATE_JOB_ID quorate test') });
      git('rm', '-r', 'b');
      await expectOneGone();
    });

    it('runs on a new branch, so that the next run there has a baseline', async () => {
      const { git, run, expectOneGone } = await afterFirstRun('*/*.sh');
      git('switch', '--create', 'topic');
      expect((await run()).ran).toEqual(['tests']);
      git('rm', '-r', 'b');
      await expectOneGone();
    });

    it('requires the names of the history, which a list could change', async () => {
      const { quorate } = await team();
      const config = configOf('a').replace('--suite all', '');
      const { path } = await projectFolder({ '.gitlab-ci.yml': config, 'a/one.sh': '' });
      const inPipeline = await quorate('pipeline', 'run', '-C', path, '--cpu', '0.1');
      expect(inPipeline.stdout).toMatch(/--max-skipped requires --suite(?! and)/);
      expect(inPipeline.code).toBe(1);
      const job = ['run', '--access', 'project', '--command-line', '--input', path, '--reuse', '--only', '**/*.sh'];
      const alone = await quorate(
        ...job,
        '--',
        'quorate',
        'test',
        '--max-skipped',
        '0',
        '--list',
        'ls',
        '--',
        'sh',
        '{test}',
      );
      expect(alone.stderr).toContain('--max-skipped requires --suite and --branch');
      expect(alone.code).not.toBe(0);
    });

    it('has no key if the credentials of its image are another token', async () => {
      const { project, client, specOf } = await team();
      const admin = await cluster().client(...cluster().nodes);
      const grants = [{ projects: [project], scopes: [...ROLES.submitter] }];
      const { token } = await admin.tokens.create({ name: `${project}-other`, grants });
      await client.secrets.set({ project, name: 'LOGIN' }, `token:${token}`);
      const image = { name: `registry.invalid/app@sha256:${'0'.repeat(64)}`, credentials: 'LOGIN' };
      // No machine matches, so none asks for the image.
      const { id } = await client.jobs.submit(specOf('true', { image, constraints: ['absent == yes'] }));
      const reuse = await waitUntil('the look-up', async () => (await client.jobs.get(id)).reuse ?? null);
      await client.jobs.cancel(id);
      expect(reuse).toMatchObject({ cause: 'noKey', detail: expect.stringContaining('besides its own') });
    });

    it('runs again if its run uses another token', async () => {
      const { quorate, project, client } = await team();
      const admin = await cluster().client(...cluster().nodes);
      const grants = [{ projects: [project], scopes: [...ROLES.submitter] }];
      const { token } = await admin.tokens.create({ name: `${project}-other`, grants });
      await client.secrets.set({ project, name: 'OTHER' }, token);
      const config = configOf('a').replace('quorate test', 'QUORATE_TOKEN=$OTHER quorate test');
      const { path, commit } = await projectFolder({ '.gitlab-ci.yml': config, 'a/one.sh': '' });
      commit();
      const run = () => quorate('pipeline', 'run', '-C', path, '--cpu', '0.1', '--secret', 'OTHER');
      expect((await run()).code).toBe(0);
      expect((await run()).code).toBe(0);
      const { items } = await client.jobs.list({ project, name: 'tests' });
      const miss = { cause: 'noKey', detail: expect.stringContaining('a token of this cluster besides its own') };
      expect(items.map(({ reuse }) => reuse)).toMatchObject([miss, miss]);
    });

    it('reuses a job whose run has no history', async () => {
      const { run } = await afterFirstRun('a b', '--no-history');
      expect((await run()).ran).toEqual([]);
    });
  });

  it('gives the retry of a test run only the passed tests of one with the same variables', async () => {
    const { quorate } = await team();
    const tests = "quorate test --reuse --retries 0 --list 'echo a.sh' -- sh {test}";
    const script = [`CI_DATABASE=broken ${tests} || failed=yes`, `CI_DATABASE=other ${tests}`, 'test -z "$failed"'];
    const config = JSON.stringify({ job: { retry: 1, script } });
    const { path } = await projectFolder({ '.gitlab-ci.yml': config, 'a.sh': 'test $CI_DATABASE != broken' });
    const { code, stdout } = await quorate('pipeline', 'run', '-C', path, '--cpu', '0.1');
    expect(stdout.match(/reusing the results of 1 test/g), stdout).toHaveLength(1);
    expect(code).toBe(1);
  });

  it('passes a request for fresh results to a child pipeline, but not the list of its parent', async () => {
    const { pipeline } = await team();
    const nested = { trigger: { include: 'child.yml', strategy: 'depend' } };
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ variables: { QUORATE_INPUTS: 'a' }, nested }),
      'child.yml': JSON.stringify({ inner: { variables: { QUORATE_INPUTS: 'b' }, script: 'cat b' } }),
      a: '1',
      b: '1',
    });
    await pipeline(path);
    for (const variable of ['QUORATE_REUSE_FRESH=true', 'CI_PIPELINE_SOURCE=schedule'])
      expect((await pipeline(path, '--variable', variable)).ran).toEqual(['nested > inner']);
  });

  it('gives a job with a protected cache no result of one with another cache', async () => {
    const { run } = await team();
    const withCache = async (key: string) => (await run(CHANCE, { caches: [{ key, path: 'c' }] })).stdout;
    const first = await withCache('open');
    expect(await withCache('other')).toBe(first);
    expect(await withCache('closed (protected)')).not.toBe(first);
  });

  it('gives the results of the child of an unprotected job to no user', async () => {
    const { run, quorate } = await team();
    const args = ['run', '--reuse', '--isolation', 'sandbox', '--', ...CHANCE.split(' ')];
    const child = () => run(`quorate ${args.join(' ')}`, { reuse: undefined, commandLine: true });
    const { stdout } = await child();
    expect((await child()).stdout).toBe(stdout);
    const own = await quorate(...args);
    expect(own.stdout).not.toBe(stdout);
    expect((await child()).stdout).toBe(own.stdout);
  });

  it('gives no result of a branch to a descendant of a protected job', async () => {
    const { pipeline } = await team();
    const script = `quorate run --cpu 0.1 --command-line -- quorate run --cpu 0.1 --reuse -- ${CHANCE}`;
    const { path, commit, git } = await projectFolder({ '.gitlab-ci.yml': JSON.stringify({ job: { script } }) });
    const log = async () =>
      cluster()
        .node(0)
        .api.logs((await pipeline(path)).jobs[0]!.id!);
    commit();
    git('switch', '--create', 'topic');
    await log();
    expect(await log()).toContain('reused from');
    git('switch', 'main');
    expect(await log()).not.toContain('reused from');
  });

  it('gives no result of a branch to the pipeline that a protected job starts', async () => {
    const { pipeline } = await team();
    const always = { workflow: { rules: [{ when: 'always' }] } };
    const { path, commit, git } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ outer: { script: 'quorate pipeline run --cpu 0.1 --file middle.yml' } }),
      'middle.yml': JSON.stringify({
        ...always,
        middle: { script: 'quorate pipeline resume $(quorate pipeline run --cpu 0.1 --detach --file inner.yml)' },
      }),
      'inner.yml': JSON.stringify({ ...always, inner: { variables: { QUORATE_INPUTS: 'a' }, script: 'true' } }),
      a: '1',
    });
    const log = async () =>
      cluster()
        .node(0)
        .api.logs((await pipeline(path)).jobs[0]!.id!);
    commit();
    git('switch', '--create', 'topic');
    await log();
    expect(await log()).toContain('reused 1 of 1');
    git('switch', 'main');
    expect(await log()).not.toContain('reused 1 of 1');
  });

  it('keeps no result of the retry of a failed job of a pipeline', async () => {
    const { pipeline, quorate } = await team();
    const script = 'test -e kept/tried || { mkdir -p kept; touch kept/tried; false; }';
    const cache = { key: '$CI_JOB_NAME', paths: ['kept'], when: 'always' };
    const config = JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'a' }, script, cache } });
    const { path } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    expect((await quorate('pipeline', 'run', '-C', path, '--cpu', '0.1')).code).toBe(1);
    expect((await quorate('pipeline', 'retry', '-C', path)).code).toBe(0);
    expect((await pipeline(path)).ran).toEqual(['job']);
    expect((await pipeline(path)).ran).toEqual([]);
  });

  it.each([false, true])('lets a job repeat a batch under its key (local changes: %s)', async (isChanged) => {
    const { pipeline } = await team();
    const line = JSON.stringify({ command: ['true'], access: 'project', resources: { cpu: 0 } });
    const script = Array(2).fill(`echo '${line}' | quorate batch --idempotency-key k -`);
    const { path, commit, write } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({ job: { script } }),
      a: '1',
    });
    commit();
    if (isChanged) write({ a: '2' });
    await pipeline(path);
  });

  it('marks the pipeline that a job with local changes starts', async () => {
    const { pipeline, client, project } = await team();
    const { path, commit, write } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({
        outer: { script: 'git commit -qam all; quorate pipeline run --cpu 0.1 --file inner.yml' },
      }),
      'inner.yml': JSON.stringify({ inner: { script: 'true' } }),
      a: '1',
    });
    commit();
    write({ a: '2' });
    await pipeline(
      path,
      ...['AUTHOR', 'COMMITTER'].flatMap((role) => [
        `--variable=GIT_${role}_NAME=a`,
        `--variable=GIT_${role}_EMAIL=a@b`,
      ]),
    );
    const { items } = await client.jobs.list({ project });
    expect(items.map(({ spec }) => spec.labels?.['ref.changed'])).toEqual(['true', 'true']);
  });

  it('runs a job whose list an unset variable has emptied, and one whose hook has only the system of its parent', async () => {
    const { pipeline } = await team();
    const hooks = { pre_get_sources_script: ['true'] };
    const { path } = await projectFolder({
      '.gitlab-ci.yml': JSON.stringify({
        variables: { QUORATE_REUSE_SYSTEM: 'base' },
        emptied: { variables: { QUORATE_INPUTS: '!$UNSET/**' }, script: 'cat a' },
        nested: { variables: { LIST: '!./$FOLDER', FOLDER: '$UNSET/', QUORATE_INPUTS: '$LIST' }, script: 'cat a' },
        percent: { variables: { EMPTY: '', QUORATE_INPUTS: '!a%EMPTY%' }, script: 'cat a' },
        total: { variables: { QUORATE_INPUTS: '!.//**' }, script: 'cat a' },
        braces: { variables: { QUORATE_INPUTS: '!{docs,}' }, script: 'cat a' },
        optional: { variables: { SKIPPED: 'b', QUORATE_INPUTS: 'a $UNSET !$SKIPPED' }, script: 'cat a' },
        kid: { trigger: { include: 'child.yml', strategy: 'depend' } },
      }),
      'child.yml': JSON.stringify({ hooked: { variables: { QUORATE_INPUTS: 'a' }, hooks, script: 'true' } }),
      a: '1',
    });
    await pipeline(path);
    expect((await pipeline(path)).ran).toEqual(['emptied', 'nested', 'percent', 'total', 'braces', 'kid > hooked']);
  });

  it('replaces the result of a job whose script names the settings for newer results', async () => {
    const { pipeline } = await team();
    const script = 'echo set QUORATE_REUSE_FRESH or QUORATE_REUSE_MAX_AGE';
    const config = JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'a' }, script } });
    const { path } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    await pipeline(path);
    const fresh = await pipeline(
      path,
      '--variable',
      'QUORATE_REUSE_FRESH=true',
      '--variable',
      'QUORATE_REUSE_MAX_AGE=1d',
    );
    expect((await pipeline(path)).jobs[0]!.reuse).toMatchObject({ state: 'hit', job: fresh.jobs[0]!.id });
  });

  it('does not bring back a result of the other section when a later run is deleted', async () => {
    const { client, pipeline } = await team();
    const config = JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'a' }, script: 'cat a' } });
    const { path, commit, git } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    commit();
    await pipeline(path);
    git('switch', '--create', 'topic');
    const { jobs } = await pipeline(path, '--variable', 'QUORATE_REUSE_FRESH=true');
    await client.jobs.delete(jobs[0]!.id!);
    expect((await pipeline(path)).ran).toEqual(['job']);
    expect((await pipeline(path)).ran).toEqual([]);

    git('switch', 'main');
    const ofMain = await pipeline(path, '--variable', 'QUORATE_REUSE_FRESH=true');
    await client.jobs.delete(ofMain.jobs[0]!.id!);
    git('switch', 'topic');
    expect((await pipeline(path)).ran).toEqual(['job']);
  });

  it('lets a branch use the results of the default branch, but not the other way round', async () => {
    const { pipeline } = await team();
    const config = JSON.stringify({ job: { variables: { QUORATE_INPUTS: 'a' }, script: 'cat a' } });
    const { path, write, commit, git } = await projectFolder({ '.gitlab-ci.yml': config, a: '1' });
    commit();
    expect((await pipeline(path)).ran).toEqual(['job']);
    git('switch', '--create', 'topic');
    expect((await pipeline(path)).ran).toEqual([]);
    write({ a: '2' });
    commit();
    expect((await pipeline(path)).ran).toEqual(['job']);
    git('switch', 'main');
    git('merge', 'topic');
    expect((await pipeline(path)).ran).toEqual(['job']);
  });
});
