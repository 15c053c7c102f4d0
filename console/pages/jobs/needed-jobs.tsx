import type { VNode } from 'preact';
import type { JobTimesView } from '../../../src/api/views/job-times-view.ts';
import type { JobView } from '../../../src/api/views/job-view.ts';
import { shortId } from '../../../src/base/object-names.ts';
import { shorten } from '../../../src/base/text.ts';
import type { QueryOf } from '../../../src/client/http/calls.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo } from '../../routing/location.ts';
import { State } from '../../ui/state.tsx';

const JOBS_SHOWN = 8;

/** The first few of the jobs that a job waits for. */
export interface NeededJobs {
  /** `job` is undefined while it is read, and if it was never submitted or is no longer stored. */
  readonly shown: readonly { readonly name: string; readonly job: JobTimesView | undefined }[];
  /** The number of further jobs that are not shown. */
  readonly omitted: number;
  readonly isLoaded: boolean;
}

interface Wanted {
  /** The name to show if the job is not found. */
  readonly name: string;
  readonly filter: QueryOf<'GET /v1/job-times'>;
}

/** Reads the jobs in the `dependsOn` of a job's spec. */
export function useDependencies({ spec: { dependsOn = [] } }: JobView): NeededJobs {
  return useNeededJobs(dependsOn.map(({ job }) => ({ name: shortId(job), filter: { shortId: job } })));
}

/**
 * Reads the jobs that a pipeline's job `needs`. For a retried need, it reads the last job submitted before the given
 * job.
 */
export function useNeeds({ id, group }: JobView, names: readonly string[]): NeededJobs {
  const before = { group: group ?? undefined, cursor: id };
  return useNeededJobs(names.map((name) => ({ name, filter: { ...before, name: shorten(name) } })));
}

function useNeededJobs(all: readonly Wanted[]): NeededJobs {
  const wanted = all.slice(0, JOBS_SHOWN);
  const find = async ({ filter }: Wanted, signal: AbortSignal): Promise<JobTimesView | undefined> =>
    (await client.call('GET /v1/job-times', { query: { ...filter, limit: 1 }, signal })).items[0];
  const { value: jobs } = useQuery(wanted, (signal) => Promise.all(wanted.map((one) => find(one, signal))), {
    on: ({ subject }): boolean => jobs?.some((job) => job?.id === subject) === true,
  });
  return {
    shown: wanted.map(({ name }, at) => ({ name, job: jobs?.[at] })),
    omitted: all.length - wanted.length,
    isLoaded: jobs !== undefined,
  };
}

export function NeededJobLinks({ needed: { shown, omitted } }: { readonly needed: NeededJobs }): VNode {
  return (
    <span class="row">
      {shown.map(({ name, job }) =>
        job === undefined ? (
          <span>{name}</span>
        ) : (
          <span>
            <State state={job.state} isCompact /> <a href={pathTo(['jobs', job.id])}>{job.title}</a>
          </span>
        ),
      )}
      {omitted > 0 && `and ${omitted} more`}
    </span>
  );
}
