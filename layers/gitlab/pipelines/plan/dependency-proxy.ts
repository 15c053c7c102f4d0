import { type GivenVariables, type JobVariables, Variables } from '../../rules/job/variables.ts';
import { type ImageKeyword, type JobKeywords, listOf } from './keywords.ts';

/** GitLab's dependency proxy is only a cache of Docker Hub, so without a server its prefixes can name Docker Hub. */
const PREFIXES = ['CI_DEPENDENCY_PROXY_GROUP_IMAGE_PREFIX', 'CI_DEPENDENCY_PROXY_DIRECT_GROUP_IMAGE_PREFIX'].map(
  (key) => ({ key, value: 'docker.io' }),
);

/**
 * Adds the prefixes of the dependency proxy to a job whose image or service has no valid name without them. Other jobs
 * do not get them, because a script may take them as a sign that it has to log in to the proxy.
 */
export function withDependencyProxy(given: GivenVariables, job: JobVariables, keywords: JobKeywords): JobVariables {
  const names = [...listOf<string | ImageKeyword>(keywords.image), ...listOf<string | ImageKeyword>(keywords.services)]
    .map((image) => (typeof image === 'string' ? image : image.name))
    .filter((name) => name.includes('$'));
  if (names.length === 0) return job;
  const withPrefixes = { ...job, predefined: [...job.predefined, ...PREFIXES] };
  const without = Variables.ofJob(given, job);
  const withThem = Variables.ofJob(given, withPrefixes);
  const needsPrefix = (name: string): boolean =>
    without.expand(name).startsWith('/') && !withThem.expand(name).startsWith('/');
  return names.some(needsPrefix) ? withPrefixes : job;
}
