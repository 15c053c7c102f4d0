import { ENVIRONMENT_LABEL } from '../../../../src/jobs/debug-copy.ts';
import type { JobId } from '../../../../src/base/ids.ts';
import type { Timestamp } from '../../../../src/base/time.ts';
import type { Pipeline } from './pipeline.ts';

/** The labels of a job with an environment. The action is absent if it is `start`. */
export const ENVIRONMENT_LABELS = { name: ENVIRONMENT_LABEL, action: 'environment.action' } as const;

/** The action of a job that has only the environment of a trigger job above it. */
export const INHERITED_ACTION = 'inherited';

/** The last job that has deployed to an environment and has succeeded. */
export interface Deployment extends Pick<Pipeline, 'project' | 'repository' | 'ref' | 'commit' | 'localChanges'> {
  readonly environment: string;
  readonly pipeline: Pipeline['id'];
  readonly job: JobId;
  readonly endedAt: Timestamp;
}

export function deploymentKey(deployment: Pick<Deployment, 'project' | 'repository' | 'environment'>): string {
  return JSON.stringify([deployment.project, deployment.repository ?? '', deployment.environment]);
}
