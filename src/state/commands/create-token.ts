import { allows, holderOf, type Scope, SCOPES } from '../../access/auth.ts';
import type { Grant } from '../../access/grants.ts';
import { featuresOfGrants } from '../../access/job-access.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import type { Timestamp } from '../../base/time.ts';
import type { RunnerTerms } from '../../matching/hosted-runner.ts';
import type { WorkerTerms } from '../../matching/worker.ts';
import { type Caller, permitDelegation } from '../access/permissions.ts';
import { projectsIn, refuseSimilarProjects } from '../access/similar-projects.ts';
import { refuseWiderPriority } from '../admission/priority-scope.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import {
  type ChecksOf,
  isCount,
  isId,
  isName,
  isPositive,
  isTime,
  listOf,
  oneOf,
  optional,
  orNull,
  positiveUpTo,
  shape,
} from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { isGrant, isLabels } from '../checks/field-checks.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export interface CreateTokenCommand {
  readonly kind: 'createToken';
  readonly id: TokenId;
  readonly name: string;
  /** SHA-256 of the secret part, hex. */
  readonly hash: string;
  /** In the whole cluster. */
  readonly scopes: readonly Scope[];
  /** In some projects. Absent: none. */
  readonly grants?: readonly Grant[];
  readonly expiresAt: Timestamp | null;
  readonly runners?: RunnerTerms;
  readonly workers?: WorkerTerms;
}

const isTerms = shape({
  protocol: oneOf('gitlab'),
  labels: isLabels,
  maxJobs: positiveUpTo(LIMITS.hostedRunnerJobs),
  waitMs: isCount,
} satisfies ChecksOf<RunnerTerms>);

const isWorkerTerms = shape({
  pool: isName,
  projects: optional(listOf(LIMITS.grantNames, isName)),
  uses: optional(isPositive),
} satisfies ChecksOf<WorkerTerms>);

export const createToken: CommandDefinition<CreateTokenCommand> = {
  kind: 'createToken',
  featuresOfFields: ({ grants, runners, workers }) => [
    ...(grants === undefined ? [] : featuresOfGrants(grants)),
    runners !== undefined && 'hostedRunners',
    workers !== undefined && 'workers',
  ],
  isValid: fieldsOf<CreateTokenCommand>({
    id: isId,
    name: isName,
    hash: isId,
    scopes: listOf(SCOPES.length, oneOf(...SCOPES)),
    grants: optional(listOf(LIMITS.grants, isGrant)),
    expiresAt: orNull(isTime),
    runners: optional(isTerms),
    workers: optional(isWorkerTerms),
  }),
  scope: 'tokens:write',
  system: 'founding',
  audit: ({ id, name }) => ({ action: 'createToken', kind: 'token', objects: [id, name], count: 1 }),
  apply(changes, { id, name, hash, scopes, grants, expiresAt, runners, workers }, caller) {
    const { tokens } = changes.state;
    const refusal =
      permitDelegation(caller, { scopes, expiresAt, ...(grants && { grants }) }) ??
      refuseWiderPriority(changes.state, caller, grants);
    if (refusal !== null) return refusal;
    if (runners !== undefined && !mayAddRunners(caller)) {
      return refuse(
        'forbidden',
        'a token for runners needs the scope cluster:write, because they get jobs of all projects',
      );
    }
    if (workers !== undefined && !mayAddRunners(caller)) {
      return refuse(
        'forbidden',
        'a token for workers needs the scope cluster:write, because they get the secrets of jobs',
      );
    }
    const known = tokens.get(id);
    if (known !== undefined)
      return known.hash === hash ? DONE : refuse('conflict', 'the id of the token is already in use');
    const provider = clusterHas(changes.state, 'reservedLoginNames') ? providerIn(changes.state, name) : null;
    if (provider !== null) {
      return refuse(
        'forbidden',
        `names that begin with ${provider}: are reserved for logins with that identity provider`,
        'name',
      );
    }
    const projects = grants === undefined ? workers?.projects : projectsIn(grants);
    const similar = projects === undefined ? null : refuseSimilarProjects(changes.state, caller, projects);
    if (similar !== null) return similar;
    const tooMany = refuseOverShare(changes.state, 'tokens', [holderOf({ scopes, grants: grants ?? [] }), 1]);
    if (tooMany !== null) return tooMany;
    const createdWith = clusterHas(changes.state, 'tokenCreators') && caller.kind === 'token' ? caller.token : null;
    const origin = {
      ...(runners && { runners }),
      ...(workers && { workers: { ...workers, used: 0, present: 0 } }),
      ...(grants && { grants }),
      ...(createdWith && { createdWith }),
    };
    changes.put(tokens, id, { id, name, hash, scopes, ...origin, expiresAt });
    return DONE;
  },
};

/** The identity provider that the name of a token begins with. */
function providerIn({ identityProviders }: ClusterState, name: string): string | null {
  const end = name.indexOf(':');
  const provider = name.slice(0, Math.max(end, 0));
  return identityProviders.has(provider) ? provider : null;
}

/** As for a token with which nodes join. */
function mayAddRunners(caller: Caller): boolean {
  return caller.kind === 'system' || (caller.kind !== 'job' && allows(caller.scopes, 'cluster:write'));
}
