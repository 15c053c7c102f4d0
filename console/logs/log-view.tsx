import type { VNode } from 'preact';
import { useRef } from 'preact/hooks';
import type { AttemptView, JobView } from '../../src/api/views/job-view.ts';
import { client } from '../api/client.ts';
import { useQuery } from '../api/use-query.ts';
import { Empty } from '../ui/page.tsx';
import { Loaded } from '../ui/problem.tsx';
import { LogPanel } from './log-panel.tsx';

/** A running log is polled, because a stream for each tab would use up the six connections that a browser allows. */
const POLL_MS = 250;

interface LogViewProps {
  readonly job: JobView;
  /** The number of the attempt to show. The default is the latest. */
  readonly attempt?: number | undefined;
}

export function LogView({ job, attempt }: LogViewProps): VNode {
  const shown = attempt === undefined ? job.attempts.at(-1) : job.attempts.find((one) => one.attempt === attempt);
  if (shown !== undefined) return <AttemptLog key={`${job.id}/${shown.attempt}`} job={job.id} attempt={shown} />;
  if (attempt !== undefined) return <Empty title={`The job has no attempt ${attempt}`} />;
  return (
    <Empty
      title={
        job.finalAt === null ? 'The log appears here when the job starts' : 'The job never started, so it has no log'
      }
    />
  );
}

function AttemptLog({ job, attempt }: { readonly job: string; readonly attempt: AttemptView }): VNode {
  const isComplete = useRef(false);
  const query = useQuery(
    [job, attempt.attempt],
    async (signal) => {
      const outline = await client.jobs.logOutline(job, { attempt: attempt.attempt }, { signal });
      isComplete.current = outline.isComplete;
      return outline;
    },
    isComplete.current ? {} : { everyMs: POLL_MS },
  );
  const hasFailed = attempt.state === 'failed' || attempt.state === 'timedOut' || attempt.state === 'lost';
  return (
    <Loaded query={query}>
      {(outline) =>
        outline.lineCount === 0 ? (
          <Empty title={outline.isComplete ? 'The job wrote no output' : 'No output yet'} />
        ) : (
          <LogPanel job={job} outline={outline} hasFailed={hasFailed} />
        )
      }
    </Loaded>
  );
}
