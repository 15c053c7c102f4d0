import { allowsIn, type Rights } from '../../access/grants.ts';
import { refuse, type Refusal } from '../../base/refusal.ts';
import { CACHE_SPACE, IMAGE_SPACE, type NameReference } from './content-name.ts';

/** Jobs run what these names stand for. */
const RUN_BY_JOBS: readonly string[] = [CACHE_SPACE, IMAGE_SPACE];

/**
 * Anyone who changes a cache or an image decides what the jobs of others run, so the permission to store blobs is not
 * enough.
 */
export function permitNames(
  rights: Rights,
  names: readonly Pick<NameReference, 'space' | 'project'>[],
): Refusal | null {
  const found = names.find(
    ({ space, project }) => RUN_BY_JOBS.includes(space) && !allowsIn(rights, 'jobs:write', project),
  );
  if (found === undefined) return null;
  const what = found.space === CACHE_SPACE ? 'caches' : 'images';
  return refuse('forbidden', `changing ${what} also needs the scope jobs:write, because jobs run what is in them`);
}
