import type { Principal } from '../../../src/access/auth.ts';
import { areLimitsWithin, submissionGrants } from '../../../src/access/grants.ts';
import { canonicalJson } from '../../../src/base/canonical-json.ts';
import {
  type Check,
  isBoolean,
  isKeyPart,
  isName,
  isObject,
  listOf,
  matching,
  oneOf,
  optional,
  orNull,
  partialShape,
  shape,
  textUpTo,
} from '../../../src/base/checks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse, refuseOver } from '../../../src/base/refusal.ts';
import { countUnfinishedJobs } from '../../../src/jobs/group.ts';
import { type Caller, type ChangeSet, type ClusterState, isLive, limitJob } from '../../../src/state/index.ts';
import {
  cancelWithChildren,
  defineLogCommand,
  DONE,
  isSealed,
  refuseLoginAsOwner,
  refuseOverShare,
  toPrincipal,
} from '../../../src/state/layer.ts';
import {
  COMMIT_ID,
  FORGE_ACTIVITIES,
  FORGES,
  FULL_REF,
  headKey,
  nameOfRepository,
  type Repository,
  type RepositorySettings,
  serverOfRepository,
} from '../rules/forges/repository.ts';
import { hasStatus, isOfForge, type RepositoryEvent } from '../rules/forges/repository-event.ts';
import { isFinished, isUnderWay, wokenPipeline } from '../rules/pipelines/pipeline.ts';
import { renameDeployments } from './deployments.ts';
import { putPipeline } from './pipelines.ts';
import { checkStatusesAgain, pipelinesOfProtectedRefs, putEvent, withdrawTrust } from './repository-events.ts';
import { OWNER_ENDED } from './repository-problem.ts';
import { allowHost } from './settings-commands.ts';
import { noteForgeAccess } from './alerts.ts';
import { GitlabTables } from './tables.ts';

export const POSITION_FIELDS = {
  commit: matching(COMMIT_ID),
  branches: optional(shape({ source: orNull(isName), target: isName })),
  isDraft: optional(oneOf(true)),
};

const isSettings: Check<RepositorySettings> = partialShape({
  // The fields are validated as a part of each spec that they go into.
  job: isObject,
  images: oneOf('use', 'ignore'),
  protectedTags: listOf(LIMITS.protectedTags, isName),
  forkPool: isName,
  forkNetwork: oneOf('outgoing', 'none'),
});

/** Connects a repository, or replaces the token, the owner and the settings of its connection. */
export const connectRepository = defineLogCommand({
  kind: 'connectRepository',
  fields: {
    id: isKeyPart,
    project: isKeyPart,
    forge: oneOf(...FORGES),
    url: isName,
    ownUrl: optional(isName),
    ownId: optional(isName),
    /** The host of `url`, with its port unless that is the default. */
    host: isName,
    ca: optional(textUpTo(LIMITS.identityKeysLength)),
    sealed: isSealed,
    clusterUrl: isName,
    settings: isSettings,
  },
  feature: 'repositories',
  // Everyone who pushes to the repository gets the protected variables, so this needs the right to set them.
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: (_, { project }) => [project],
  audit: ({ url }) => ({ action: 'connectRepository', kind: 'repository', objects: [url], chain: 'secrets' }),
  apply(changes, { kind: _, host, ...given }, caller) {
    const { state } = changes;
    const { repositories, repositoryEvents, repositoryHeads } = state.of(GitlabTables);
    const known = repositories.get(given.id);
    const refusal =
      refuseLoginAsOwner(state, caller) ??
      refuseSecondConnection(state, given) ??
      (known !== undefined && known.url !== given.url ? refuseEarlyRename(state, known) : null) ??
      refuseSettings(caller, given) ??
      (known === undefined ? refuseOverShare(state, 'repositories', [given.project, 1]) : null) ??
      allowHost(changes, caller, given.project, host);
    if (refusal !== null) return refusal;
    const ofRefs = { knowsRefs: known?.knowsRefs ?? false, ...(known?.isRestored && { isRestored: known.isRestored }) };
    const fresh = { owner: toPrincipal(caller), problems: { reading: null, reporting: null } };
    changes.put(repositories, given.id, {
      ...given,
      ...fresh,
      ...ofRefs,
      ...(known?.lastIid && { lastIid: known.lastIid }),
    });
    if (known === undefined) return DONE;
    noteForgeAccess(changes, known, 'working');
    takeOverWork(changes, known, fresh.owner);
    for (const { event } of repositoryHeads.by.repository.of(known.id).from().toArray())
      checkStatusesAgain(changes, repositoryEvents.get(event ?? ''));
    if (canonicalJson(known.settings) !== canonicalJson(given.settings))
      prepareAgain(changes, known, caller, 'waiting');
    if (known.url !== given.url) {
      renameRecords(changes, known, nameOfRepository(given));
      prepareProjectAgain(changes, known.project, caller);
    }
    return { ok: true, existed: true };
  },
});

