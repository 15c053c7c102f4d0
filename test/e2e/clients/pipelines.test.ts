import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { StoredFolder } from '../../../node/client/stored-folder.ts';
import { activatePipeline, handOver, playJobs } from '../../../layers/gitlab/pipelines/existing-pipeline.ts';
import { followPipeline, hasPassed } from '../../../layers/gitlab/pipelines/follow-pipeline.ts';
import { planRun } from '../../../layers/gitlab/pipelines/plan-run.ts';
import { openProject } from '../../../layers/gitlab/pipelines/project/open-project.ts';
import { flattenJobs, type PipelineReport } from '../../../layers/gitlab/pipelines/results/pipeline-report.ts';
import type { PipelineEvent } from '../../../layers/gitlab/pipelines/run/pipeline-event.ts';
import { StoredRun } from '../../../layers/gitlab/pipelines/run/stored-run.ts';
import { startPipeline } from '../../../layers/gitlab/pipelines/start-pipeline.ts';
import { watchPipeline } from '../../../layers/gitlab/pipelines/watch-pipeline.ts';
import { ROLES } from '../../../src/access/grants.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import { parseName } from '../../../src/content/cas/digest.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { cleanEnvironment } from '../../support/nodes/node-process.ts';
import { QUORATE } from '../../support/nodes/program.ts';
import { projectFolder } from '../../support/workloads/project-folder.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { waitUntil } from '../../support/wait-until.ts';
import { needs } from '../../support/needs/needs.ts';

const cluster = useCluster({ size: 3, flags: ['--cpu', '2'] });
let env: Record<string, string>;
let client: QuorateClient;

beforeAll(async () => {
  const files = await Promise.all(cluster().nodes.map((node) => node.requireFile()));
  env = { QUORATE_URL: files.map(({ http }) => http).join(','), QUORATE_TOKEN: await cluster().adminToken() };
  client = await cluster().client(...cluster().nodes);
});

const pipeline = (...args: readonly string[]) => startHere(['pipeline', ...args], env);
const idIn = (text: string) => /pipeline ([0-9a-f-]{36})/.exec(text)![1]!;
const untilPrinted = (command: ReturnType<typeof pipeline>, line: string) =>
  waitUntil(line, () => command.written.stdout.includes(`| ${line}\n`) || null);
const detached = async (command: ReturnType<typeof pipeline>) => (await command.ended).stdout.trim();
const untilStatus = (id: string, status: string) =>
  waitUntil(`the status ${status}`, async () => (await client.pipelines.get(id)).status === status || null);
const waitFor = (file: string) => `until [ -e $HERE/${file} ]; do sleep 0.05; done`;

async function project(config: string, files: Record<string, string> = {}) {
  const folder = await projectFolder({ '.gitlab-ci.yml': config, ...files });
  const args = ['run', '-C', folder.path, '--cpu', '0.1', '--variable', `HERE=${folder.path}`];
  return { ...folder, args, run: (...flags: readonly string[]) => pipeline(...args, ...flags) };
}

async function statusOf(id: string) {
  const view = JSON.parse((await pipeline('status', id, '--json').ended).stdout).pipeline as PipelineReport;
  return Object.fromEntries(
    flattenJobs(view).map(({ name, when, ends }) => [name, ends ?? (when === 'manual' ? when : 'success')]),
  );
}

