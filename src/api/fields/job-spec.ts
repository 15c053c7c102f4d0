import type { batchLineSchema, namedJobSchema } from '../../jobs/batch-line.ts';
import type { inputsSchema } from '../../jobs/files.ts';
import type { dependencySchema, jobSpecSchema, resourcesSchema, retryPolicySchema } from '../../jobs/spec.ts';
import type { Wire } from './wire.ts';

/**
 * A job as its client writes it; only `command` is needed.
 *
 * Durations are written as `"90s"`, `"10m"`, `"1h30m"` or `"7d"`, sizes as `"512MiB"` or as a number of bytes.
 */
export type JobSpec = Wire<typeof jobSpecSchema>;
export type JobInputs = Wire<typeof inputsSchema>;
export type JobResources = Wire<typeof resourcesSchema>;
export type JobDependency = Wire<typeof dependencySchema>;
export type JobRetry = Wire<typeof retryPolicySchema>;
/** A line of a batch: a job that may have a name, and may depend on lines above it by their names. */
export type BatchJobSpec = Wire<typeof batchLineSchema>;
/** A reference to a job: either by its id, or by the `ref` of an earlier line of the batch. */
export type NamedJob = Wire<typeof namedJobSchema>;
