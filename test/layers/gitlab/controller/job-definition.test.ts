import { hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { toCommitView } from '../../../../layers/gitlab/controller/thread/commit-view.ts';
import { readJobDefinition } from '../../../../layers/gitlab/controller/thread/job-definition.ts';
import type { OtherSources } from '../../../../layers/gitlab/pipelines/config/config.ts';
import { planPipeline } from '../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import { fullName, hashJobPath } from '../../../../layers/gitlab/pipelines/run/pipeline-state.ts';
import { PIPELINE_LABELS } from '../../../../layers/gitlab/pipelines/run/record.ts';
import type { GivenVariables } from '../../../../layers/gitlab/rules/job/variables.ts';
import type { JobView } from '../../../../src/api/views/views.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';

const GROUP = 'pipeline-1';
const NO_VARIABLES: GivenVariables = { predefined: [], project: [], pipeline: [] };

/** The records and jobs of one pipeline, and a client that reads them. */
class FakePipeline {
  readonly labels: Record<string, string> = {};
  readonly #blobs = new Map<string, Buffer>();
  readonly #jobs: JobView[] = [];

  store(record: object): string {
    const bytes = Buffer.from(JSON.stringify({ version: 1, ...record }));
    this.#blobs.set(hash('sha256', bytes), bytes);
    return `sha256:${hash('sha256', bytes)}`;
  }

  async storePlan(config: object, variables = NO_VARIABLES): Promise<string> {
    const { plan } = await planPipeline({
      root: { kind: 'file', path: 'ci.yml' },
      inputs: {},
      repository: { paths: async () => [], read: async () => Buffer.from(JSON.stringify(config)) },
      others: {} as OtherSources,
      variables,
      changes: async () => null,
    });
    return this.store({ plan, variables });
  }

  submit(path: readonly string[], labels: Record<string, string> = {}, some: Partial<JobView> = {}): string {
    const id = `job-${this.#jobs.length}`;
    const spec = { name: fullName({ path }), labels: { [PIPELINE_LABELS.job]: hashJobPath(path), ...labels } };
    const submittedAt = new Date(this.#jobs.length).toISOString();
    this.#jobs.unshift({ id, group: GROUP, parent: null, submittedAt, spec, ...some } as JobView);
    return id;
  }

  definitionOf(job: string) {
    const client = {
      groups: { get: async () => ({ labels: this.labels }) },
      blobs: { get: async (name: string) => [this.#blobs.get(name)] },
      jobs: {
        get: async (id: string) => this.#jobs.find((one) => one.id === id),
        all: ({ labels }: { labels: Record<string, string> }) =>
          this.#jobs.filter(({ spec }) => spec.labels?.[PIPELINE_LABELS.job] === labels[PIPELINE_LABELS.job]),
      },
    };
    return readJobDefinition(client as unknown as QuorateClient, GROUP, job);
  }

  async variablesOf(job: string): Promise<Record<string, string | null>> {
    const { variables } = await this.definitionOf(job);
    return Object.fromEntries(variables.map(({ key, value }) => [key, value]));
  }
}

async function pipelineOf(config: object, variables?: GivenVariables): Promise<FakePipeline> {
  const pipeline = new FakePipeline();
  pipeline.labels[PIPELINE_LABELS.record] = await pipeline.storePlan(config, variables);
  return pipeline;
}

describe('the definition of a job', () => {
  it('has the script, needs and variables of its instance of a matrix', async () => {
    const pipeline = await pipelineOf({
      lint: { script: 'true' },
      build: {
        needs: ['lint'],
        before_script: 'prepare',
        script: ['make $OS'],
        after_script: 'clean',
        variables: { TARGET: 'app-$OS-$FROM_DOTENV' },
        parallel: { matrix: [{ OS: ['linux', 'macos'] }] },
      },
    });
    const definition = await pipeline.definitionOf(pipeline.submit(['build: [macos]']));
    expect(definition).toMatchObject({ needs: ['lint'], script: ['prepare', 'make $OS'], afterScript: ['clean'] });
    expect(definition.variables.filter(({ source }) => source !== 'predefined')).toEqual([
      { key: 'TARGET', value: 'app-macos-$FROM_DOTENV', source: 'configuration' },
      { key: 'OS', value: 'macos', source: 'configuration' },
    ]);
  });

  it('has no private value, also not within other variables', async () => {
    const project = [
      { key: 'TOKEN', value: 'hidden-token', private: true },
      { key: 'OTHER', value: 'hidden-scope', scope: 'production' },
    ] as const;
    const config = { a: { script: 'true', variables: { HEADER: 'Bearer $TOKEN' } } };
    const pipeline = await pipelineOf(config, { ...NO_VARIABLES, project });
    const job = pipeline.submit(['a']);
    expect(await pipeline.variablesOf(job)).toMatchObject({ TOKEN: null, HEADER: 'Bearer ${TOKEN}' });
    expect(JSON.stringify(await pipeline.definitionOf(job))).not.toContain('hidden');
  });

  it('comes from the child pipeline that the job ran in, although its trigger job was retried', async () => {
    const pipeline = await pipelineOf({ t: { trigger: { include: 'child.yml' } } });
    const jobs: string[] = [];
    for (const script of ['first', 'second']) {
      const child = await pipeline.storePlan({ a: { script: 'true' }, b: { needs: ['a'], script } });
      pipeline.submit(['t'], { [PIPELINE_LABELS.child]: child });
      jobs.push(pipeline.submit(['t', 'b']));
    }
    expect(await Promise.all(jobs.map((job) => pipeline.definitionOf(job)))).toMatchObject([
      { script: ['first'], needs: ['t > a'] },
      { script: ['second'], needs: ['t > a'] },
    ]);
  });

  it('has the variables with which its generation was played', async () => {
    const pipeline = await pipelineOf({ deploy: { script: 'true', when: 'manual', variables: { TO: 'nowhere' } } });
    const play = (value: string) => ({
      [hashJobPath(['deploy'])]: { generation: 1, variables: [{ key: 'TO', value }] },
    });
    pipeline.labels[PIPELINE_LABELS.decisions] = pipeline.store({
      retried: {},
      reset: play('staging'),
      played: play('live'),
    });
    expect(await pipeline.variablesOf(pipeline.submit(['deploy']))).toMatchObject({ TO: 'staging' });
    const again = pipeline.submit(['deploy'], { [PIPELINE_LABELS.generation]: '1' });
    expect(await pipeline.variablesOf(again)).toMatchObject({ TO: 'live' });
  });

  it.each([{ group: 'pipeline-2' }, { parent: 'job-9' }])(
    'is not found for a job with its label and %o',
    async (some) => {
      const pipeline = await pipelineOf({ a: { script: 'true' } });
      await expect(pipeline.definitionOf(pipeline.submit(['a'], {}, some))).rejects.toMatchObject({ code: 'notFound' });
    },
  );
});

describe('the commit of a pipeline', () => {
  const commitOf = (values: Record<string, string>) =>
    toCommitView({ ...NO_VARIABLES, predefined: Object.entries(values).map(([key, value]) => ({ key, value })) });

  it.each([
    ['https://git.example/shop/web', 'https://git.example/shop/web/commit/abc'],
    ['http://user:password@git.example:8080/web/', 'http://git.example:8080/web/commit/abc'],
    ['https://localhost/local/folder', null],
    ['javascript:alert(1)//', null],
    ['', null],
  ])('in the project %s has the link %s', (project, url) => {
    const values = { CI_COMMIT_SHA: 'abc', CI_COMMIT_AUTHOR: 'Ada <ada@example.org>', CI_PROJECT_URL: project };
    expect(commitOf(values)).toEqual({ sha: 'abc', author: 'Ada <ada@example.org>', url });
  });

  it('is null for a folder without commits', () => {
    expect(commitOf({ CI_COMMIT_SHA: '0'.repeat(40) })).toBeNull();
  });
});
