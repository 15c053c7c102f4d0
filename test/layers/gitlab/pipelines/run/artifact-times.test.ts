import { expect, it } from 'vitest';
import { depthsOf, timesByDepth, timesOfHits } from '../../../../../layers/gitlab/pipelines/run/artifact-times.ts';
import type { PipelineState } from '../../../../../layers/gitlab/pipelines/run/pipeline-state.ts';

const hit = (at: number) => ({
  depth: 0,
  submittedAt: at - 5,
  endedAt: at,
  isReused: true,
  listsModes: true,
});
const ran = (submittedAt: number, endedAt: number) => ({ ...hit(endedAt), submittedAt, isReused: false });

it.each([
  ['hits in one second', [hit(10_000), hit(10_020), hit(10_040)]],
  ['a hit after a job that has run', [ran(8000, 10_000), hit(10_000)]],
  ['a job that runs in the second of a hit', [hit(9999), hit(10_100), hit(10_120), ran(10_130, 10_400), hit(10_420)]],
  ['a hit between two jobs in one second', [ran(8000, 10_050), hit(10_100), ran(10_130, 12_000)]],
])('keeps the order of %s', (_, producers) => {
  const times = timesOfHits(producers);
  // The artifacts of a job that has run are from any whole second between its submission and its end.
  const ranges = producers.map((producer) => {
    const time = times.get(producer);
    const given = time?.kind === 'at' ? time.seconds * 1e9 + time.nanoseconds : undefined;
    const [from, to] = [producer.submittedAt, producer.endedAt].map((ms) => given ?? Math.floor(ms / 1000) * 1e9);
    return { from: from!, to: to! };
  });
  for (const [at, { from }] of ranges.entries()) if (at > 0) expect(from).toBeGreaterThan(ranges[at - 1]!.to);
});

it('leaves the times of a pipeline without hits', () => {
  expect(timesOfHits([ran(8000, 10_050), ran(10_130, 12_000)]).size).toBe(0);
});

it('gives each depth its own second, and jobs that can run together the same one', () => {
  const job = (name: string, stage: string, needs: string[] | null = null, child: object | null = null) => ({
    path: name.split('>'),
    planned: { name, stage, needs },
    child,
  });
  const jobs = [
    job('link a', 'build', ['compile a']),
    job('compile a', 'build'),
    job('compile b', 'build'),
    job('link b', 'build', ['compile b']),
    job('pack', 'test', [], { jobs: [job('pack>sign', 'test')] }),
  ];
  const depths = depthsOf({ jobs } as unknown as PipelineState);
  const producers = ['compile a', 'compile b', 'link a', 'link b', 'pack > sign'].map((name) => ({
    ...hit(0),
    depth: depths.get(name)!,
  }));
  expect([...timesByDepth(producers).values()].map(({ seconds }) => seconds)).toEqual([2, 2, 1, 1, 0]);
});
