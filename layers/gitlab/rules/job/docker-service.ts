import { isDockerDaemon } from '../../../../src/content/images/docker-daemon.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { EXECUTOR_LABEL } from '../../../../src/matching/hosted-runner.ts';
import { parseConstraint } from '../../../../src/resources/constraint.ts';

/**
 * Makes the services that are Docker daemons privileged, since GitLab has no keyword for that. A job for a
 * gitlab-runner is left as it is, because the configuration of that runner decides.
 */
export function withPrivilegedDaemons(spec: JobSpec): JobSpec {
  const { services, constraints = [] } = spec;
  if (!services?.some(({ image }) => isDockerDaemon(image)) || constraints.some(selectsHostedRunner)) return spec;
  return {
    ...spec,
    services: services.map((service) => (isDockerDaemon(service.image) ? { ...service, privileged: true } : service)),
  };
}

/**
 * Returns the warning for a Docker daemon that runs without privileges.
 * @param reason why the cluster has refused the privileges
 */
export function unprivilegedWarning(image: string, reason: string): string {
  return `the service ${image} runs without privileges, so the job cannot use Docker: ${reason}`;
}

function selectsHostedRunner(constraint: string): boolean {
  const { label, operator } = parseConstraint(constraint);
  return label === EXECUTOR_LABEL && operator === 'in';
}
