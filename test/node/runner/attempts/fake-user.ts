import type { EndCause } from '../../../../node/runner/attempts/job-process.ts';
import type { ResourceUser } from '../../../../node/runner/attempts/resource-users.ts';
import { USUAL_LIMITS } from '../../../../src/jobs/attempt-limits.ts';
import { type Resources, ZERO } from '../../../../src/resources/resources.ts';
import { randomJob } from '../support.ts';

export function fakeUser(
  requested: Partial<Resources>,
  more: Partial<ResourceUser> = {},
): ResourceUser & { readonly kills: readonly EndCause[] } {
  const kills: EndCause[] = [];
  const job = randomJob();
  return {
    key: { job, attempt: 1 },
    folder: job,
    startedAt: performance.now(),
    limits: USUAL_LIMITS,
    isPlain: true,
    requested: () => ({ ...ZERO, ...requested }),
    pids: () => [],
    kill: (cause) => void kills.push(cause),
    kills,
    ...more,
  };
}
