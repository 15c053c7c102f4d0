import type { Workload } from '../workload.ts';
import { bazel, toolchain } from './bazel.ts';
import { cache } from './cache.ts';
import { command } from './command.ts';
import { folder } from './folder.ts';
import { idle } from './idle.ts';
import { newWorkers } from './new-workers.ts';
import { pipeline } from './pipeline.ts';
import { pythonCalls } from './python-calls.ts';
import { actions, blobs } from './remote-execution.ts';
import { shortJobs } from './short-jobs.ts';
import { submissions } from './submissions.ts';

export const WORKLOADS: readonly Workload[] = [
  shortJobs,
  submissions,
  pythonCalls,
  bazel,
  toolchain,
  actions,
  blobs,
  folder,
  cache,
  pipeline,
  command,
  idle,
  newWorkers,
];
