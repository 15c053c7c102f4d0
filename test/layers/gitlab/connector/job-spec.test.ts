import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { JOB_FIELDS } from '../../../../layers/gitlab/connector/translation/field-support.ts';
import { jobSchema, readJob } from '../../../../layers/gitlab/connector/translation/received-job.ts';
import { toJobSpec } from '../../../../layers/gitlab/connector/translation/job-spec.ts';
import { jobId } from '../../../src/builders.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';

const CONNECTION = { name: 'gitlab', template: { project: 'team-a' }, ca: 'certificate\n' };

function variable(key: string, value: string, some: object = {}) {
  return { key, value, public: true, masked: false, file: false, raw: false, ...some };
}

function translate(some: object, connection: Parameters<typeof toJobSpec>[1]['connection'] = CONNECTION) {
  const job = readJob({ id: 1, token: 'job-token', steps: [step([':'])], ...some });
  return toJobSpec(job, { id: jobId(1), connection, dependencies: `sha256:${'0'.repeat(64)}`, level: 3 });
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
    writeFileSync(join(cwd, 'dependencies', name), text);
  }
  const env = {
    PATH: process.env['PATH'],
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
    expect(lines).toEqual([
      'a=1',
      'after failed unset',
      'WARNING: after_script failed, which does not change the result',
      '',
    ]);
  });

  it('returns the exit code, also after a syntax error, and hides its internals from the commands', async () => {
    expect(await run({ steps: [step(['cat', 'exit 7'])] }, shell)).toMatchObject({ status: 7, lines: [''] });
    const broken = [step(['if']), step(['echo after'], { name: 'after_script' })];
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
      variable('MIXED', 'hidden-1:$CONFIG:$$', { public: false }),
      variable('SHELLY', 'a$1${B:-x}b %RAW% 5%'),
    ];
    const steps = [
      step([
        'printf "[%s]" "$B" "$RAW" "$(cat "$CONFIG")" "${AT##*/}" "${MIXED%%/*}${MIXED##*/}" "$SHELLY"; env | grep -c GITLAB_JOB || :',
      ]),
    ];
    const { lines, spec, secrets } = await run({ variables, steps }, shell);
    expect(lines.join('\n')).toBe("[it's $1 a\n\n b x][$B][line 1\nline 2][x][hidden-1:CONFIG:$][ab %RAW% 5%]0\n");
    expect(JSON.stringify(spec)).not.toMatch(/line 1|hidden-1/);
    expect(secrets.map(({ value }) => value)).toEqual([expect.stringContaining('\u0001line 1')]);
  });

  it('ends a script that exceeds RUNNER_SCRIPT_TIMEOUT with all its processes, and runs after_script', async () => {
    const steps = [
      step(['sh -c "sleep 600; :" | cat', 'echo never']),
      step(['echo $CI_JOB_STATUS'], { name: 'after_script' }),
    ];
    const { status, lines } = await run({ steps, variables: [variable('RUNNER_SCRIPT_TIMEOUT', '1s')] }, shell);
    expect(status).toBe(124);
    expect(lines.at(-2)).toBe('timedout');
    expect(lines.includes('never')).toBe(false);
  });

  it('names what it ignores', async () => {
    const variables = [variable('GIT_CHECKOUT', 'maybe'), variable('FF_NEW', '1'), variable('FF_OFF', 'false')];
    const { lines } = await run(
      { variables, future: [1], empty: [], steps: [{ ...step([':']), shell: 'zsh' }] },
      shell,
    );
    expect(lines.map((line) => /^WARNING: (\S+) is ignored/.exec(line)?.[1]).slice(0, -1)).toEqual([
      'steps.shell',
      'future',
      'GIT_CHECKOUT',
      'FF_NEW',
    ]);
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
      steps: [step(['mkdir x', 'echo new >"x/a b"', `touch 'x/q"\\\tä'`])],
      artifacts: [{ untracked: true }],
    };
    const { cwd } = await run(untracked, shell);
    expect(readFileSync(join(cwd, 'artifacts/0/x/a b'), 'utf8')).toBe('new\n');
    expect(readdirSync(join(cwd, 'artifacts/0/x'))).toEqual(['a b', 'q"\\\tä']);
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
  const git = { repo_url: 'https://ci:s3cr3t@gitlab.example/a/b.git', ref: 'main', sha: 'x' };
  const { lines, cwd } = await run({ variables, git_info: git, steps: [step(['cat "$CI_SERVER_TLS_CA_FILE"'])] });
  const file = join(cwd, 'builds/a/b.tmp/CI_SERVER_TLS_CA_FILE');
  const config = join(cwd, 'builds/a/b.tmp/.gitconfig');
  expect(lines).toContain(`git config -f ${config} --add http.https://gitlab.example.sslCAInfo ${file}`);
  expect(lines).toContain(`git -c include.path=${config} submodule update --init --`);
  expect(lines.join()).not.toContain('s3cr3t');
  expect(lines).toContain('certificate');
});

