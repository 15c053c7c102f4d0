import { isJobId, type JobId } from '../../../../src/base/ids.ts';

/** Identifies one output of one attempt of an action. */
export interface LogStreamName {
  readonly job: JobId;
  readonly attempt: number;
  readonly stream: 'stdout' | 'stderr';
}

const NAME = /^operations\/([^/]+)\/logstreams\/(stdout|stderr)-([1-9]\d{0,8})$/;

/**
 * The form is `operations/JOB/logstreams/stdout-1`, since the API places streams below the resource that they belong
 * to.
 */
export function formatLogStream({ job, attempt, stream }: LogStreamName): string {
  return `operations/${job}/logstreams/${stream}-${attempt}`;
}

/** Null when the name is not that of a log stream. */
export function parseLogStream(name: string): LogStreamName | null {
  const [, job = '', stream, attempt] = NAME.exec(name) ?? [];
  if (!isJobId(job) || (stream !== 'stdout' && stream !== 'stderr')) return null;
  return { job, attempt: Number(attempt), stream };
}
