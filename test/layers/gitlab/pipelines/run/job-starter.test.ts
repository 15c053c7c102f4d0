import { describe, expect, it } from 'vitest';
import type { OtherSources } from '../../../../../layers/gitlab/pipelines/config/config.ts';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import { JobStarter } from '../../../../../layers/gitlab/pipelines/run/job-starter.ts';
import type { PipelineJobState, PipelineState } from '../../../../../layers/gitlab/pipelines/run/pipeline-state.ts';
import type { LocalSources } from '../../../../../layers/gitlab/pipelines/run/recorded-sources.ts';
import type { StoredRun } from '../../../../../layers/gitlab/pipelines/run/stored-run.ts';
import type { Problem } from '../../../../../src/api/views/views.ts';
import { ApiError } from '../../../../../src/client/http/client-error.ts';
import { isolationLabel, isPrivileged } from '../../../../../src/jobs/isolation.ts';
import type { JobSpec } from '../../../../../src/jobs/spec.ts';
import { requireOfWorkers } from '../../../../../src/jobs/worker-level.ts';

const FORBIDDEN = { status: 403, code: 'forbidden', field: 'access' };
const OLD_CLUSTER = { status: 409, code: 'needsUpgrade' };

/** @param answer returns the problem with which the cluster refuses a spec, or null @returns what starts the job */
async function prepareJob(
  job: object,
  answer: (spec: JobSpec) => object | null,
  template: Pick<JobSpec, 'access'> = {},
  event: Record<string, string> = {},
  level?: number,
  capacity?: object | ((spec: JobSpec) => object),
) {
  const predefined = Object.entries({ CI_COMMIT_BRANCH: 'main', ...event }).map(([key, value]) => ({ key, value }));
  const variables = { predefined, project: [], pipeline: [] };
  const { plan } = await planPipeline({
    root: { kind: 'file', path: 'ci.yml' },
    inputs: {},
    repository: {
      paths: async () => [],
      read: async () => Buffer.from(JSON.stringify({ a: { script: 'true', ...job } })),
    },
    others: {} as OtherSources,
    variables,
    changes: async () => null,
  });
  const run = {
    group: { project: 'default' },
    client: {
      call: async (_route: string, { body }: { body: JobSpec }) =>
        typeof capacity === 'function' ? capacity(body) : capacity,
      projects: { get: async () => ({ declaredSizes: 'use' }) },
    },
    record: {
      settings: { template, images: 'use', defaultImage: null, ...(capacity && { infeasible: 'refuse' }) },
      sources: `sha256:${'0'.repeat(64)}`,
      secrets: ['PIPELINE_1'],
    },
    async submit(_job: unknown, spec: JobSpec) {
      const refusal = answer(spec);
      if (refusal !== null) throw new ApiError({ detail: 'no', ...refusal } as Problem, '');
    },
  };
  const starter = new JobStarter(run as unknown as StoredRun, {} as LocalSources, {}, level);
  const state = { planned: plan!.jobs[0], path: ['a'], view: null, child: null } as unknown as PipelineJobState;
  return () => starter.start({ variables, jobs: [state] } as unknown as PipelineState, state);
}

/**
 * Starts a job twice.
 * @param refusal what the cluster answers to a spec with `access`
 * @returns the `access` of each submission
 */
async function submissions(
  template: Pick<JobSpec, 'access'>,
  refusal: object | null,
  specs: JobSpec[] = [],
  event: Record<string, string> = {},
) {
  const sent: string[] = [];
  function answer(spec: JobSpec): object | null {
    specs.push(spec);
    sent.push(spec.access ?? 'none');
    return spec.access === undefined ? null : refusal;
  }
  const start = await prepareJob({ variables: { CI_COMMIT_REF_PROTECTED: 'true' } }, answer, template, event);
  await start();
  await start();
  return sent;
}

describe('a job with the service docker:dind', () => {
  const INFEASIBLE = { status: 422, code: 'infeasible', field: 'services' };

  async function acceptedSpec(answer: (spec: JobSpec) => object | null): Promise<JobSpec | undefined> {
    let last: JobSpec | undefined;
    const job = { image: 'debian', services: ['docker:dind'], tags: ['fast'] };
    const start = await prepareJob(job, (spec) => answer((last = spec)));
    await start();
    return last;
  }

  it.each([{ ...FORBIDDEN, field: 'services' }, INFEASIBLE, OLD_CLUSTER])(
    'keeps its tags and runs with a warning if privileges are refused with $code',
    async (problem) => {
      const spec = await acceptedSpec((one) => (isPrivileged(one) ? { ...problem, detail: 'the reason' } : null));
      expect(spec).toMatchObject({ services: [{ image: 'docker:dind' }], constraints: ['fast == yes'] });
      expect(spec?.stdin).toMatch(/WARNING.*docker:dind runs without privileges.*the reason/);
    },
  );

  it('gives up its tags before its privileges', async () => {
    const spec = await acceptedSpec((one) => (isPrivileged(one) && one.constraints?.length ? INFEASIBLE : null));
    expect(spec).toMatchObject({ services: [{ privileged: true }], constraints: [] });
  });
});

