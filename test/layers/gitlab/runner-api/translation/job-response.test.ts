import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { toJobResponse, whyUnsupported } from '../../../../../layers/gitlab/runner-api/translation/job-response.ts';
import type { ProtocolVariable } from '../../../../../layers/gitlab/runner-api/translation/script.ts';
import type { LiveJob } from '../../../../../src/jobs/job.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { amounts, assign, I1, R1, register, submit, TestReplica } from '../../../../src/builders.ts';

interface Response {
  readonly runner_info: { readonly timeout: number };
  readonly variables: readonly ProtocolVariable[];
  readonly steps: readonly { readonly script: readonly string[] }[];
  readonly [field: string]: unknown;
}

function responseFor(spec: Partial<JobSpec>, features: object = { raw_variables: true }): Response {
  const replica = TestReplica.founded();
  replica.system({ kind: 'raiseLevel', level: 3 }, register(R1, I1, amounts(), { 'isolation.image': 'yes' }));
  replica.local(submit(1, { spec }));
  replica.system(assign(1, 1));
  const surroundings = {
    token: 'T',
    url: 'http://node:8750',
    routePaths: { QUORATE_NOTES_URL: '/notes/' },
    secrets: { KEY: 'se$cret' },
    format: 'plain',
    features: { ...features },
  } as const;
  return toJobResponse(replica.job(1) as LiveJob, surroundings) as Response;
}

/** Runs the script as a runner does, which writes the variables of the kind `file` to files. */
function run(response: Response): string {
  const env = Object.fromEntries(response.variables.map(({ key, value }) => [key, value]));
  const isFile = response.variables.find(({ file }) => file);
  const begin = isFile === undefined ? '' : `f=$(mktemp); printf %s "$${isFile.key}" > $f; ${isFile.key}=$f\n`;
  const script = `${begin}${response.steps[0]?.script.join('\n')}\nrm -f "$f"`;
  return execFileSync('/bin/sh', ['-ec', script], { env: { PATH: process.env['PATH'], ...env }, encoding: 'utf8' });
}

describe('a job for a gitlab-runner', () => {
  it("gets the address of a layer's route as the runner knows it", () => {
    expect(run(responseFor({ command: ['printenv', 'QUORATE_NOTES_URL'] }))).toBe('http://node:8750/notes/\n');
  });

  it('passes arguments and its standard input unchanged', () => {
    const argument = `it's "$HOME" \`x\`\n* ü`;
    const stdin = `line $A\n'end'`;
    const spec = { command: ['sh', '-c', 'printf "%s|" "$1"; cat', 'sh', argument], stdin };
    expect(run(responseFor(spec))).toBe(`${argument}|${stdin}`);
    expect(run(responseFor({ command: ['cat'] }))).toBe('');
  });

  it('has variables whose names are invalid in shells', () => {
    const spec = { command: ['printenv', 'discovery.type'], env: { 'discovery.type': 'a $b' } };
    expect(run(responseFor(spec))).toBe('a $b\n');
  });

  it('keeps its PATH from the scripts of the runner', () => {
    const response = responseFor({ command: ['printenv', 'PATH'], env: { PATH: '/usr/bin:/job' } });
    expect(response.variables.map(({ key }) => key)).not.toContain('PATH');
    expect(run(response)).toBe('/usr/bin:/job\n');
  });

  it('leaves the runner time to upload its outputs after its timeout', () => {
    const { runner_info: runner, variables } = responseFor({ timeout: '90s' }, { cancel_gracefully: true });
    expect(runner.timeout).toBe(690);
    expect(variables).toContainEqual(expect.objectContaining({ key: 'RUNNER_SCRIPT_TIMEOUT', value: '90s' }));
  });

  it('has patterns that the runner neither expands nor reads otherwise', () => {
    const outputs = ['./dist/', '$HOME/**', 'a[1].{c,h}', 'b\\`x`'];
    const paths = ['dist', '?HOME/**', 'a?1?.?c,h?', 'a?.c', 'a?.h', 'b??x?', '.quorate-outputs'];
    expect(responseFor({ outputs })).toMatchObject({ artifacts: [{ paths }] });
  });

  it('masks secrets and tokens, and needs no repository', () => {
    const { variables } = responseFor({ env: { CI_JOB_STATUS: 'x', A: '1' } });
    const masked = variables.filter(({ masked: is }) => is).map(({ key }) => key);
    expect(masked).toEqual(['KEY', 'QUORATE_TOKEN', 'CI_JOB_TOKEN']);
    expect(variables).toContainEqual(expect.objectContaining({ key: 'GIT_STRATEGY', value: 'empty' }));
    expect(variables.some(({ key }) => key === 'CI_JOB_STATUS')).toBe(false);
  });

  it('protects values from runners that expand all variables', () => {
    const { variables } = responseFor({}, {});
    expect(variables.find(({ key }) => key === 'KEY')).toMatchObject({ value: 'se$$cret', raw: false });
  });

  it('has its image, services and timeout', () => {
    const image = { name: 'debian:12', entrypoint: [], user: 'me' };
    const services = [{ image: 'postgres:16', alias: 'db', aliases: ['main_db'], env: { A: '1' } }];
    expect(responseFor({ image, services, timeout: '90s' })).toMatchObject({
      image: { name: 'debian:12', entrypoint: [], executor_opts: { docker: { user: 'me' } } },
      services: [{ name: 'postgres:16', alias: 'db,main_db', variables: [{ key: 'A', value: '1' }] }],
      runner_info: { timeout: 90 },
    });
  });

  it.each<[string, Partial<JobSpec>, string | null]>([
    ['a plain command', {}, null],
    ['a program that `exec` takes as an option', { command: ['-c'] }, 'command'],
    ['a program that `env` takes as a variable', { command: ['/a=b/run'], env: { PATH: '/bin' } }, 'command'],
    ['the same program without `env`', { command: ['/a=b/run'] }, null],
    ['an image of Docker Hub', { image: 'debian:12' }, null],
    ['an image of this cluster', { image: 'team/app' }, 'the image team/app'],
    ['caches and limits', { caches: [{ key: 'k', path: 'a' }], limits: { processes: 3 } }, 'caches, limits'],
  ])('is refused if the runner does not support its spec: %s', (_what, spec, reason) => {
    const why = whyUnsupported({ command: ['true'], ...spec });
    if (reason === null) expect(why).toBeNull();
    else expect(why).toContain(reason);
  });
});
