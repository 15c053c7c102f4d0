import type { VNode } from 'preact';
import type { JobView } from '../../src/api/views/job-view.ts';

interface LogViewProps {
  readonly job: JobView;
  /** Its number. Default: the latest. */
  readonly attempt?: number | undefined;
}

export function LogView({ job, attempt }: LogViewProps): VNode {
  return <p>{`${job.id} ${attempt}`}</p>;
}
