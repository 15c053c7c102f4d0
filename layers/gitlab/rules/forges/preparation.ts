import { describeRef } from '../../../../src/api/wording/describe-repository-event.ts';
import { matchesAnyName } from '../../../../src/access/grants.ts';
import { PROTECTED_SUFFIX } from '../../../../src/content/content-name.ts';
import { PROTECTED_LABEL } from '../../../../src/jobs/caches.ts';
import { MIRROR_CACHE_PREFIX, type RefTrust, REPOSITORY_EVENT_VARIABLE } from '../../../../src/jobs/ref-trust.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { JobSpec } from '../../../../src/jobs/spec.ts';
import { requireOfWorkers } from '../../../../src/jobs/worker-level.ts';
import { POOL_LABEL } from '../../../../src/matching/worker.ts';
import { formatConstraint, parseConstraint } from '../../../../src/resources/constraint.ts';
import type { VariableValues } from '../job/variables.ts';
import { nameOfRepository, type ParsedRef, type Repository, type RepositorySettings } from './repository.ts';

// This module defines the job that prepares the pipeline of an event: it fetches the commit, evaluates the
// configuration and uploads the sources, as `quorate pipeline run` does. So members run no git.

/** The exit codes of the job besides 0 and 1. The last line of its standard output says why it has started nothing. */
export const PREPARATION_EXITS = { noJobs: 10, temporaryFailure: 75 } as const;

/** The folder of the job that keeps the objects of git for the next one. */
export const MIRROR_FOLDER = 'mirror';

/** What the job reads from its standard input. */
export interface Preparation extends Pick<Repository, 'project' | 'url' | 'clusterUrl' | 'settings'> {
  /** Identifies the repository, also after a rename or a new connection. */
  readonly repository: string;
  readonly event: string;
  readonly ref: string;
  readonly commit: string;
  readonly trust: RefTrust;
  /** The predefined variables that describe the event. */
  readonly predefined: VariableValues;
  readonly variables: VariableValues;
  /** The URLs of the repositories that the job can fetch through the cluster. */
  readonly readable: readonly string[];
}

/**
 * Returns how far the code of a branch or tag is trusted.
 * @param isProtectedBranch what the forge says about a branch
 */
export function trustOfRef(
  { kind, name }: Extract<ParsedRef, { readonly name: string }>,
  { protectedTags = [] }: RepositorySettings,
  isProtectedBranch: boolean,
): RefTrust {
  // As in the rules of GitHub, `*` matches no slash.
  const matches = (pattern: string): boolean =>
    matchesAnyName([pattern], name) && !name.includes('/', pattern.replace(/\*$/, '').length);
  const isProtected = kind === 'tag' ? protectedTags.some(matches) : isProtectedBranch;
  return isProtected ? 'protected' : 'unprotected';
}

/** Returns the constraints of a repository's jobs. The pool for forks replaces those on pools, which may exclude it. */
export function constraintsOf({ job, forkPool }: RepositorySettings, trust: RefTrust): readonly string[] {
  const { constraints = [] } = job ?? {};
  if (trust !== 'fork' || forkPool === undefined) return constraints;
  return constraints.filter((text) => parseConstraint(text).label !== POOL_LABEL);
}

/**
 * Builds the spec of the job. It runs no code of the repository, so it may use a protected cache for any branch. The
 * objects of a fork stay out of that cache, and on the machines for forks.
 */
export function preparationSpec({ id, project, url, settings }: Repository, preparation: Preparation): JobSpec {
  const { queue, isolation = 'sandbox' } = settings.job ?? {};
  const constraints = [...constraintsOf(settings, preparation.trust), requireOfWorkers('repositories')];
  const common: JobSpec = {
    command: ['quorate', 'repo', 'prepare'],
    name: shorten(`prepare ${nameOfRepository({ url })}, ${describeRef(preparation.ref)}`),
    project,
    ...(queue !== undefined && { queue }),
    env: { [REPOSITORY_EVENT_VARIABLE]: preparation.event },
    stdin: JSON.stringify(preparation),
    commandLine: true,
    access: 'project',
    // The job must not wait behind those of the pipeline that it supersedes. Its resource group bounds the load.
    resources: { cpu: 0 },
    timeout: '1h',
    retention: `${LIMITS.pipelineTtlMs}ms`,
    retry: {
      max: LIMITS.retryMax,
      on: ['failed'],
      exitCodes: [PREPARATION_EXITS.temporaryFailure],
      backoff: { initial: '1s', max: '1m' },
    },
  };
  if (preparation.trust === 'fork') {
    const { forkPool, forkNetwork = 'outgoing' } = settings;
    const inPool =
      forkPool === undefined ? [] : [formatConstraint({ label: POOL_LABEL, operator: 'in', values: [forkPool] })];
    return {
      ...common,
      isolation: 'sandbox',
      network: forkNetwork,
      constraints: [...constraints, ...inPool],
      resourceGroup: `repository/${id}/forks`,
    };
  }
  return {
    ...common,
    isolation,
    constraints,
    resourceGroup: `repository/${id}`,
    labels: { [PROTECTED_LABEL]: 'true' },
    caches: [{ key: MIRROR_CACHE_PREFIX + id + PROTECTED_SUFFIX, path: MIRROR_FOLDER, mode: 'resident' }],
  };
}
