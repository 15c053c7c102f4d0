import { DEFAULT_NAME } from '../../../../src/jobs/plan.ts';
import { REGISTRY_PLACEHOLDER } from '../../../../src/content/images/image-name.ts';
import { projectPart } from '../../../../src/content/images/repository.ts';
import { REGISTRY_PASSWORD_VARIABLE } from '../../rules/job/cluster-registry.ts';
import { type GivenVariables, type CiVariable, Variables } from '../../rules/job/variables.ts';

const USER: CiVariable = { key: 'CI_REGISTRY_USER', value: 'gitlab-ci-token' };
/** Matches one shell command with its pipes and continued lines. */
const COMMAND = /(?:\\\n|(?!\|\|)[^\n;&])+/g;
const LOGIN = /\b(?:docker|podman|buildah|skopeo) login\b/;

/** Adds the predefined variables that say where the images of a repository are in this project of the cluster. */
export function withRegistry(given: GivenVariables, project: string = DEFAULT_NAME): GivenVariables {
  const written = new Variables(given.predefined).expand('$CI_PROJECT_PATH');
  const path = written.split('/').map(toNamePart);
  const owner = projectPart(project);
  // If the cluster's project is named after the GitLab group, that name is not repeated. `$CI_REGISTRY_IMAGE` then
  // equals `$CI_REGISTRY/$CI_PROJECT_PATH`, as in GitLab.
  const name = path.length > 1 && path[0] === owner ? path : [owner, ...path];
  const predefined = [
    ...given.predefined,
    { key: 'CI_REGISTRY', value: REGISTRY_PLACEHOLDER },
    { key: 'CI_REGISTRY_IMAGE', value: [REGISTRY_PLACEHOLDER, ...name].join('/') },
  ];
  return { ...given, predefined };
}

/**
 * Converts a text to a valid part of an image name. A repository without a remote has the name of its folder, which may
 * contain anything.
 */
function toNamePart(text: string): string {
  const separated = text.toLowerCase().replaceAll(/[^a-z0-9]+/g, (run) => (/^(?:\.|__?|-+)$/.test(run) ? run : '-'));
  return /[a-z0-9](?:.*[a-z0-9])?/.exec(separated)?.[0] ?? 'unnamed';
}

/**
 * Adds the credentials for the cluster's registry, which only a starting job gets. They are left out if the user has
 * named another registry, for which the job's token is not the password.
 */
export function withCredentials(variables: Variables): Variables {
  const login = variables.expand('$CI_REGISTRY') === REGISTRY_PLACEHOLDER ? [USER, REGISTRY_PASSWORD_VARIABLE] : [];
  return new Variables([...login, ...variables]);
}

/**
 * Older configurations log in to `$CI_REGISTRY` with `CI_JOB_TOKEN`. This rewrites such logins to use the registry
 * password if `CI_JOB_TOKEN` is unset. Setting that variable instead would leak the password, because scripts also send
 * it to GitLab and build it into images.
 */
export function withRegistryLogin(script: string): string {
  return script.replaceAll(COMMAND, (command) =>
    LOGIN.test(command) && /\$\{?CI_REGISTRY(?:_IMAGE)?\b/.test(command)
      ? command.replaceAll(
          /\$CI_JOB_TOKEN\b|\$\{CI_JOB_TOKEN\}/g,
          `\${CI_JOB_TOKEN:-$${REGISTRY_PASSWORD_VARIABLE.key}}`,
        )
      : command,
  );
}
