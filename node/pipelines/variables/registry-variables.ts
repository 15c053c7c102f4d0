import { DEFAULT_NAME } from '../../../src/jobs/plan.ts';
import { projectPart } from '../../../src/content/images/repository.ts';
import { JOB_TOKEN, PASSWORD, REGISTRY_PLACEHOLDER } from '../../../src/gitlab/job/cluster-registry.ts';
import { type GivenVariables, type Variable, Variables } from '../../../src/gitlab/job/variables.ts';

const USER: Variable = { key: 'CI_REGISTRY_USER', value: 'gitlab-ci-token' };

/** Predefines where the images of a repository are in this project of the cluster. */
export function withRegistry(given: GivenVariables, project: string = DEFAULT_NAME): GivenVariables {
  const written = new Variables(given.predefined).expand('$CI_PROJECT_PATH');
  const path = written.split('/').map(toNamePart);
  const owner = projectPart(project);
  // If the project is named after the group, `$CI_REGISTRY/$CI_PROJECT_PATH` is the same image, as in GitLab.
  const name = path.length > 1 && path[0] === owner ? path : [owner, ...path];
  const predefined = [
    ...given.predefined,
    { key: 'CI_REGISTRY', value: REGISTRY_PLACEHOLDER },
    { key: 'CI_REGISTRY_IMAGE', value: [REGISTRY_PLACEHOLDER, ...name].join('/') },
  ];
  return { ...given, predefined };
}

/** A repository without a remote has the name of its folder, which may contain anything. */
function toNamePart(text: string): string {
  const separated = text.toLowerCase().replaceAll(/[^a-z0-9]+/g, (run) => (/^(?:\.|__?|-+)$/.test(run) ? run : '-'));
  return /[a-z0-9](?:.*[a-z0-9])?/.exec(separated)?.[0] ?? 'unnamed';
}

/** Adds what only a starting job gets. Its token is not the password for a registry that the user has named. */
export function withCredentials(variables: Variables): Variables {
  const login = variables.expand('$CI_REGISTRY') === REGISTRY_PLACEHOLDER ? [USER, PASSWORD] : [];
  return new Variables([JOB_TOKEN, ...login, ...variables]);
}

/** The name in a job spec for an image below `$CI_REGISTRY`; null for all others. */
export function nameInCluster(image: string): string | null {
  if (!image.startsWith(`${REGISTRY_PLACEHOLDER}/`)) return null;
  const name = image.slice(REGISTRY_PLACEHOLDER.length + 1);
  return name.includes('/') ? name : `${DEFAULT_NAME}/${name}`;
}
