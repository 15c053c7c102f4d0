import { describe, expect, it } from 'vitest';
import { needsOf } from '../../console/pages/pipelines/plan.ts';
import { shownTimes } from '../../console/pictures/bar.ts';
import { jobAfterEvent, jobSpans } from '../../console/shared/job-times.ts';
import { lastAttemptTimes } from '../../src/api/views/attempt-times.ts';
import type { PipelineJobView } from '../../src/api/views/generated-layer-types.ts';
import type { JobTimesView } from '../../src/api/views/job-times-view.ts';
import type { JobState } from '../../src/jobs/job.ts';

const at = (ms: number) => new Date(ms).toISOString();
const NEW: JobTimesView = {
  id: 'a',
  title: 'a',
  state: 'queued',
  dependsOn: [],
  submittedAt: at(10),
  finalAt: null,
  attempts: [],
  index: 1,
};

function after(...events: readonly (readonly [JobState, attempt: number, ms: number])[]): JobTimesView {
  return events.reduce((job, [state, attempt, ms]) => jobAfterEvent(job, { state, attempt }, at(ms)), NEW);
}

describe('the spans of a job', () => {
  it('follow its events through two attempts', () => {
    const job = after(
      ['assigned', 1, 11],
      ['running', 1, 12],
      ['waiting', 1, 15],
      ['running', 2, 20],
      ['succeeded', 2, 30],
    );
    expect(jobSpans(job)).toEqual([
      { kind: 'waiting', from: 10, to: 12 },
      { kind: 'running', from: 12, to: 15, state: 'failed' },
      { kind: 'waiting', from: 15, to: 20 },
      { kind: 'running', from: 20, to: 30, state: 'succeeded' },
    ]);
  });

  it('show the wait for the first attempt, and the duration of the last one without the storing of its files', () => {
    const attempts = [
      { state: 'failed', startedAt: at(12), endedAt: at(15) },
      { state: 'succeeded', startedAt: at(20), endedAt: at(27) },
    ] as const;
    const spans = jobSpans({ ...NEW, state: 'succeeded', finalAt: at(30), attempts });
    expect(spans.at(-1)).toMatchObject({ kind: 'running', to: 27 });
    expect(shownTimes({ spans }, 100)).toEqual({ waiting: 2, running: 7 });
    expect(lastAttemptTimes([...attempts, { startedAt: null, endedAt: null }])).toEqual({
      startedAt: at(20),
      endedAt: at(27),
    });
  });

  it('begin when its dependencies have ended', () => {
    expect(jobSpans(NEW, Infinity)).toEqual([]);
    expect(jobSpans(NEW, 14)).toEqual([{ kind: 'waiting', from: 14, to: null }]);
  });

  it('end when it is cancelled in the queue', () => {
    expect(jobSpans(after(['cancelled', 0, 13]))).toEqual([{ kind: 'waiting', from: 10, to: 13 }]);
  });
});

it('makes a job of a pipeline wait for the last jobs of earlier stages, unless it has needs', () => {
  const job = (name: string, stage: string, needs: string[] | null = null, child: unknown = null) =>
    ({ name, path: name.split(' > '), stage, needs, child }) as unknown as PipelineJobView;
  const items = [
    job('api', 'build'),
    job('docs', 'build'),
    job('unit', 'test', ['api']),
    job('search', 'test', [], { stages: ['test'] }),
    job('search > index', 'test'),
    job('search > query', 'test', ['index']),
    job('staging', 'deploy'),
  ];
  const stages = ['build', 'empty', 'test', 'deploy'].map((name) => ({ name, status: 'success' as const }));
  expect(Object.fromEntries(needsOf({ stages, items }))).toEqual({
    api: [],
    docs: [],
    unit: ['api'],
    search: [],
    'search > index': ['search'],
    'search > query': ['search > index'],
    staging: ['docs', 'unit', 'search'],
  });
});