/**
 * Gives a new owner the unfinished pipelines of a repository. Repeats the events that have failed for lack of an owner,
 * and those that are being prepared with the earlier token, which may be revoked next.
 */
function takeOverWork(changes: ChangeSet, repository: Repository, owner: Principal): void {
  const { id, owner: earlier } = repository;
  if (owner.token === earlier.token) return;
  prepareAgain(changes, repository, owner, 'all');
  const { repositoryEvents, pipelines } = changes.state.of(GitlabTables);
  for (const event of repositoryEvents.by.repository.of(id).from().toArray()) {
    const { stage } = event;
    if (stage.kind === 'failed' && stage.reason === OWNER_ENDED && isOfForge(event))
      putEvent(changes, { ...event, restartedBy: owner.id, stage: { kind: 'received' } });
    const pipeline = stage.kind === 'started' ? pipelines.get(stage.pipeline) : undefined;
    if (pipeline?.owner.token === earlier.token && !isFinished(pipeline))
      putPipeline(changes, { ...wokenPipeline(pipeline), owner });
  }
}

/**
 * Repeats the events that are being prepared.
 * @param jobs `waiting` for only those whose jobs have no machine, which they may never get with the earlier settings
 */
function prepareAgain(
  changes: ChangeSet,
  { id }: Repository,
  by: Pick<Principal, 'id'>,
  jobs: 'waiting' | 'all',
): void {
  const { state } = changes;
  for (const event of state.of(GitlabTables).repositoryEvents.by.preparing.of(id).from().toArray()) {
    const job = event.job === undefined ? undefined : state.jobs.get(event.job);
    if (jobs === 'waiting' && (job === undefined || isLive(job))) continue;
    putEvent(changes, { ...event, restartedBy: by.id, stage: { kind: 'received' } });
    if (job !== undefined) cancelWithChildren(changes, job.id, 'a change of a connected repository');
  }
}

/** Gives the pipelines and deployments of a repository its new name, which their later jobs use for resource groups. */
function renameRecords(changes: ChangeSet, known: Repository, name: string): void {
  const { repositoryEvents, pipelines } = changes.state.of(GitlabTables);
  for (const { stage } of repositoryEvents.by.repository.of(known.id).from()) {
    const pipeline = stage.kind === 'started' ? pipelines.get(stage.pipeline) : undefined;
    if (pipeline !== undefined)
      changes.put(pipelines, pipeline.id, { ...pipeline, repository: name, index: changes.now.index });
  }
  renameDeployments(changes, known.project, nameOfRepository(known), name);
}

/** Repeats all preparations of a project, whose jobs have an outdated list of its repositories. */
function prepareProjectAgain(changes: ChangeSet, project: string, by: Pick<Principal, 'id'>): void {
  const repositories = changes.state.of(GitlabTables).repositories.by.project.of(project);
  for (const repository of repositories.from()) prepareAgain(changes, repository, by, 'all');
}

