import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { receivedJob } from '../../../../../node/layers/gitlab/connector/translation/received-job.ts';
import { toJobSpec } from '../../../../../node/layers/gitlab/connector/translation/job-spec.ts';
import { jobId } from '../../../../src/builders.ts';
import { makeTempFolder } from '../../../../support/temp-folder.ts';

const CONNECTION = { name: 'gitlab', template: { project: 'team-a' }, ca: 'certificate\n' };

function variable(key: string, value: string, some: object = {}) {
  return { key, value, public: true, masked: false, file: false, raw: false, ...some };
}

function translate(some: object) {
  const job = receivedJob.parse({ id: 1, token: 'job-token', steps: [], ...some });
  return toJobSpec(job, jobId(1), CONNECTION, null);
}

function step(script: readonly string[], some: object = {}) {
  return { name: 'script', script, when: 'on_success', allow_failure: false, ...some };
}

async function newFolder(): Promise<string> {
  const folder = await makeTempFolder('gitlab');
  onTestFinished(() => folder.remove());
  return folder.path;
}

/** Runs the job as a runner would, in a new folder. */
async function run(some: object, shell?: string, artifacts: Readonly<Record<string, string>> = {}) {
  const { spec, secrets } = translate(some);
  const cwd = await newFolder();
  mkdirSync(join(cwd, 'dependencies'));
  for (const [name, text] of Object.entries(artifacts)) {
    writeFileSync(join(cwd, 'dependencies', name), text, { mode: 0o444 });
  }
  const env = {
    PATH: process.env['PATH'],
    QUORATE_OUTPUTS: join(cwd, 'left'),
    ...Object.fromEntries(secrets.map(({ name, value }) => [name, value])),
  };
  const [program = '', ...args] = shell === undefined ? spec.command : [shell, '-s'];
  const { status, stdout } = spawnSync(program, args, { cwd, env, input: spec.stdin, encoding: 'utf8' });
  return { status, cwd, lines: stdout.split('\n').filter((line) => !line.startsWith('\u001b')), spec, secrets };
}

describe.each([undefined, 'sh'])('the script of a job in the shell %s', (shell) => {
  it('fails at the first command that fails, and runs after_script with the status', async () => {
    const steps = [
      step(['export A=1', 'echo "a=$A"', 'false', 'echo never']),
      step(['echo "after $CI_JOB_STATUS ${A:-unset}"', 'exit 3'], {
        name: 'after_script',
        when: 'always',
        allow_failure: true,
      }),
    ];
    const { status, lines } = await run({ steps }, shell);
    expect(status).toBe(1);
    expect(lines).toEqual(['a=1', 'after failed unset', 'after_script failed, which does not change the result', '']);
  });

  it('returns the exit code, also after a syntax error, and hides its internals from the commands', async () => {
    expect(await run({ steps: [step(['cat', 'exit 7'])] }, shell)).toMatchObject({ status: 7, lines: [''] });
    const broken = [step(['if']), step(['echo after'], { when: 'always' })];
    expect((await run({ steps: broken }, shell)).lines).toContain('after');
  });

  it('has the variables, and shows private ones only as a secret', async () => {
    const variables = [
      variable('B', 'old'),
      variable('B', "it's $$1 $C ${MISSING}x"),
      variable('C', 'a\n\n b', { public: false, masked: true }),
      variable('RAW', '$B', { raw: true }),
      variable('CONFIG', 'line 1\nline 2\n', { file: true, public: false }),
      variable('AT', '$CONFIG:$CI_PROJECT_DIR/x'),
      variable('bad-name', 'x'),
    ];
    const steps = [step(['printf "[%s]" "$B" "$RAW" "$(cat "$CONFIG")" "${AT##*/}"; env | grep -c GITLAB_JOB || :'])];
    const { lines, spec, secrets } = await run({ variables, steps }, shell);
    expect(lines.join('\n')).toBe("[it's $1 a\n\n b x][$B][line 1\nline 2][x]0\n");
    expect(JSON.stringify(spec)).not.toContain('line 1');
    expect(secrets.map(({ value }) => value)).toEqual([expect.stringContaining('\u0001line 1')]);
  });

  it('fetches the commit, and adds the artifacts of other jobs', async () => {
    const origin = await newFolder();
    const git = (...args: string[]) =>
      execFileSync('git', ['-C', origin, '-c', 'user.name=x', '-c', 'user.email=x@x', ...args], { encoding: 'utf8' });
    git('init', '-q', '-b', 'main');
    writeFileSync(join(origin, 'README'), 'hello\n');
    git('add', '.');
    git('commit', '-q', '-m', 'x');
    const sha = git('rev-parse', 'HEAD').trim();
    const info = { repo_url: `file://${origin}`, ref: 'main', sha, refspecs: [], depth: 1 };
    const { lines } = await run(
      { git_info: info, steps: [step(['cat README a', 'git rev-parse HEAD', 'echo more >>a'])] },
      shell,
      {
        a: 'made\n',
      },
    );
    expect(lines).toEqual(['Fetching main', 'hello', 'made', sha, '']);
    const untracked = {
      git_info: info,
      steps: [step(['mkdir x', 'echo new >"x/a b"'])],
      artifacts: [{ untracked: true }],
    };
    const { cwd } = await run(untracked, shell);
    expect(readFileSync(join(cwd, 'left/untracked/x/a b'), 'utf8')).toBe('new\n');
    const failed = await run({ git_info: { ...info, sha: 'none' }, steps: [step(['echo never'])] }, shell);
    expect(failed.status).not.toBe(0);
    expect(failed.lines).not.toContain('never');
  });
});

