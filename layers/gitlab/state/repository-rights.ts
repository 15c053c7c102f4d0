import {
  DEFAULT_ALLOWED_ISOLATIONS,
  type Grant,
  type JobLimits,
  ROLES,
  submissionGrants,
} from '../../../src/access/grants.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { projectPart } from '../../../src/content/images/repository.ts';
import type { Author } from '../../../src/jobs/group.ts';
import type { RefTrust } from '../../../src/jobs/ref-trust.ts';
import type { Caller } from '../../../src/state/index.ts';
import type { Repository } from '../rules/forges/repository.ts';

type Owner = Exclude<Caller, { readonly kind: 'system' }>;

/** Returns the rights with which the jobs of a repository's pipeline are written. */
export function authorOfPipeline(repository: Repository, owner: Owner, trust: RefTrust): Author {
  const grants = grantsOf(repository, owner);
  if (trust !== 'fork') return { scopes: [], grants };
  const { forkPool, forkNetwork } = repository.settings;
  const confine = ({ privileged: _, isolation = DEFAULT_ALLOWED_ISOLATIONS, ...grant }: Grant): Grant => ({
    ...grant,
    isolation: isolation.filter((way) => way !== 'process'),
    secrets: [],
    access: 'own',
    ...(forkPool !== undefined && { pools: [forkPool] }),
    // A machine contacts any host that the name of an image has.
    ...(forkNetwork === 'none' && { images: grant.images ?? [`${projectPart(repository.project)}/*`, 'docker.io/*'] }),
  });
  return {
    scopes: [],
    grants: grants.map(confine),
    job: { depth: 0, isolation: 'sandbox', inCi: true, ...(forkNetwork === 'none' && { network: 'none' }) },
  };
}

/**
 * Returns the owner's rights in the project of a repository. Everyone who can push a branch gets them, so an
 * administrator's are reduced to those of a team.
 */
function grantsOf({ project, settings }: Repository, owner: Owner): readonly Grant[] {
  const limits: JobLimits = {
    priority: LIMITS.priorityMax,
    ...(settings.job?.isolation === 'process' && { isolation: [...DEFAULT_ALLOWED_ISOLATIONS, 'process'] }),
  };
  const grants = submissionGrants(owner, project) ?? [{ projects: [project], scopes: ROLES.submitter, ...limits }];
  return grants.map((grant) => ({ ...grant, projects: [project] }));
}