/** Refuses a second connection of a repository, whose statuses would replace those of the first. */
function refuseSecondConnection(
  state: ClusterState,
  { id, project, url, ownUrl, ownId }: Pick<Repository, 'id' | 'project' | 'url' | 'ownUrl' | 'ownId'>,
): Refusal | null {
  const { repositories } = state.of(GitlabTables);
  if ((repositories.get(id)?.ownId ?? ownId) !== ownId)
    return refuse(
      'conflict',
      `another repository has taken the name ${nameOfRepository({ url })}: use the present name, or disconnect first`,
      'url',
    );
  const isSame = (other: Repository): boolean =>
    other.url.toLowerCase() === url.toLowerCase() ||
    (ownUrl !== undefined && other.ownUrl === ownUrl) ||
    (ownId !== undefined && other.ownId === ownId && serverOfRepository(other) === serverOfRepository({ url }));
  const conflicts = (other: Repository): boolean =>
    other.id === id
      ? other.project !== project
      : isSame(other) || (other.project === project && nameOfRepository(other) === nameOfRepository({ url }));
  if (!repositories.values().some(conflicts)) return null;
  return refuse('conflict', `${nameOfRepository({ url })} is already connected: disconnect it first`, 'url');
}

/** The names of resource groups have that of the repository, so deployments under both names could overlap. */
function refuseEarlyRename(state: ClusterState, known: Repository): Refusal | null {
  const { repositoryEvents, pipelines } = state.of(GitlabTables);
  const isRunning = ({ stage }: RepositoryEvent): boolean => {
    const group = stage.kind === 'started' ? state.groups.get(stage.pipeline) : undefined;
    // A trigger job keeps its resource group while its child waits for a manual job.
    return group !== undefined && (pipelines.get(group.id)?.status === 'running' || countUnfinishedJobs(group) > 0);
  };
  if (!repositoryEvents.by.repository.of(known.id).from().some(isRunning)) return null;
  return refuse('wrongState', `pipelines still run under the name ${nameOfRepository(known)}: wait, or cancel them`);
}

/** Refuses settings with which the caller could not submit the jobs. */
function refuseSettings(
  caller: Caller,
  { project, settings }: Pick<Repository, 'project' | 'settings'>,
): Refusal | null {
  const limited = limitJob(caller, { command: ['true'], ...settings.job, project, access: 'project' });
  if (isRefusal(limited)) return limited;
  const { forkPool } = settings;
  const grants = caller.kind === 'system' ? null : submissionGrants(caller, project);
  if (forkPool === undefined || grants === null) return null;
  if (grants.every((grant) => areLimitsWithin(grant, { ...grant, pools: [forkPool] }))) return null;
  return refuse('forbidden', `forkPool: this token may not use the pool ${forkPool}`, 'forkPool');
}

/** Removes a repository with its events. Its pipelines continue. */
export const disconnectRepository = defineLogCommand({
  kind: 'disconnectRepository',
  fields: {
    id: isKeyPart,
    /** Whether to disconnect although the forge lacks statuses, which then stay pending. */
    force: isBoolean,
  },
  feature: 'repositories',
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: projectsOfRepository,
  audit: ({ id }, state) => ({
    action: 'disconnectRepository',
    kind: 'repository',
    objects: [state.of(GitlabTables).repositories.get(id)?.url ?? id],
    chain: 'secrets',
  }),
  apply(changes, { id, force }, caller) {
    const repository = findRepository(changes.state, id);
    if (isRefusal(repository)) return repository;
    const { repositories, repositoryEvents, repositoryHeads, pipelines } = changes.state.of(GitlabTables);
    const events = repositoryEvents.by.repository.of(id).from().toArray();
    const waitsForUser = ({ stage }: RepositoryEvent): boolean =>
      stage.kind === 'needsApproval' ||
      (stage.kind === 'started' && pipelines.get(stage.pipeline)?.status === 'manual');
    const isPending = (event: RepositoryEvent): boolean =>
      !event.isReported || (hasStatus(event) && waitsForUser(event));
    if (!force && events.some(isPending))
      return refuse('wrongState', 'some statuses would stay pending at the forge: try again later, or add --force');
    // Nobody would notice if their refs lost the protection.
    for (const { group } of pipelinesOfProtectedRefs(changes.state, id)) {
      const pipeline = pipelines.get(group.id);
      if (pipeline === undefined || !isUnderWay(pipeline)) withdrawTrust(changes, group);
    }
    for (const event of events) {
      changes.put(repositoryEvents, event.id, null);
      if (event.job !== undefined) cancelWithChildren(changes, event.job, 'the disconnection of its repository');
    }
    for (const head of repositoryHeads.by.repository.of(id).from().toArray())
      changes.put(repositoryHeads, headKey(head), null);
    changes.put(repositories, id, null);
    prepareProjectAgain(changes, repository.project, caller);
    return DONE;
  },
});

