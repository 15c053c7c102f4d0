/**
 * The statuses of a pipeline. With `manual`, nothing runs and a job waits to be played. The last four are final, until
 * a retry.
 */
export const PIPELINE_STATUSES = ['running', 'manual', 'success', 'failed', 'canceled', 'skipped'] as const;

export type PipelineStatus = (typeof PIPELINE_STATUSES)[number];

/**
 * The statuses of a job. A `blocked` job waits for other jobs, and a `ready` one is about to be submitted. `running`
 * includes waiting in the cluster.
 */
export const PIPELINE_JOB_STATUSES = ['blocked', 'ready', ...PIPELINE_STATUSES] as const;

export type PipelineJobStatus = (typeof PIPELINE_JOB_STATUSES)[number];
