import type { VNode } from 'preact';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { useLocation } from '../../routing/location.ts';
import { JobTable } from '../../shared/job-table.tsx';
import { Empty } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Pager } from '../../ui/table.tsx';

/** Each job takes one request. */
const PAGE = 20;

/** @param ids of the jobs that it had at the last look, whose events may name no runner any more */
export function MachineJobs({ runner, ids }: { readonly runner: string; readonly ids: readonly string[] }): VNode {
  const after = useLocation().searchParams.get('after') ?? '';
  const query = useQuery(
    [runner, after],
    async (signal) => {
      const { items } = await client.call('GET /v1/runners', { query: { id: runner }, signal });
      const rest = items[0]?.running.filter((id) => id > after) ?? [];
      const jobs = await Promise.all(
        rest
          .slice(0, PAGE)
          .map((id) => client.call('GET /v1/jobs/:id', { params: { id }, query: { consistency: 'stale' }, signal })),
      );
      return { jobs, next: rest.length > PAGE ? rest[PAGE - 1] : null };
    },
    { on: (event) => event.kind === 'job' && (event.job?.runner === runner || ids.includes(event.subject)) },
  );
  return (
    <Loaded query={query}>
      {({ jobs, next }) => (
        <>
          {jobs.length === 0 ? <Empty title="No job runs here now" /> : <JobTable jobs={jobs} />}
          <Pager next={next} />
        </>
      )}
    </Loaded>
  );
}