describe('a pipeline', () => {
  it('says at once why it cannot use docker:dind', async () => {
    const { path, args } = await project(
      'build: {image: docker, services: [docker:$TAG], variables: {TAG: dind}, script: [docker info]}',
    );
    expect((await pipeline('check', '-C', path, '--no-settings').ended).stderr).toContain('docker:dind needs a token');
    const created = await startHere(
      'token create --name dind --project default --role submitter --privileged'.split(' '),
      env,
    ).ended;
    expect(created.stderr).toContain('everyone who can write to the project');
    const checked = await startHere(['pipeline', 'check', '-C', path], { ...env, QUORATE_TOKEN: created.stdout.trim() })
      .ended;
    expect(checked.stderr).toContain('start a worker as root with --privileged');
    const { stderr } = await pipeline(...args, '--dry-run').ended;
    expect(stderr).toMatch(/docker:dind runs without privileges.*is not allowed with this token/);
  });

  it('runs on the working copy with its history, or on a ref', async () => {
    const script = 'echo $(cat text) $(ls) $(git describe --tags --dirty) tag=$CI_COMMIT_TAG; echo more >> text';
    const { run, commit, git, write } = await project(`show: {script: '${script}'}`, {
      text: 'old',
      '.gitignore': 'ignored',
    });
    commit();
    git('tag', 'v1');
    write({ text: 'new', added: '', ignored: '' });
    expect((await run().ended).stdout).toContain('show | new added text v1-dirty tag=\n');
    expect((await run('--ref', 'v1').ended).stdout).toContain('show | old text v1 tag=v1\n');
  });

  it('is started by the hook of the guide in a bare repository', async () => {
    const guide = readFileSync(join(import.meta.dirname, '../../../docs/guides/pipelines.md'), 'utf8');
    const hook = /^#!\/bin\/sh\n.*?^done$/ms.exec(guide)![0].replace(/^export .*\n/m, '');
    const script = 'echo $CI_PROJECT_NAME $CI_COMMIT_BRANCH $(git log --format=%s) $(cat text)';
    const { path, commit, write } = await project(`a: {script: '${script}', rules: [changes: [text]]}`, { text: '1' });
    const server = await projectFolder({});
    const bare = join(server.path, 'app.git');
    server.git('init', '--bare', '--initial-branch=main', bare);
    writeFileSync(join(bare, 'hooks/post-receive'), hook.replace('quorate ', `'${QUORATE}' `), { mode: 0o755 });
    const push = async (refspec: string) =>
      (await promisify(execFile)('git', ['push', bare, refspec], { cwd: path, env: cleanEnvironment(env) })).stderr;

    commit('one');
    const [, id] = /remote: ([0-9a-f-]{36})/.exec(await push('main'))!;
    expect(await pipeline('resume', id!, '-C', bare).ended).toMatchObject({ code: 0 });
    const [job] = JSON.parse((await pipeline('show', '--json', '-C', bare).ended).stdout).pipeline.jobs;
    expect(await cluster().node(0).api.logs(job.id)).toContain('\napp main one 1\n');

    write({ other: '' });
    commit('two');
    expect(await push('main')).toContain('no pipeline');
    server.git('-C', bare, 'branch', 'old', 'main');
    expect(await push(':old')).not.toContain('remote:');
  });

  it('stores little more for the next commit of a large repository', async () => {
    // The names make the index large, and the noise the history.
    const names = Array.from({ length: 1200 }, (_, at) => `${at % 40}/${'long name '.repeat(20)}${at}`);
    const files = {
      ...Object.fromEntries(names.map((name) => [name, name])),
      noise: randomBytes(500_000).toString('hex'),
    };
    const script = 'git fsck --no-dangling && echo "commits $(git rev-list --count HEAD), changes $(git status -s)."';
    const { run, commit, write } = await project(`a: {script: ${JSON.stringify(script)}}`, files);
    const filesOf = async (id: string) => {
      const { sources } = (await StoredRun.open(client, id)).record;
      const entries = await Array.fromAsync(new StoredFolder(client, parseName(sources)).entries());
      return new Map(
        entries.flatMap((entry) => (entry.kind === 'file' ? [[entry.digest.hash, entry.digest.size]] : [])),
      );
    };
    commit();
    const before = await filesOf(idIn((await run().ended).stdout));
    write({ added: 'one line' });
    commit();
    const { stdout } = await run().ended;
    expect(stdout).toContain('| commits 2, changes .');
    const added = [...(await filesOf(idIn(stdout)))].filter(([hash]) => !before.has(hash));
    expect(added.reduce((sum, [, size]) => sum + size, 0)).toBeLessThan(250_000);
  });

  it('has an empty folder for a submodule that is not checked out', async () => {
    const { run, commit, git, path } = await project('a: {script: echo $(ls) $(git status --short)}');
    git('update-index', '--add', '--cacheinfo', `160000,${commit()},library`);
    mkdirSync(join(path, 'library'));
    commit();
    const { stdout, stderr } = await run().ended;
    expect(stdout).toContain('a | library\n');
    expect(stderr).toContain('warning: the submodule library is not in .gitmodules');
  });

  it('has the warnings about its checkout and its children in JSON', async () => {
    const { run, commit, git, path } = await project('t: {trigger: {include: child.yml}}', {
      'child.yml': 'a: {script: x, when: manual, image: "a:$CI_PROJECT_ID"}',
    });
    git('update-index', '--add', '--cacheinfo', `160000,${commit()},library`);
    mkdirSync(join(path, 'library'));
    expect(JSON.parse((await run('--json').ended).stdout).warnings).toEqual([
      { message: expect.stringMatching(/^child.yml:1:.*CI_PROJECT_ID is not set/) },
      { message: 'the submodule library is not in .gitmodules' },
    ]);
  });

  it('gives each job the commits and submodules that it requests, also in a child pipeline', async () => {
    const script = 'script: echo $(git rev-list --count HEAD) $(ls library)';
    const { run, commit, git } = await project(
      `a: {${script}, variables: {GIT_DEPTH: 1}}\nt: {trigger: {include: child.yml, strategy: depend}}`,
      { 'child.yml': `b: {${script}, variables: {GIT_DEPTH: 0, GIT_SUBMODULE_STRATEGY: normal}}` },
    );
    const library = await projectFolder({ file: '' });
    library.commit();
    commit();
    git('-c', 'protocol.file.allow=always', 'submodule', 'add', library.path, 'library');
    commit();
    const { stdout } = await run().ended;
    expect(stdout).toMatch(/a +\| 1\n/);
    expect(stdout).toMatch(/b +\| 2 file\n/);
  });

  it('starts a job whose optional need is missing in the parent pipeline', async () => {
    const { run } = await project('t: {trigger: {include: child.yml}, variables: {PARENT: $CI_PIPELINE_ID}}', {
      'child.yml': `
        a: {script: echo, needs: [{pipeline: $PARENT, job: absent, optional: true}]}
        b: {script: echo, needs: [{pipeline: $PARENT, job: absent}]}`,
    });
    expect(await statusOf(idIn((await run().ended).stdout))).toMatchObject({ 't > a': 'success', 't > b': 'failed' });
  });

  it('leaves no secrets if it cannot be created', async () => {
    const { args, path } = await project('a: {script: echo}', { 'v.yml': 'A: {value: long s3cret, masked: true}' });
    const { token } = await client.tokens.create({
      name: 'no-jobs',
      scopes: ['blobs:read', 'blobs:write', 'secrets:write', 'jobs:read'],
    });
    const { stderr } = await pipeline(...args, '--token', token, '--variables-file', join(path, 'v.yml')).ended;
    expect(stderr).toEqual(expect.stringContaining('jobs:write'));
    expect(await client.secrets.list()).toEqual([]);
  });

  it('runs although an earlier one cannot be interrupted', async () => {
    const { run } = await project('a: {script: echo}');
    const { labels } = await client.groups.get(idIn((await run().ended).stdout));
    const { id } = await client.groups.create({ labels: { 'pipeline.origin': labels['pipeline.origin']! } });
    await client.jobs.submit({ group: id, command: ['sleep', '600'] });
    onTestFinished(async () => {
      await client.groups.cancel(id);
    });
    expect(await run().ended).toMatchObject({
      code: 0,
      stderr: expect.stringContaining(`cannot interrupt the earlier pipeline ${id}`),
    });
  });

  it('runs one job with its dependencies, and returns artifacts, reports and coverage', async () => {
    const { run, path } = await project(`
      build: {stage: build, script: [echo 1 > app, chmod +x app], artifacts: {paths: [app]}}
      other: {stage: build, script: exit 1}
      unit test:
        needs: [build]
        script: [cp app j.xml, echo total $((80 + 7)).5%]
        coverage: '/total (\\d+\\.\\d+)%/'
        artifacts: {reports: {junit: j.xml}}`);
    const { code, stdout } = await run('--job', 'unit test', '--artifacts', join(path, 'out')).ended;
    expect(code).toBe(0);
    expect(stdout).toEqual(expect.stringContaining('coverage 87.5%'));
    expect(statSync(join(path, 'out/build/app')).mode & 0o100).not.toBe(0);
    expect(readFileSync(join(path, 'out/unit-test.reports/junit/j.xml'), 'utf8')).toBe('1\n');
    expect(await run('--artifacts', path).ended).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('did not write'),
    });
  });

  it('keeps large files writable that are both in a cache and in the artifacts', async () => {
    const { run } = await project(`
      default: {cache: {paths: [big]}}
      a: {stage: build, script: head -c 3000000 /dev/urandom > big, artifacts: {paths: [big]}}
      b: {script: ls -l big, dependencies: []}`);
    expect((await run().ended).stdout).toMatch(/b \| -rw-.* 3000000 /);
  });

  it('passes private variables as secrets that no list shows', async () => {
    const variables = [
      { key: 'TOKEN', value: "s3cret 'to$ken'", masked: true },
      { key: 'KEY', value: 'first s3cret\nsecond\n', variable_type: 'file' },
      { key: 'LIVE', value: 'live s3cret', masked: true, environment_scope: 'production' },
    ];
    const { run, path } = await project(
      `a:
        variables: {HEADER: Bearer $TOKEN}
        script: ['echo "$HEADER" \${#HEADER} $(wc -c < $KEY) live=$LIVE files=$(ls)']`,
      { 'variables.json': JSON.stringify(variables) },
    );
    const { stdout } = await run('--variables-file', join(path, 'variables.json')).ended;
    expect(stdout).toContain('a | Bearer *** 22 20 live= files=\n');
    const group = await client.groups.get(idIn(stdout));
    const record = Buffer.concat(await Array.fromAsync(await client.blobs.get(group.labels['pipeline']!.slice(7))));
    expect(JSON.stringify([await client.jobs.list({ group: group.id }), record.toString()])).not.toContain('s3cret');
    expect(await client.secrets.list()).toEqual([]);
  });

  it('compares private variables in the rules of child pipelines', async () => {
    const trigger = '{include: child.yml}';
    const { run, path } = await project(
      `t: {trigger: ${trigger}}\nm: {trigger: ${trigger}, when: manual}\nn: {trigger: ${trigger}, when: manual}`,
      {
        'child.yml': `a: {script: echo, rules: [if: $SITE == "s3cret"]}\nb: {script: echo, rules: [if: $SITE != "s3cret"]}`,
        'v.yml': 'SITE: {value: s3cret, protected: true}',
      },
    );
    const file = ['--variables-file', join(path, 'v.yml')];
    const id = idIn((await run(...file).ended).stdout);
    await pipeline('play', 'm', id, ...file).ended;
    await pipeline('play', 'n', id).ended;
    expect(await statusOf(id)).toEqual({
      t: 'success',
      't > a': 'success',
      m: 'success',
      'm > a': 'success',
      n: 'success',
      'n > a': 'success',
    });
  });

  it('masks the identity tokens of its jobs, and the token that gets them', async () => {
    await startHere(['cluster', 'set', '--issuer-url', 'https://jobs.example'], env).ended;
    const { run } = await project(`a:
      id_tokens: {ID: {aud: vault}}
      script: ['echo "id=$ID own=$QUORATE_TOKEN"', 'echo $ID | tr . "\\n" | grep -c .']`);
    expect((await run().ended).stdout).toMatch(/a \| id=\*{3} own=\*{3}\n.*\na \| 3\n/);
  });

  it('runs a manual job once although two users play it, and continues', async () => {
    const { run, path } = await project(`
      deploy: {script: echo $TARGET >> $HERE/deployed, rules: [when: manual], manual_confirmation: Really?}
      announce: {stage: deploy, script: echo done}`);
    const id = idIn((await run().ended).stdout);
    expect(await statusOf(id)).toEqual({ deploy: 'manual', announce: 'blocked' });
    expect(await pipeline('play', 'deploy', id).ended).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('Really?'),
    });
    expect(await pipeline('play', 'announce', id).ended).toMatchObject({
      code: 4,
      stderr: expect.stringContaining('blocked'),
    });
    const { token } = await client.tokens.create({ name: 'other', scopes: ['admin'] });
    const play = (...flags: string[]) => pipeline('play', 'deploy', id, '--yes', ...flags).ended;
    await Promise.all([play('--variable', 'TARGET=a'), play('--variable', 'TARGET=b', '--token', token)]);
    expect(readFileSync(join(path, 'deployed'), 'utf8')).toMatch(/^[ab]\n$/);
    expect(await client.groups.get(id)).toMatchObject({ state: 'finished', counts: { succeeded: 2 } });
  });

  it('is found by its number', async () => {
    const { run, path } = await project("'1': {script: exit 1}");
    const start = async (name: string) => {
      const flags = ['--project', name, '--variable', 'CI_COMMIT_MESSAGE=Add cards\n\nWhy', '--json'];
      return JSON.parse((await run(...flags).ended).stdout).pipeline;
    };
    const first = await start('shop');
    const other = await start('bank');
    const last = await start('shop');
    expect(first).toMatchObject({ number: 1, title: 'Add cards' });
    expect(other).toMatchObject({ number: 1 });
    expect(last).toMatchObject({ number: 2 });
    const grants = [{ projects: ['shop'], scopes: [...ROLES.submitter] }];
    const { token } = await client.tokens.create({ name: 'shop', grants });
    for (const text of ['1', '#1', 'shop#1'])
      expect(idIn((await pipeline('status', text, '--token', token).ended).stdout)).toBe(first.id);
    expect(await pipeline('cancel', 'bank#1', '--token', token).ended).toMatchObject({ code: 4 });
    expect(await pipeline('cancel', '1').ended).toMatchObject({ code: 2, stderr: expect.stringContaining('bank#1') });
    const retried = async (text: string) =>
      idIn((await pipeline('retry', text, '-C', path, '--token', token).ended).stdout);
    expect(await retried('shop#1')).toBe(first.id);
    // Here it is the name of a job.
    expect(await retried('1')).toBe(last.id);
  });

  it('is not cancelled in place of another', async () => {
    const config = 'a: {script: echo, rules: [when: manual]}';
    const mine = await project(config);
    const theirs = await project(config);
    await mine.run('--project', 'mine').ended;
    await theirs.run('--project', 'theirs').ended;
    const last = idIn((await theirs.run('--project', 'theirs').ended).stdout);
    const grants = [{ projects: ['mine', 'theirs'], scopes: [...ROLES.submitter] }];
    const { token } = await client.tokens.create({ name: 'both', grants });
    const refusal = { code: 2, stderr: expect.stringContaining('theirs#2') };
    expect.soft(await pipeline('cancel', '2', '-C', mine.path, '--token', token).ended).toMatchObject(refusal);
    expect(await client.pipelines.get(last)).toMatchObject({ status: 'manual' });
  });

  it('answers in JSON when it is resumed, played and cancelled', async () => {
    const { run } = await project('a: {script: echo, when: manual}\nb: {script: echo, rules: [when: manual]}');
    const { id } = JSON.parse((await run('--json').ended).stdout).pipeline;
    const answer = async (...args: string[]) =>
      JSON.parse((await pipeline(...args, id, '--json').ended).stdout).pipeline;
    expect(await answer('resume')).toMatchObject({ id, ends: 'manual' });
    expect((await answer('play', 'a')).jobs[0].ends).toBe('success');
    expect(await answer('cancel')).toMatchObject({ ends: 'canceled' });
  });

  it('lets its jobs submit jobs', async () => {
    const { run } = await project('a: {script: quorate run --cpu 0 -- expr 6 + 7}');
    expect((await run().ended).stdout).toContain('a | 13\n');
  });

  it('fails a job that cannot start with the reason, and ignores tags that no runner has', async () => {
    const { run } = await project('a: {script: echo, tags: [docker]}\nb: {script: echo, image: Not An Image}');
    const { code, stdout } = await run().ended;
    expect(stdout).toContain('a | WARNING: the tags are ignored');
    expect(stdout).toContain('b | ERROR: the job cannot start: image');
    expect(code).toBe(1);
    expect(await statusOf(idIn(stdout))).toEqual({ a: 'success', b: 'failed' });
  });

  it('does not run a job on another kind of machine than its tags name', async () => {
    const { run } = await project('a: {script: echo, tags: [windows]}\nb: {script: echo, tags: [gpu]}');
    const { code, stdout } = await run().ended;
    expect(stdout).toContain('a | ERROR: the job cannot start: with the tags windows');
    expect(code).toBe(1);
    expect(await statusOf(idIn(stdout))).toEqual({ a: 'failed', b: 'failed' });
  });

  it('says on standard error why a job waits for a runner', { meta: { hasStuckJobs: true } }, async () => {
    const { run } = await project('a: {script: echo, tags: [docker]}');
    const command = run('--wait-for-runners');
    await expect.poll(() => command.written.stderr).toMatch(/job a cannot start[^]*next: add a machine.*docker/);
    command.interrupt();
    expect((await command.ended).stdout).not.toContain('cannot start');
  });

  it('holds the resource group of a trigger job until its child has ended', async () => {
    const { run, write } = await project(
      't: {trigger: {include: child.yml, strategy: depend, forward: {pipeline_variables: true}}, resource_group: the site}',
      {
        'child.yml': `a: {script: [echo begun, '${waitFor('go')}']}`,
      },
    );
    const first = run();
    await untilPrinted(first, 'begun');
    const second = run();
    const waiting = await waitUntil(
      'the second trigger',
      async () => (await client.jobs.list({ group: idIn(second.written.stderr) })).items[0] ?? null,
    );
    expect(waiting.waitsFor).toEqual({ why: 'resourceGroup' });
    write({ go: '' });
    expect((await first.ended).code).toBe(0);
    expect((await second.ended).code).toBe(0);
  });

  it('is cancelled by an interrupt', async () => {
    const { run } = await project(
      'a: {script: [echo begun, sleep 600]}\nb: {stage: deploy, script: echo, when: always}',
    );
    const command = run();
    await untilPrinted(command, 'begun');
    command.interrupt();
    const { code, stdout } = await command.ended;
    expect(code).toBe(130);
    expect(await statusOf(idIn(stdout))).toEqual({ a: 'canceled', b: 'canceled' });
  });

  it('is reported as it ended if the interrupt comes too late', async () => {
    const { run } = await project('a: {script: echo}');
    const id = idIn((await run().ended).stdout);
    const ended = await StoredRun.open(client, id);
    const refusal = await client.pipelines.cancel(id).catch((error: unknown) => error);
    const cancel = vi.spyOn(client.pipelines, 'cancel').mockRejectedValue(refusal);
    onTestFinished(() => cancel.mockRestore());
    const options = { signal: AbortSignal.abort(), onEvent: () => undefined };
    await expect(watchPipeline({ run: ended, starter: null }, options)).resolves.toMatchObject({ problem: null });
    expect(cancel).toHaveBeenCalledOnce();
  });

  it('is cancelled by its first failure with on_job_failure', async () => {
    const { run } = await project(
      'workflow: {auto_cancel: {on_job_failure: all}}\na: {script: sleep 600}\nb: {script: exit 1}',
    );
    expect(await statusOf(idIn((await run().ended).stdout))).toEqual({ a: 'canceled', b: 'failed' });
  });

  it.each([
    [true, 'canceled'],
    [false, 'success'],
  ])('with interruptible: %s is %s when a newer one starts', async (interruptible, end) => {
    const { run, write } = await project(
      `a: {interruptible: ${interruptible}, script: [echo begun, '${waitFor('go')}']}`,
    );
    const first = run();
    await untilPrinted(first, 'begun');
    const id = idIn(first.written.stderr);
    await waitUntil('the start', async () => (await client.groups.get(id)).counts.running || null);
    write({ '.gitlab-ci.yml': 'a: {script: echo}' });
    await run().ended;
    if (!interruptible) write({ go: '' });
    await first.ended;
    expect(await statusOf(id)).toEqual({ a: end });
  });

  it('continues with the uploaded files after its command got SIGHUP and was killed', async () => {
    const { args, path, write } = await project(
      `a: {script: [echo ran >> $HERE/runs, '${waitFor('go')}', echo after, '${waitFor('end')}']}
t: {stage: deploy, trigger: {include: child.yml}}`,
    );
    write({ 'child.yml': `b: {script: echo uploaded > ${path}/child}` });
    const command = spawn(QUORATE, ['pipeline', ...args], { env: cleanEnvironment(env) });
    onTestFinished(() => void command.kill('SIGKILL'));
    let output = '';
    for (const stream of [command.stdout, command.stderr]) stream.on('data', (chunk) => (output += String(chunk)));
    await waitUntil('the job', () => existsSync(join(path, 'runs')) || null);
    command.kill('SIGHUP');
    write({ go: '', 'child.yml': 'broken' });
    await waitUntil('more output', () => output.includes('| after\n') || null);
    command.kill('SIGKILL');
    write({ end: '' });
    await untilStatus(idIn(output), 'success');
    expect(['runs', 'child'].map((file) => readFileSync(join(path, file), 'utf8'))).toEqual(['ran\n', 'uploaded\n']);
  });

  it('is listed, and retried with its later stages', async () => {
    const { run, commit, git, write, path } = await project(`
      a: {script: test -e $HERE/a}
      b: {script: test -e $HERE/b}
      ship: {stage: deploy, script: echo shipped}`);
    const sha = commit();
    git('switch', '--create', 'listed');
    const id = await detached(run('--detach'));
    await untilStatus(id, 'failed');
    expect((await pipeline('list', '--ref', 'listed').ended).stdout).toMatch(
      new RegExp(`^ID .*\\n${id} +${sha.slice(0, 8)} +listed +failed +\\S+ +\\d\\S*s .*\\n$`),
    );
    expect((await pipeline('list', '--ref', 'listed', '--status', 'success', '--json').ended).stdout).toBe('');
    expect((await pipeline('status', '-C', path).ended).stdout).toContain(`pipeline ${id}: failed`);
    expect((await pipeline('retry', 'absent', id).ended).code).toBe(2);
    expect((await pipeline('retry', 'ship', id).ended).code).toBe(4);
    write({ a: '' });
    expect((await pipeline('retry', 'a', id).ended).code).toBe(1);
    expect(await statusOf(id)).toEqual({ a: 'success', b: 'failed', ship: 'skipped' });
    write({ b: '' });
    expect(await pipeline('retry', '-C', path).ended).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('| shipped\n'),
    });
  });

  it('repeats a manual job only when it is played again, also after --play', async () => {
    const { run, path } = await project(`deploy: {when: manual, script: ['echo ran >> $HERE/runs', 'false']}`);
    const id = idIn((await run('--play', 'deploy').ended).stdout);
    expect(await pipeline('retry', id).ended).toMatchObject({
      code: 0,
      stdout: expect.stringContaining(`next: quorate pipeline play deploy ${id}`),
      stderr: expect.stringContaining('deploy is a manual job, so it runs again only when you play it'),
    });
    expect(await statusOf(id)).toEqual({ deploy: 'manual' });
    expect((await pipeline('play', 'deploy', id).ended).code).toBe(1);
    expect(readFileSync(join(path, 'runs'), 'utf8')).toBe('ran\nran\n');
  });

  it('does not pass by a retry that only resets a blocking manual job', async () => {
    const { run } = await project(`deploy: {when: manual, allow_failure: false, script: 'false'}`);
    const id = idIn((await run('--play', 'deploy').ended).stdout);
    expect((await pipeline('retry', id).ended).code).toBe(1);
    expect(await statusOf(id)).toEqual({ deploy: 'manual' });
  });

  it('starts known children without its command, and waits for one if a generated child needs more', async () => {
    const templates = await projectFolder({ 'a.yml': 'a: {script: echo}', 'b.yml': 'b: {script: echo from b}' });
    const { run } = await project(
      `known: {stage: build, trigger: {include: child.yml, strategy: depend}}
write: {stage: build, script: cp generated g.yml, artifacts: {paths: [g.yml]}}
generated: {trigger: {include: [{artifact: g.yml, job: write}], strategy: depend}}`,
      { 'child.yml': 'include: {project: t/t, file: a.yml}', generated: 'include: {project: t/t, file: b.yml}' },
    );
    const flags = ['--include-project', `t/t=${templates.path}`];
    const { stdout, stderr } = await run('--detach', ...flags).ended;
    expect(stderr).toMatch(/^quorate: warning: generated has a generated child pipeline.*\n$/);
    const id = stdout.trim();
    await waitUntil('the problem', async () => (await client.pipelines.get(id)).problem);
    const status = await pipeline('status', id, '--json').ended;
    expect(status.code).toBe(1);
    expect(JSON.parse(status.stdout).pipeline.problem).toEqual(expect.stringContaining('b.yml'));
    expect(await statusOf(id)).toMatchObject({ 'known > a': 'success', generated: 'ready' });
    expect(await pipeline('resume', id, ...flags).ended).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('| from b\n'),
    });
  });

  it('refers to its project while it waits for a quota, and is listed without a commit', async () => {
    await client.projects.set('full', { limits: { queued: 0 } });
    const id = await detached((await project('a: {script: echo}')).run('--detach', '--project', 'full'));
    await waitUntil('the problem', async () => (await client.pipelines.get(id)).problem);
    expect((await pipeline('status', id).ended).stdout).toMatch(/has room: .*\n {2}next: quorate project show full\n$/);
    expect((await pipeline('list', '--project', 'full').ended).stdout).toMatch(new RegExp(`${id} +main +stuck `));
    await client.pipelines.cancel(id);
  });

  it('reports that the token of its owner was revoked, and continues with another one', async () => {
    const { run, write } = await project(
      `a: {script: [echo begun, '${waitFor('go')}']}\nb: {stage: deploy, script: echo}`,
    );
    const owner = await client.tokens.create({ name: 'leaver', scopes: ['admin'] });
    const id = await detached(run('--detach'));
    const watching = pipeline('resume', id);
    await untilPrinted(watching, 'begun');
    await pipeline('resume', id, '--detach', '--token', owner.token).ended;
    await client.tokens.revoke(owner.id);
    write({ go: '' });
    expect(await watching.ended).toMatchObject({ code: 1, stdout: expect.stringMatching(/cannot advance: .*token/) });
    expect((await pipeline('resume', id).ended).code).toBe(0);
  });

  it('gets the stored settings of its project, also when a schedule starts it', needs('sandboxes'), async () => {
    const script = 'echo $CI_PIPELINE_SOURCE $REGION $TOKEN ${#TOKEN} $(wc -c < $KEY) $(env | grep -c ^PIPELINE_)';
    const { args, path, commit, git } = await project(`a: {script: '${script}', rules: [if: $REGION]}`);
    commit();
    const variables = await projectFolder({
      'v.yml': 'TOKEN: {value: long s3cret, masked: true}\nKEY: {value: "a long key\\n", type: file}\nOLD: x',
    });
    const token = await startHere(
      ['token', 'create', '--name', 'night', '--project', 'night', '--role', 'maintainer'],
      env,
    ).ended;
    const asTeam = (...words: string[]) => startHere(words, { ...env, QUORATE_TOKEN: token.stdout.trim() }).ended;
    const settings = (...flags: string[]) => asTeam('pipeline', 'settings', ...flags);
    await settings('--variables-file', join(variables.path, 'v.yml'), '--variable', 'REGION=north');
    expect((await settings('--unset-variable', 'OLD')).stdout).toMatch(
      /\nKEY +all +file +\(private\)\nREGION +all +north\nTOKEN +all +\(private\)\n$/,
    );
    expect((await settings('--unset-variable', 'OLD')).code).toBe(2);
    const dryRun = async (...flags: string[]) => (await asTeam('pipeline', ...args, '--dry-run', ...flags)).stdout;
    expect(await dryRun()).toContain('matches (if: $REGION)');
    expect(await dryRun('--no-settings')).toContain('no pipeline');

    // The jobs of a team run in a sandbox, which sees neither this folder nor a server on loopback.
    git('bundle', 'create', 'app.bundle', 'HEAD', 'main');
    const nightly = `echo ${readFileSync(join(path, 'app.bundle'), 'base64')} | base64 -d > app.bundle
      git clone -q app.bundle app && quorate pipeline run -C app --cpu 0.1 --variable CI_PIPELINE_SOURCE=schedule`;
    const flags = ['--cron', '0 2 1 1 *', '--access', 'project', '--command-line'];
    await asTeam('schedule', 'create', 'nightly', ...flags, '--', 'sh', '-c', nightly);
    const job = (await asTeam('schedule', 'trigger', 'nightly')).stdout.trim();
    const { state } = await client.jobs.wait(job);
    expect(state).toBe('succeeded');
    expect(await cluster().node(0).api.logs(job)).toEqual(expect.stringContaining('a | schedule north *** 11 11 0\n'));
    expect(JSON.parse((await asTeam('pipeline', 'list', '--started-by', job, '--json')).stdout)).toMatchObject({
      project: 'night',
      source: 'schedule',
      status: 'success',
    });
    expect((await settings('--variable', 'TOKEN=another')).stderr).toContain('no longer masked or protected: TOKEN;');
    expect(JSON.parse((await settings('--clear', '--json')).stdout).variables).toEqual([]);
  });

  it('finishes although the machine dies that is the leader, serves the command and runs jobs', async () => {
    const victim = cluster().node(0);
    await cluster().transferTo(victim);
    const runner = await cluster().runnerIdOf(victim);
    const { run, path } = await project(`
      build: {stage: build, parallel: 3, script: echo $CI_NODE_INDEX > b$CI_NODE_INDEX, artifacts: {paths: [b*]}}
      test: {parallel: 12, script: ['${waitFor('go')}', cat b? > t$CI_NODE_INDEX], artifacts: {paths: [t*]}}
      deploy: {stage: deploy, script: echo $(cat t* | wc -l) lines}`);
    const command = run('--cpu', '0.5');
    const lost = await waitUntil('a test on the victim', async () => {
      const { items } = await client.jobs.list({ group: idIn(command.written.stderr), labels: { stage: 'test' } });
      return items.find(({ state, attempts }) => state === 'running' && attempts[0]!.runner === runner) ?? null;
    });
    await victim.killMachine();
    writeFileSync(join(path, 'go'), '');
    const { code, stdout } = await command.ended;
    expect(code).toBe(0);
    expect(stdout).toEqual(expect.stringContaining('| 36 lines\n'));
    expect((await client.jobs.get(lost.id)).attempts.map(({ state }) => state)).toEqual(['lost', 'succeeded']);
    expect((await client.groups.get(idIn(stdout))).counts.succeeded).toBe(16);
  });
});

