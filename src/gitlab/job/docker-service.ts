import type { JobSpec } from '../../jobs/spec.ts';
import { EXECUTOR_LABEL } from '../../matching/hosted-runner.ts';
import { parseConstraint } from '../../resources/constraint.ts';

/** As Docker's own tags. Others with that word are often the names of branches. */
const DAEMON_TAG = /^(?:\d\d(?:\.\d+)*-)?dind(?:-rootless|-alpine[\d.]*)?$/;

/** Whether the image of a service is a Docker daemon, in any registry. Most tags of `docker` are, such as `latest`. */
export function isDockerDaemon(image: string): boolean {
  const [nameAndTag = ''] = image.slice(image.lastIndexOf('/') + 1).split('@');
  const [name = '', tag = ''] = nameAndTag.split(':');
  if (name === 'docker') return !tag.split('-').includes('cli');
  return name.split(/[-_.]/).includes('dind') || DAEMON_TAG.test(tag);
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