it('lets git and the commands verify the server with the certificates of the connection', async () => {
  const folder = await newFolder();
  writeFileSync(join(folder, 'git'), '#!/bin/sh\necho "git $*"\n', { mode: 0o755 });
  const variables = [
    variable('PATH', `${folder}:${process.env['PATH']}`),
    variable('GIT_SUBMODULE_STRATEGY', 'normal'),
  ];
  const git = { repo_url: 'https://ci:token@gitlab.example/a/b.git', ref: 'main', sha: 'x' };
  const { lines, cwd } = await run({ variables, git_info: git, steps: [step(['cat "$CI_SERVER_TLS_CA_FILE"'])] });
  const file = join(cwd, 'build.files/CI_SERVER_TLS_CA_FILE');
  expect(lines).toContain(`git config http.https://gitlab.example.sslCAInfo ${file}`);
  expect(lines).toContain(`git -c http.https://gitlab.example.sslCAInfo=${file} submodule update --init`);
  expect(lines).toContain('certificate');
});

describe('the spec of a job', () => {
  it('has the image with its services and credentials', () => {
    const { spec, secrets } = translate({
      variables: [variable('TAG', '1'), variable('HIDDEN', 'x', { public: false })],
      image: { name: 'registry.example/app:$TAG', entrypoint: [''] },
      services: [{ name: 'postgres:17', alias: 'db', variables: [variable('POSTGRES_DB', 'x$TAG')] }],
      credentials: [{ type: 'registry', url: 'registry.example', username: 'u', password: 'secret' }],
      runner_info: { timeout: 90 },
      artifacts: [{ paths: ['dist/', '$CI_PROJECT_DIR/a.txt', '.'], untracked: false }],
    });
    const credentials = secrets.find(({ value }) => value === 'u:secret')?.name;
    expect(spec).toMatchObject({
      project: 'team-a',
      timeout: '90s',
      image: { name: 'registry.example/app:1', entrypoint: [], credentials },
      services: [{ image: 'postgres:17', alias: 'db', env: { TAG: '1', POSTGRES_DB: 'x1' } }],
      outputs: ['build/dist', 'build/a.txt', 'build'],
    });
    expect(spec.isolation).toBeUndefined();
    expect(translate({}).spec.isolation).toBe('sandbox');
  });

  it('has no images of other projects of the cluster', () => {
    const imagesOf = (name: string) => {
      const { image, services } = translate({ image: { name }, services: [{ name }] }).spec;
      return [image, services?.[0]?.image];
    };
    expect(imagesOf('team-a/app:1')).toEqual([{ name: 'team-a/app:1' }, 'team-a/app:1']);
    expect(imagesOf('team-b/app:1')).toEqual([{ name: 'docker.io/team-b/app:1' }, 'docker.io/team-b/app:1']);
  });

  it('contains no private value, even if GitLab has expanded it into a public one', async () => {
    const variables = [
      variable('PASSWORD', 'pa$$word-1', { public: false, masked: true }),
      variable('DATABASE', 'postgres://app:pa$$word-1@db'),
      variable('NAME', 'project-image', { public: false }),
      variable('VISIBLE', 'yes'),
    ];
    const { lines, spec } = await run({ variables, steps: [step(['echo "$DATABASE"'])] });
    expect(lines).toEqual(['postgres://app:pa$word-1@db', '']);
    expect(JSON.stringify(spec)).not.toContain('word-1');
    const withService = (own: object) =>
      translate({ variables, image: { name: '$NAME' }, services: [{ name: 'postgres:17', variables: [own] }] }).spec;
    expect(withService(variable('A', 'b'))).toMatchObject({
      image: { name: 'project-image' },
      services: [{ env: { A: 'b', VISIBLE: 'yes' } }],
    });
    expect(JSON.stringify(withService(variable('A', 'b')))).not.toContain('word-1');
    const refused = /PASSWORD of the service postgres:17: services cannot have private variables/;
    for (const value of ['$PASSWORD', 'x$DATABASE']) {
      expect(() => withService(variable('POSTGRES_PASSWORD', value))).toThrow(refused);
    }
    expect(() => translate({ variables, image: { name: 'a/$PASSWORD' } })).toThrow(/must not have masked variables/);
    expect(() => translate({ variables, artifacts: [{ paths: ['$DATABASE'] }] })).toThrow(/masked variables/);
  });

  it('is refused with the reason if the cluster cannot run the job', () => {
    expect(() => translate({ services: [{ name: 'postgres:17' }] })).toThrow(/only jobs with an image/);
    const variables = [variable('BIG', 'x'.repeat(100_000), { public: false })];
    expect(() => translate({ variables })).toThrow(/gitlabVariablesBytes/);
  });
});
