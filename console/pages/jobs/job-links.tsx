import type { VNode } from 'preact';
import type { TestRunView } from '../../../src/api/views/generated-layer-types.ts';
import type { JobView } from '../../../src/api/views/job-view.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { pipelineLabel } from '../../../src/api/wording/pipeline-number.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo } from '../../routing/location.ts';
import { State } from '../../ui/state.tsx';

const TEST_RUNS_SHOWN = 8;

/** Returns the test runs that a job has started or reported and, if the job is a test worker, the run it works for. */
export function useTestRunsOf({ id, group, project }: JobView): readonly TestRunView[] {
  const filters = group === null ? [{ job: id }] : [{ group, project }, { job: id }];
  const concerns = (run: TestRunView | null): boolean => run?.job === id || (group !== null && run?.group === group);
  const { value = [] } = useQuery(
    filters,
    (signal) =>
      Promise.all(filters.map((filter) => client.testRuns.list({ ...filter, limit: TEST_RUNS_SHOWN + 1 }, { signal }))),
    { on: (event) => event.kind === 'testRun' && concerns(event.testRun) },
  );
  return value.flatMap(({ items }) => items);
}

export function TestRunLinks({ runs, job }: { readonly runs: readonly TestRunView[]; readonly job: JobView }): VNode {
  return (
    <span class="row">
      {runs.slice(0, TEST_RUNS_SHOWN).map((run) => (
        <span key={run.id}>
          <State state={run.state} isCompact /> <a href={pathTo(['tests', run.id])}>{run.suite}</a>
          {run.job === job.id && job.attempts.length > 1 && <small> attempt {run.attempt}</small>}
        </span>
      ))}
      {runs.length > TEST_RUNS_SHOWN && <a href={pathTo(['jobs', job.id], { tab: 'children' })}>and more</a>}
    </span>
  );
}

export function PipelineLink({ id }: { readonly id: string }): VNode {
  const { value } = useQuery([id], (signal) => client.pipelines.get(id, { signal }));
  return <a href={pathTo(['pipelines', id])}>{(value && pipelineLabel(value)) || shortId(id)}</a>;
}