it.each([
  [[], { platforms: [], restarting: [{ labels: {} }], needsRestart: true }],
  [
    ['fast == yes'],
    { platforms: [], restarting: [{ labels: { [isolationLabel('privileged')]: 'yes' } }], needsRestart: true },
  ],
  [['fast == yes'], { platforms: [], restarting: [{ labels: {} }] }],
  [['fast == yes'], { platforms: [] }],
])('a job with a tag has the constraints %j if the capacity for that is %j', async (constraints, capacity) => {
  const specs: JobSpec[] = [];
  const accept = (spec: JobSpec): null => {
    specs.push(spec);
    return null;
  };
  const start = await prepareJob({ tags: ['fast'] }, accept, {}, {}, undefined, capacity);
  await start();
  expect(specs).toMatchObject([{ constraints }]);
});

it('a job keeps its tag if only its declared size needs a worker that has just stopped', async () => {
  const specs: JobSpec[] = [];
  const accept = (spec: JobSpec): null => {
    specs.push(spec);
    return null;
  };
  const job = { tags: ['fast'], variables: { KUBERNETES_MEMORY_REQUEST: '8Gi' } };
  const capacity = ({ resources }: JobSpec) => ({ platforms: [], needsRestart: resources?.memory !== undefined });
  const start = await prepareJob(job, accept, {}, {}, 6, capacity);
  await start();
  expect(specs).toMatchObject([
    { constraints: ['fast == yes', requireOfWorkers('memoryRetries')], resources: { memory: expect.anything() } },
  ]);
});

it.each([
  [{ KUBERNETES_MEMORY_LIMIT: '1Gi' }, 'true'],
  [{ KUBERNETES_MEMORY_LIMIT: '' }, undefined],
  [{ KUBERNETES_CPU_REQUEST: '1' }, undefined],
])('a job with %j has the label of a declared size: %s', async (variables, label) => {
  const specs: JobSpec[] = [];
  const start = await prepareJob({ variables }, (spec: JobSpec) => (specs.push(spec), null), {}, {}, 6);
  await start();
  expect(specs[0]?.labels?.['quorate.declared-size']).toBe(label);
});

it.each([
  ['PIPELINE_1', 'start a new pipeline'],
  ['KEY', 'no secret KEY'],
])('says what to do if the secret %s is missing', async (name, advice) => {
  const specs: JobSpec[] = [];
  await submissions({}, { status: 422, code: 'unknownSecret', detail: `no secret ${name}` }, specs);
  expect(JSON.stringify(specs[1])).toContain(advice);
});

it.each([
  ['1 week', 5, '604800s'],
  ['never', 5, undefined],
  ['2 years', 5, undefined],
  ['1 week', 4, undefined],
])('keeps artifacts with expire_in: %s at level %i for %s', async (time, level, retention) => {
  const specs: JobSpec[] = [];
  function accept(spec: JobSpec): null {
    specs.push(spec);
    return null;
  }
  const start = await prepareJob({ artifacts: { paths: ['out'], expire_in: time } }, accept, {}, {}, level);
  await start();
  expect(specs.map(({ outputsRetention }) => outputsRetention)).toEqual([retention]);
});

it('marks the jobs of a protected ref by the event, whatever their configuration says', async () => {
  const specs: JobSpec[] = [];
  for (const value of ['true', 'false'])
    await submissions({ access: 'own' }, null, specs, { CI_COMMIT_REF_PROTECTED: value });
  expect(specs.map(({ labels }) => labels?.['ref.protected'])).toEqual(['true', 'true', undefined, undefined]);
});

describe('access to the project', () => {
  it('is the default, unless the pipeline was started without it', async () => {
    expect(await submissions({}, null)).toEqual(['project', 'project']);
    expect(await submissions({ access: 'own' }, null)).toEqual(['none', 'none']);
  });

  it('is left out where the token or the level of the cluster does not allow it', async () => {
    expect(await submissions({}, FORBIDDEN)).toEqual(['project', 'none', 'none']);
    expect(await submissions({}, OLD_CLUSTER)).toEqual(['project', 'project', 'none', 'project', 'none']);
  });

  it('makes a job fail that needs a stored variable which the starting job lacks, but not for a limit of the token', async () => {
    expect(await submissions({}, { ...FORBIDDEN, field: 'secrets' })).toEqual(['project', 'none', 'project', 'none']);
    await expect(submissions({}, { ...FORBIDDEN, field: 'secrets[0]' })).rejects.toMatchObject({ code: 'forbidden' });
  });

  it('is not left out if the user has asked for it', async () => {
    await expect(submissions({ access: 'project' }, FORBIDDEN)).rejects.toMatchObject({ code: 'forbidden' });
  });
});
