import { shortText } from '../../../../src/base/fields.ts';
import { ENVIRONMENT_LABEL } from '../../../../src/jobs/debug-copy.ts';
import type { ReceivedJob } from './received-job.ts';
import type { ServerVariables } from './server-variables.ts';

const ENVIRONMENT_VARIABLE = 'CI_ENVIRONMENT_NAME';
/** A deployment needs its label even if the name cannot be shown. */
const HIDDEN_ENVIRONMENT = '(hidden)';

/**
 * Returns the labels from which the console shows a job's commit, and links to the commit and the job at its server.
 * With the label of its environment, `quorate debug` asks before it repeats a deployment.
 */
export function commitLabels(job: ReceivedJob, values: Pick<ServerVariables, 'isPrivate'>): Record<string, string> {
  // Take the first match: if a pipeline overrides a variable, the server's own value comes before the override.
  const valueOf = (name: string): string => {
    const variable = job.variables.find(({ key }) => key === name);
    return variable?.public === true && !variable.masked ? variable.value : '';
  };
  const labels = {
    'gitlab.project': valueOf('CI_PROJECT_URL'),
    'gitlab.commit': job.git_info?.sha ?? '',
    'gitlab.author': valueOf('CI_COMMIT_AUTHOR'),
  };
  // A value that is not valid in a label is left out, so that it cannot fail the job. So is a private value.
  const isUsable = (value: string): boolean =>
    value !== '' && shortText.safeParse(value).success && !values.isPrivate(value);
  const usable = Object.fromEntries(Object.entries(labels).filter(([, value]) => isUsable(value)));
  if (!job.variables.some(({ key, value }) => key === ENVIRONMENT_VARIABLE && value !== '')) return usable;
  const environment = valueOf(ENVIRONMENT_VARIABLE);
  return { ...usable, [ENVIRONMENT_LABEL]: isUsable(environment) ? environment : HIDDEN_ENVIRONMENT };
}
