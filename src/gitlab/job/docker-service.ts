import type { JobSpec } from '../../jobs/spec.ts';
import { EXECUTOR_LABEL } from '../../matching/hosted-runner.ts';
import { parseConstraint } from '../../resources/constraint.ts';

/** Whether the image of a service is a Docker daemon, in any registry. Most tags of `docker` are, such as `latest`. */
export function isDockerDaemon(image: string): boolean {
  const [nameAndTag = ''] = image.slice(image.lastIndexOf('/') + 1).split('@');
  const words = nameAndTag.split(/[-_.:]/);
  return words.includes('dind') || (nameAndTag.split(':')[0] === 'docker' && !words.includes('cli'));
}

/** GitLab has no keyword for privileges. On a gitlab-runner, its own configuration decides. */
export function withPrivilegedDaemons(spec: JobSpec): JobSpec {
  const { services, constraints = [] } = spec;
  if (!services?.some(({ image }) => isDockerDaemon(image)) || constraints.some(selectsHostedRunner)) return spec;
  return { ...spec, services: services.map((one) => (isDockerDaemon(one.image) ? { ...one, privileged: true } : one)) };
}

function selectsHostedRunner(constraint: string): boolean {
  const { label, operator } = parseConstraint(constraint);
  return label === EXECUTOR_LABEL && operator === 'in';
}
