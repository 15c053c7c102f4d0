import { describe, expect, it } from 'vitest';
import { serve, type Served } from './serving.ts';

/** The sizes that a replica of release 0c4d90f can read in a job spec: `SIZE` in its src/base/units.ts. */
const SIZE_OF_0C4D90F = /^(\d+(?:\.\d+)?) ?([KMGT]i?B|B)?$/;

const SIZES = ['512', '1k', '1K', '512M', '1.5G', '2 T', '1Ki', '512Mi', '1Gi', '1Ti', '512MB', '512MiB', '1 GiB'];

/** The resources of each job spec that the node proposed for the log. */
function proposedResources({ core }: Served): readonly Record<string, unknown>[] {
  const found: Record<string, unknown>[] = [];
  JSON.stringify(core.calls, (key, value: unknown) => {
    if (key === 'resources') found.push(value as Record<string, unknown>);
    return value;
  });
  return found;
}

describe('sizes in job specs', () => {
  it.each([
    ['POST', '/v1/jobs', (spec: object) => ({ json: spec })],
    [
      'POST',
      '/v1/jobs/batch',
      (spec: object) => ({ body: JSON.stringify(spec), headers: { 'content-type': 'application/x-ndjson' } }),
    ],
    ['POST', '/v1/schedules', (spec: object, n: number) => ({ json: { name: `s${n}`, cron: '0 2 * * *', spec } })],
    ['PUT', '/v1/schedules/nightly', (spec: object) => ({ json: { spec } })],
  ] as const)('enter the log from %s %s only as release 0c4d90f can read them', async (method, path, requestOf) => {
    const served = await serve();
    await served.ask('POST', '/v1/schedules', {
      json: { name: 'nightly', cron: '0 2 * * *', spec: { command: ['true'] } },
    });
    for (const [n, size] of SIZES.entries()) {
      const spec = { command: ['true'], resources: { memory: size, disk: size } };
      const answer = await served.ask(method, path, requestOf(spec, n));
      expect(answer.status, answer.text).toBeLessThan(300);
    }
    const proposed = proposedResources(served);
    expect(proposed).toHaveLength(SIZES.length);
    for (const { memory, disk } of proposed) {
      expect(memory).toMatch(SIZE_OF_0C4D90F);
      expect(disk).toMatch(SIZE_OF_0C4D90F);
    }
  });

  it('keep their spelling where release 0c4d90f could read it', async () => {
    const served = await serve();
    const resources = { memory: '1 GiB', disk: 4096 };
    await served.ask('POST', '/v1/jobs', { json: { command: ['true'], resources } });
    expect(proposedResources(served)).toEqual([resources]);
  });
});
