import { expect, it } from 'vitest';
import {
  depthsOf,
  earliestStart,
  timesByDepth,
  timesOfHits,
} from '../../../../../layers/gitlab/pipelines/run/artifact-times.ts';
import type { PipelineState } from '../../../../../layers/gitlab/pipelines/run/pipeline-state.ts';

const hit = (endedAt: number) => ({
  depth: 0,
  endedAt,
  outOfTurnAt: null,
  isReused: true,
  listsModes: true,
});
const ran = (endedAt: number) => ({ ...hit(endedAt), isReused: false });

it('dates only the artifacts of hits', () => {
  expect([...timesOfHits([ran(9000), hit(10_050)]).values()]).toEqual([{ kind: 'at', seconds: 10 }]);
});

it('gives a hit a second that no job before or after it has', () => {
  expect(earliestStart([hit(9500), ran(10_050)], true)).toBe(11_000);
  expect(earliestStart([hit(9500), ran(10_050)], false)).toBe(10_000);
  expect(earliestStart([ran(10_050)], false)).toBe(0);
});

it('gives each depth its own second, and jobs that can run together the same one', () => {
  const job = (name: string, stage: string, needs: string[] | null = null, child: object | null = null) => ({
    path: name.split('>'),
    planned: { name, stage, needs, startInMs: name === 'delayed' ? 1000 : 0 },
    child,
  });
  const jobs = [
    job('link a', 'build', ['compile a']),
    job('compile a', 'build'),
    job('compile b', 'build'),
    job('link b', 'build', ['compile b']),
    job('lint', 'test', []),
    job('delayed', 'test', []),
    job('pack', 'test', null, { jobs: [job('pack>sign', 'test')] }),
  ];
  const depths = depthsOf({ jobs } as unknown as PipelineState);
  const producers = ['compile a', 'compile b', 'link a', 'link b', 'lint', 'pack > sign', 'delayed'].map((name) => ({
    ...hit(0),
    depth: depths.get(name)!,
  }));
  expect([...timesByDepth(producers).values()].map(({ seconds }) => seconds)).toEqual([4, 4, 3, 3, 4, 2, 1]);
});

it('dates a played or retried job after those that had run before, and before those that follow it', () => {
  const producers = [
    { ...ran(3000), depth: 1, outOfTurnAt: 2500 },
    { ...ran(2000), depth: 2 },
    { ...ran(4000), depth: 3 },
  ];
  expect([...timesByDepth(producers).values()].map(({ seconds }) => seconds)).toEqual([2, 3, 1]);
});
