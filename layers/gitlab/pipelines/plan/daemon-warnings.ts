import { isDockerDaemon } from '../../../../src/content/images/docker-daemon.ts';
import type { ConfigProblem } from '../config/problem.ts';
import type { Definitions } from './definitions.ts';
import { Findings } from './findings.ts';
import { type ImageKeyword, listOf } from './keywords.ts';
import type { JobImageVariables } from './unset-in-images.ts';

/** A warning that a Docker daemon needs privileges. Only the cluster knows whether it would grant them. */
export interface DaemonWarning extends ConfigProblem {
  /** The image of the service. */
  readonly daemon: string;
}

export function isDaemonWarning(problem: ConfigProblem): problem is DaemonWarning {
  return 'daemon' in problem;
}

/** Returns one warning for each service that is a Docker daemon. */
export function daemonWarnings({ config, jobs }: Definitions, users: readonly JobImageVariables[]): DaemonWarning[] {
  // Errors of expanding a name are discarded here, because `imageWarnings` reports them.
  const ignored = new Findings(config);
  return users.flatMap(({ definition, variables }) => {
    const job = jobs.get(definition);
    return listOf<string | ImageKeyword>(job?.keywords.services).flatMap((service, index) => {
      const path = [...(job?.pathOf('services') ?? []), index];
      const daemon = ignored.attempt(path, () =>
        variables.expand(typeof service === 'string' ? service : service.name),
      );
      if (daemon === null || !isDockerDaemon(daemon)) return [];
      const message = `the service ${daemon} needs a token and a machine with --privileged if the job uses Docker (docs/guides/docker.md)`;
      return [{ ...config.positionOf(path), message, daemon }];
    });
  });
}