describe('with nodes that do not run pipelines, the library', () => {
  let old: QuorateClient;

  beforeAll(() => {
    const problem = { type: 'about:blank', title: 'Not Found', status: 404, code: 'notFound' };
    const body = JSON.stringify({ ...problem, detail: 'there is no such path' });
    const headers = { 'content-type': 'application/problem+json' };
    old = new QuorateClient({
      urls: env['QUORATE_URL']!.split(','),
      token: env['QUORATE_TOKEN']!,
      fetch: async (url, init) =>
        String(url).includes('/v1/pipeline') ? new Response(body, { status: 404, headers }) : fetch(url, init),
    });
  });

  const settings = {
    template: { resources: { cpu: 0.1 } },
    images: 'use',
    defaultImage: null,
    infeasible: 'refuse',
  } as const;

  /** Collects events. `states` lists the statuses of the jobs after each change. */
  function listener() {
    const events: PipelineEvent[] = [];
    const abort = new AbortController();
    const states = () => [
      ...new Set(
        events.flatMap((event) =>
          event.kind === 'state' ? event.state.jobs.map(({ status }) => status).join(' ') : [],
        ),
      ),
    ];
    return { events, abort, states, signal: abort.signal, onEvent: (event: PipelineEvent) => void events.push(event) };
  }

  async function start(directory: string, options: ReturnType<typeof listener>, through = old) {
    const source = await openProject({ directory }, {});
    onTestFinished(() => source[Symbol.asyncDispose]());
    const { plan, played } = await planRun(source);
    return startPipeline(through, source, { plan: plan!, played, settings }, options);
  }

  it.each([
    ['unknownField', 400],
    ['needsUpgrade', 409],
  ] as const)('is left to a cluster that refuses only its title with %s', async (code, status) => {
    const { path } = await project('workflow: {name: Cards}\na: {script: echo}');
    const earlier = new QuorateClient({ urls: env['QUORATE_URL']!.split(','), token: env['QUORATE_TOKEN']! });
    const refusal = new ApiError({ type: 'about:blank', title: '', status, code, detail: '' }, '');
    earlier.pipelines.create = (request) =>
      request.title === undefined ? client.pipelines.create(request) : Promise.reject(refusal);
    expect((await start(path, listener(), earlier)).controller).toBe('cluster');
  });

  it('reports each state until a manual job, and continues after it is played', async () => {
    const { path } = await project('a: {script: echo}\nb: {stage: deploy, script: test $GO, when: manual}');
    const first = listener();
    const started = await start(path, first);
    await followPipeline(started, first);
    expect(first.states()).toEqual(['ready blocked', 'running blocked', 'success manual']);

    const second = listener();
    const run = await StoredRun.open(old, started.run.group.id);
    expect(started.controller).toBe('command');
    expect(await handOver(run)).toBe('command');
    await using resumed = await activatePipeline(run, { directory: path }, {});
    await playJobs(resumed, 'b', [{ key: 'GO', value: 'yes' }]);
    expect(hasPassed(resumed, await followPipeline(resumed, second), ['b'])).toBe(true);
    expect(second.states().at(-1)).toBe('success success');
  });

  it('starts a pipeline that the cluster can take over', async () => {
    const { path } = await project('a: {script: echo first}\nb: {stage: deploy, script: echo second, when: manual}');
    const resumed = await start(path, listener());
    const played = await start(path, listener());
    expect((await pipeline('status', resumed.run.group.id).ended).stdout).toContain('next: quorate pipeline resume');
    expect((await pipeline('resume', resumed.run.group.id).ended).stdout).toContain('| first\n');
    await followPipeline(played, listener());
    expect((await pipeline('play', 'b', played.run.group.id).ended).stdout).toContain('| second\n');
    for (const { run } of [resumed, played])
      expect(await client.pipelines.get(run.group.id)).toMatchObject({ status: 'success', ref: 'main' });
  });

  it('reports a superseded pipeline, and cancels when the signal aborts', async () => {
    const { path, write } = await project('a: {script: sleep 600, interruptible: true}');
    const first = listener();
    const second = listener();
    const earlier = await start(path, first);
    const earlierEnd = followPipeline(earlier, first);
    await waitUntil('the first job', () => first.states().includes('running') || null);
    write({ changed: '' });
    const later = await start(path, second);
    expect(second.events).toEqual([{ kind: 'superseded', pipeline: earlier.run.group.id }]);
    expect((await earlierEnd).status).toBe('canceled');

    const laterEnd = followPipeline(later, second);
    await waitUntil('the second job', () => second.states().includes('running') || null);
    second.abort.abort();
    expect(hasPassed(later, await laterEnd, [])).toBe(false);
    expect(second.events).toContainEqual({ kind: 'cancelling' });
    expect(second.states()).toEqual(['ready', 'running', 'canceled']);
  });
});