/** Records refs that start no pipeline, such as those from before the connection. */
export const noteRepositoryRefs = defineLogCommand({
  kind: 'noteRepositoryRefs',
  fields: {
    id: isKeyPart,
    heads: listOf(
      LIMITS.listMax,
      shape({ ref: matching(FULL_REF), ...POSITION_FIELDS, isProtected: optional(oneOf(true)) }),
    ),
    /** What becomes of a ref that already has a head. */
    known: oneOf('keep', 'replace'),
    /** Whether all refs of the repository are recorded after this command. */
    isComplete: isBoolean,
  },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { id, heads, known, isComplete }) {
    const repository = findRepository(changes.state, id);
    if (isRefusal(repository)) return repository;
    const { repositories, repositoryHeads } = changes.state.of(GitlabTables);
    const all = heads.map((head) => ({ ...head, repository: id, project: repository.project, event: null }));
    const added = all.filter((head) => !repositoryHeads.has(headKey(head)));
    const refusal = refuseMoreRefs(changes.state, repository, added.length);
    if (refusal !== null) return refusal;
    for (const head of known === 'replace' ? all : added) changes.put(repositoryHeads, headKey(head), head);
    const { isRestored: _, ...compared } = repository;
    if (isComplete) changes.put(repositories, id, { ...compared, knowsRefs: true });
    return DONE;
  },
});

/** Records why the cluster cannot work with a forge, or with null that it can again. The leader proposes this. */
export const noteRepositoryProblem = defineLogCommand({
  kind: 'noteRepositoryProblem',
  fields: {
    id: isKeyPart,
    activity: oneOf(...FORGE_ACTIVITIES),
    problem: orNull(isName),
    /** Set if the forge refuses the token, which only a user can repair. */
    refusesToken: optional(oneOf(true)),
  },
  feature: 'repositories',
  scope: null,
  system: 'may',
  apply(changes, { id, activity, problem, refusesToken }) {
    const repository = findRepository(changes.state, id);
    if (isRefusal(repository)) return repository;
    const problems = { ...repository.problems, [activity]: problem };
    changes.put(changes.state.of(GitlabTables).repositories, id, { ...repository, problems });
    if (refusesToken) noteForgeAccess(changes, repository, 'refused');
    else if (Object.values(problems).every((one) => one === null)) noteForgeAccess(changes, repository, 'working');
    return DONE;
  },
});

export function findRepository(state: Pick<ClusterState, 'of'>, id: string): Repository | Refusal {
  return state.of(GitlabTables).repositories.get(id) ?? refuse('notFound', `no repository has the id ${id}`);
}

export function projectsOfRepository(state: ClusterState, { id }: { readonly id: string }): readonly string[] {
  const repository = findRepository(state, id);
  return isRefusal(repository) ? [] : [repository.project];
}

export function refuseMoreRefs(state: ClusterState, { id, project }: Repository, added: number): Refusal | null {
  if (added === 0) return null;
  const limit = { name: 'repositoryRefs', value: LIMITS.repositoryRefs };
  if (state.of(GitlabTables).repositoryHeads.by.repository.of(id).size + added <= limit.value)
    return refuseOverShare(state, 'allRepositoryRefs', [project, added]);
  const message = `the repository has more than ${limit.value} branches, tags and open pull requests (${limit.name})`;
  return refuseOver('tooLarge', limit, message);
}