describe('the spec of a job', () => {
  it('has the image with its services and credentials', () => {
    const { spec, secrets } = translate({
      variables: [variable('TAG', '1'), variable('HIDDEN', 'x', { public: false })],
      image: { name: 'registry.example/app:$TAG', entrypoint: [''] },
      services: [{ name: 'postgres:17', alias: 'db, pg', variables: [{ key: 'POSTGRES_DB', value: 'x$TAG' }] }],
      credentials: [{ type: 'registry', url: 'registry.example', username: 'u', password: 'secret' }],
      runner_info: { timeout: 90 },
    });
    const credentials = secrets.find(({ value }) => value === 'u:secret')?.name;
    expect(spec).toMatchObject({
      project: 'team-a',
      timeout: '90000ms',
      image: { name: 'registry.example/app:1', entrypoint: [], credentials },
      services: [{ image: 'postgres:17', alias: 'db', aliases: ['pg'], env: { TAG: '1', POSTGRES_DB: 'x1' } }],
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
    expect(withService(variable('A', 'b')).stdin).toContain(
      'services do not get variables with private values: DATABASE',
    );
    for (const value of ['$PASSWORD', 'x$DATABASE']) {
      expect(() => withService(variable('POSTGRES_PASSWORD', value))).toThrow('POSTGRES_PASSWORD has a private value');
    }
    expect(() => translate({ variables, image: { name: 'a/$PASSWORD' } })).toThrow('PASSWORD is private');
    const named = translate({
      variables,
      artifacts: [{ name: '$DATABASE', paths: ['$DATABASE'] }],
      cache: [{ key: '$PASSWORD', paths: ['a'] }],
    });
    expect(JSON.stringify([named.spec, named.artifacts])).not.toContain('word-1');
  });

  it('pulls images with DOCKER_AUTH_CONFIG, on machines of their platform', () => {
    const auths = { 'https://index.docker.io/v1/': { auth: btoa('me:hub-password') } };
    const { spec, secrets } = translate({
      variables: [variable('DOCKER_AUTH_CONFIG', JSON.stringify({ auths }), { public: false })],
      image: { name: 'me/app', executor_opts: { docker: { user: 1234, platform: 'linux/arm64/v8' } } },
      services: [{ name: 'other.example/db' }],
    });
    const credentials = secrets.find(({ value }) => value === 'me:hub-password')!.name;
    expect(spec).toMatchObject({ image: { credentials, user: '1234' }, constraints: ['arch == arm64'] });
    expect(spec.services![0]).not.toHaveProperty('credentials');
  });

  it('has caches that no variable can move to another project or to protected refs', () => {
    const variables = [variable('CI_PROJECT_PATH', 'other'), variable('CACHE_FALLBACK_KEY', 'a-protected')];
    const cache = [{ key: 'a-$CI_PROJECT_PATH', paths: ['x'], fallback_keys: ['b'], policy: 'pull' }];
    expect(translate({ variables, cache, job_info: { project_id: 7 } }).spec.caches).toMatchObject([
      { key: 'gitlab 7: a-other (server)', fallback: ['gitlab 7: b (server)'], mode: 'read' },
    ]);
  });

  it.each([
    [{ run: '[{"name":"a"}]' }, 'run is not supported'],
    [{ secrets: { A: { vault: {} } } }, 'secrets is not supported'],
    [{ steps: [] }, 'the job has no commands'],
    [{ steps: [{ name: 'new', script: null }] }, 'the step new has no commands'],
    [{ hooks: [{ name: 'new', script: [':'] }] }, 'hooks.0.name'],
    [{ artifacts: [{ paths: ['a'], when: 'new' }] }, 'artifacts.0.when'],
    [{ variables: [variable('bad-name', 'x')] }, '"bad-name"'],
    [{ variables: [variable('GIT_CLONE_PATH', '$CI_BUILDS_DIR/../a')] }, 'GIT_CLONE_PATH'],
    [{ image: { name: 'a', executor_opts: { docker: { platform: 'windows/amd64' } } } }, 'windows/amd64'],
  ])('is refused with %j', (some, reason) => {
    expect(() => translate(some)).toThrow(reason);
  });

  it('is read from exactly the fields that count as supported', () => {
    type Schema = { def: Partial<Record<'innerType' | 'in' | 'element', Schema>>; shape?: Record<string, Schema> };
    const pathsOf = (schema: Schema, path: string): string[] => {
      const inner = schema.def.innerType ?? schema.def.in ?? schema.def.element;
      if (inner) return pathsOf(inner, path);
      if (!schema.shape || path in JOB_FIELDS) return [path];
      return Object.entries(schema.shape).flatMap(([key, one]) => pathsOf(one, path ? `${path}.${key}` : key));
    };
    const supported = Object.keys(JOB_FIELDS).filter((path) => JOB_FIELDS[path]!.state === 'supported');
    expect(pathsOf(jobSchema as Schema, '').toSorted()).toEqual(
      [...supported, 'services.executor_opts.docker.user'].toSorted(),
    );
  });

  it.each([undefined, 'sh'])('gets file variables that exceed one secret, in the shell %s', async (shell) => {
    const files = Object.fromEntries([
      ...Array.from({ length: 12 }, (_, at) => [`SMALL_${at}`, `certificate ${at}\n`.repeat(650)]),
      ['LARGE', `${'ä😀 $HOME \\ line of a bundle\n'.repeat(6_000)}\n`],
    ]) as Record<string, string>;
    const variables = Object.entries(files).map(([key, value]) =>
      variable(key, value, { public: false, file: true, raw: true }),
    );
    const copies = await newFolder();
    const script = Object.keys(files).map((key) => `cp "$${key}" ${copies}/${key}`);
    const { status, spec, secrets } = await run({ variables, steps: [step(script)] }, shell);
    expect(status).toBe(0);
    for (const [key, value] of Object.entries(files))
      expect(readFileSync(join(copies, key), 'utf8') === value, key).toBe(true);
    expect(JSON.stringify(spec)).not.toContain('line of a bundle');
    expect(spec.secrets?.toSorted()).toEqual(secrets.map(({ name }) => name).toSorted());
  });

  it('is refused if its private variables are too large together', () => {
    const value = 'x'.repeat(90_000);
    const variables = ['A', 'B', 'C', 'D', 'E', 'F'].map((key) => variable(key, value, { public: false }));
    expect(() => translate({ variables })).toThrow(/gitlabJobBytes/);
  });

  it('is refused if a private variable that is no file is too large', () => {
    const variables = [variable('BIG', 'x'.repeat(100_000), { public: false })];
    expect(() => translate({ variables })).toThrow(/gitlabVariablesBytes/);
  });
});

it('a job has access to its project and the command line only if the connection allows it', () => {
  expect(translate({}).spec).not.toHaveProperty('access');
  const { spec } = translate({}, { ...CONNECTION, template: { access: 'project' } });
  expect(spec).toMatchObject({ access: 'project', commandLine: true });
});

it('only the server can mark a job as one of a protected ref', () => {
  const labelsOf = (job: Parameters<typeof translate>[0]) =>
    translate(job, { ...CONNECTION, template: { access: 'project' } }).spec.labels;
  expect(labelsOf({ git_info: { protected: true } })).toHaveProperty(['ref.protected'], 'true');
  const yes = variable('CI_COMMIT_REF_PROTECTED', 'true');
  const no = variable('CI_COMMIT_REF_PROTECTED', 'false');
  expect(labelsOf({ variables: [yes] })).toHaveProperty(['ref.protected'], 'true');
  for (const job of [{}, { variables: [no, yes] }, { git_info: { protected: false }, variables: [yes] }])
    expect(labelsOf(job)).not.toHaveProperty(['ref.protected']);
});

it('a job gets the default image of its connection only if it names none', () => {
  const connection = { ...CONNECTION, defaultImage: 'debian:13' };
  expect(translate({ image: null }, connection).spec.image).toEqual({ name: 'debian:13' });
  expect(translate({ image: { name: 'alpine' } }, connection).spec.image).toEqual({ name: 'alpine' });
});

describe('the labels of a job', () => {
  const PROJECT = variable('CI_PROJECT_URL', 'https://git.example/shop/web');
  const labelsWith = (...variables: readonly object[]) =>
    translate({ variables, git_info: { sha: 'abc' } }).spec.labels;

  it('name its project, commit and author as the server has them', () => {
    const overridden = variable('CI_PROJECT_URL', 'https://other.example');
    expect(labelsWith(PROJECT, variable('CI_COMMIT_AUTHOR', 'Ada <ada@example.org>'), overridden)).toMatchObject({
      'gitlab.project': PROJECT.value,
      'gitlab.commit': 'abc',
      'gitlab.author': 'Ada <ada@example.org>',
    });
  });

  it('mark a deployment whose environment equals a private value', () => {
    const environment = variable('CI_ENVIRONMENT_NAME', 'production');
    const labels = labelsWith(environment, variable('NODE_ENV', 'production', { public: false }));
    expect(labels).toMatchObject({ environment: '(hidden)' });
  });

  it.each([
    ['is masked', variable('CI_COMMIT_AUTHOR', 'Ada', { masked: true })],
    ['contains a private value', variable('CI_COMMIT_AUTHOR', 'Ada private-value')],
    ['is too long', variable('CI_COMMIT_AUTHOR', 'a'.repeat(1000))],
  ])('leave out an author that %s', (_what, author) => {
    expect(labelsWith(author, variable('TOKEN', 'private-value', { public: false }))).not.toHaveProperty([
      'gitlab.author',
    ]);
  });
});
