import { expect, it } from 'vitest';
import { planPipeline } from '../../../../../layers/gitlab/pipelines/plan/plan-pipeline.ts';
import type { TriggerJob } from '../../../../../layers/gitlab/pipelines/plan/plan.ts';
import { planChild } from '../../../../../layers/gitlab/pipelines/run/child-pipeline.ts';
import {
  concealPrivate,
  variableOfSecret,
} from '../../../../../layers/gitlab/pipelines/variables/private-variables.ts';
import { Variables } from '../../../../../layers/gitlab/rules/job/variables.ts';
import { requestOf } from '../plan/planning.ts';

it('a child gets the variable that its parent selects by another one', async () => {
  const variables = { TO: 'LIVE', HOST_LIVE: 'www', HOST: '${HOST_${TO}}', URL: '//$HOST', TEXT: '$${TO}' };
  const trigger = { include: [{ artifact: 'child.yml', job: 'a' }] };
  const request = requestOf(JSON.stringify({ variables, a: { stage: 'build', script: ':' }, b: { trigger } }));
  const job = (await planPipeline(request)).plan!.jobs[1] as TriggerJob;
  const child = await planChild(
    { job, path: ['b'], given: request.variables, dotenv: [] },
    { ...request, known: [], readArtifact: async () => Buffer.from('c: {script: echo}') },
  );
  expect(new Variables(child.variables.pipeline).expand('$HOST $URL $TEXT')).toBe('www //www ${TO}');
});

it('a rule of a child sees the private value that its trigger job has in its environment', async () => {
  const known = [
    { key: 'DB', value: 'staging', private: true },
    { key: 'DB', value: 'production', private: true, scope: 'live' },
  ] as const;
  const trigger = { include: [{ artifact: 'child.yml', job: 'a' }] };
  const b = { environment: 'live', variables: { DB: 'eu-$DB' }, trigger };
  const request = requestOf(JSON.stringify({ a: { stage: 'build', script: ':' }, b }));
  const job = (await planPipeline(request)).plan!.jobs[1] as TriggerJob;
  const jobFor = (value: string) => ({ script: ':', rules: [{ if: `$DB == "eu-${value}"` }] });
  const config = JSON.stringify({ staging: jobFor('staging'), production: jobFor('production') });
  const child = await planChild(
    { job, path: ['b'], given: { ...request.variables, project: concealPrivate(known).variables }, dotenv: [] },
    { ...request, known, readArtifact: async () => Buffer.from(config) },
  );
  expect(child.plan.jobs.map(({ name }) => name)).toEqual(['production']);
  expect(JSON.stringify(child.variables)).not.toContain('production');
});

it('a rule of a child compares the public part of a forwarded value, unless unknown parts are refused', async () => {
  const trigger = { include: [{ artifact: 'child.yml', job: 'a' }] };
  const b = { variables: { URL: 'https://$TOKEN@host' }, trigger };
  const request = requestOf(JSON.stringify({ a: { stage: 'build', script: ':' }, b }));
  const job = (await planPipeline(request)).plan!.jobs[1] as TriggerJob;
  const config = JSON.stringify({ c: { script: ':', rules: [{ if: '$URL =~ /^https:/' }] } });
  const plan = (refusesUnknownParts: boolean) =>
    planChild(
      { job, path: ['b'], given: { ...request.variables, project: [variableOfSecret('TOKEN')] }, dotenv: [] },
      { ...request, known: [], refusesUnknownParts, readArtifact: async () => Buffer.from(config) },
    );
  expect((await plan(false)).plan.jobs).toHaveLength(1);
  await expect(plan(true)).rejects.toThrow('is in a secret');
});

it('a private variable that a parent has forwarded overrides one of the next trigger job', async () => {
  const configWith = (value: string) => {
    const trigger = { include: [{ artifact: 'child.yml', job: 'a' }], forward: { pipeline_variables: true } };
    return JSON.stringify({ a: { stage: 'build', script: ':' }, b: { variables: { TOKEN: value }, trigger } });
  };
  const request = requestOf(configWith('$TOKEN'));
  const sources = { ...request, known: [], readArtifact: async () => Buffer.from(configWith('other')) };
  const job = (await planPipeline(request)).plan!.jobs[1] as TriggerJob;
  const given = { ...request.variables, project: [variableOfSecret('TOKEN')] };
  const child = await planChild({ job, path: ['b'], given, dotenv: [] }, sources);
  const inner = { job: child.plan.jobs[1] as TriggerJob, path: ['b', 'b'], given: child.variables, dotenv: [] };
  const { plan, variables } = await planChild(inner, sources);
  expect(Variables.ofJob(variables, plan.jobs[0]!).parts('$TOKEN')).toMatchObject([{ stored: true, value: 'TOKEN' }]);
});
