import { stripVTControlCharacters } from 'node:util';
import { beforeAll, describe, expect, it } from 'vitest';
import { flattenJobs, type PipelineReport } from '../../../layers/gitlab/pipelines/results/pipeline-report.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { startHere } from '../../support/command-line/command-here.ts';
import { useCluster } from '../../support/nodes/use-cluster.ts';
import { comparable, EXAMPLES, type ExpectedJob } from '../../support/workloads/example-pipelines.ts';

const cluster = useCluster({ size: 3, flags: ['--cpu', '2'] });
let env: Record<string, string>;
let client: QuorateClient;

beforeAll(async () => {
  const files = await Promise.all(cluster().nodes.map((node) => node.requireFile()));
  env = { QUORATE_URL: files.map(({ http }) => http).join(','), QUORATE_TOKEN: await cluster().adminToken() };
  client = await cluster().client(...cluster().nodes);
});

const pipeline = (...args: readonly string[]) => startHere(['pipeline', ...args], env);

describe('the example', () => {
  it.concurrent.for(EXAMPLES)('$project ends as expected after $event', async ({ flags, pipeline: expected }) => {
    const { code, stdout, stderr } = await pipeline('run', '--json', '--cpu', '0.1', ...flags).ended;
    expect(stderr).toBe('');
    const actual = JSON.parse(stdout).pipeline as PipelineReport;
    expect(comparable(actual, expected)).toEqual(comparable(expected, expected));
    expect(code).toBe(expected?.ends === 'failed' ? 1 : 0);
    if (expected === null) return;
    const ids = new Map(flattenJobs(actual).map(({ name, id }) => [name, id]));
    for (const { name, prints = [], printsNot = [] } of flattenJobs(expected) as ExpectedJob[]) {
      if (prints.length + printsNot.length === 0) continue;
      const lines = stripVTControlCharacters(await cluster().node(0).api.logs(ids.get(name)!)).split('\n');
      expect(lines, name).toEqual(expect.arrayContaining([...prints]));
      expect(
        lines.filter((line) => printsNot.includes(line)),
        name,
      ).toEqual([]);
    }
    for (const { id, needs = [] } of actual.jobs.filter((job) => job.id !== undefined)) {
      const needed = actual.jobs.filter((job) => needs.includes(job.name));
      // A job with `when: always` does not wait for the others if one of its needs does not run.
      if (needed.some((job) => job.id === undefined)) continue;
      const { submittedAt } = await client.jobs.get(id!);
      for (const need of needed.filter((job) => !job.child)) {
        expect((await client.jobs.get(need.id!)).finalAt! <= submittedAt).toBe(true);
      }
    }
  });
});
