import { beforeEach } from 'vitest';
import { StuckJobWatch } from './stuck-jobs.ts';

/** Runs before each file that starts nodes. */

beforeEach(({ task, onTestFinished }) => {
  if (task.meta.hasStuckJobs) return;
  const watch = new StuckJobWatch();
  onTestFinished(() => {
    const stuck = watch.end();
    if (stuck !== null && task.result?.state === 'fail') throw stuck;
  });
});
