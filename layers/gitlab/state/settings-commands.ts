import { allows } from '../../../src/access/grants.ts';
import { secretKey } from '../../../src/access/secret.ts';
import {
  anyOf,
  type Check,
  isBoolean,
  isKeyPart,
  isName,
  isString,
  listOf,
  matching,
  oneOf,
  optional,
  orNull,
  shape,
} from '../../../src/base/checks.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import { isRefusal, type Refusal, refuse, refuseOver } from '../../../src/base/refusal.ts';
import {
  ALL_ENVIRONMENTS,
  allowsHost,
  hostNotAllowed,
  idOfVariable,
  type PipelineSettings,
  secretOfVariable,
  secretsOfSettings,
  sizeOfSettings,
  type StoredVariable,
  VARIABLE_KEY,
} from '../rules/pipelines/pipeline-settings.ts';
import type { Caller, ChangeSet, ClusterState } from '../../../src/state/index.ts';
import { type CommandOf, defineLogCommand, DONE, isSealed, refuseOverShare } from '../../../src/state/layer.ts';
import { removeNotifyTarget } from './alerts.ts';
import { GitlabTables } from './tables.ts';

const NAME = { key: matching(VARIABLE_KEY), scope: isName };
const ATTRIBUTES = { ...NAME, protected: isBoolean, file: isBoolean, raw: isBoolean };
const isPublic = shape({ ...ATTRIBUTES, value: isString, sealed: oneOf(undefined) });
const isPrivate = shape({ ...ATTRIBUTES, value: oneOf(null), sealed: isSealed });
const isVariable: Check<StoredVariable & { readonly sealed?: string }> = anyOf(isPublic, isPrivate);

/** Changes the pipeline settings of a project. Settings that the command does not name stay as they are. */
export const setPipelineSettings = defineLogCommand({
  kind: 'setPipelineSettings',
  fields: {
    project: isKeyPart,
    /** The variables to set. A private one has `sealed`, which is its value encrypted by the node that received it. */
    set: listOf(LIMITS.pipelineVariables, isVariable),
    remove: listOf(LIMITS.pipelineVariables, shape(NAME)),
    allowIncludes: optional(listOf(LIMITS.pipelineIncludes, isName)),
    defaultImage: optional(orNull(isName)),
    allowHosts: optional(listOf(LIMITS.pipelineIncludes, isName)),
    protectedBy: optional(oneOf('anyone', 'forge')),
    /** The URL for notifications, or null to remove it. */
    notify: optional(orNull(shape({ sealed: isSealed, host: isName, clusterUrl: isName }))),
  },
  feature: 'pipelines',
  featuresOfFields: ({ allowHosts, protectedBy, notify }) => [
    [allowHosts, protectedBy, notify].some((field) => field !== undefined) && 'repositories',
  ],
  // This scope is needed because a variable such as BASH_ENV, or an image, runs code in the pipelines of others, with
  // their secrets.
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: (_, { project }) => [project],
  audit: ({ project, set, remove }) => ({
    action: 'changePipelineSettings',
    kind: 'pipelineSettings',
    objects: [project, ...new Set([...set, ...remove].map(({ key }) => key))],
    count: 1,
    chain: 'secrets',
  }),
  apply(changes, command, caller) {
    const { state, now } = changes;
    const { project, set, remove } = command;
    const before = state.of(GitlabTables).pipelineSettings.get(project);
    const { allowIncludes = before?.allowIncludes ?? [], defaultImage = before?.defaultImage ?? null } = command;
    const byId = new Map(before?.variables.map((variable) => [idOfVariable(variable), variable]));
    const unknown = remove.find((name) => !byId.has(idOfVariable(name)));
    if (unknown !== undefined) {
      const message = `the project ${project} has no variable ${unknown.key} with the scope ${unknown.scope}`;
      return refuse('notFound', message, 'removeVariables');
    }
    for (const name of remove) byId.delete(idOfVariable(name));
    for (const { key, scope, value, protected: isProtected, file, raw } of set)
      byId.set(idOfVariable({ key, scope }), { key, scope, value, protected: isProtected, file, raw });
    const variables = [...byId].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, variable]) => variable);
    const { allowHosts = before?.allowHosts ?? [], protectedBy = before?.protectedBy, notify } = command;
    const given: PipelineSettings = {
      project,
      variables,
      allowIncludes,
      defaultImage,
      ...(allowHosts.length > 0 && { allowHosts }),
      ...(protectedBy === 'forge' && { protectedBy }),
      changedAt: now.at,
    };
    const after = notify ? withHost(caller, given, notify.host) : given;
    if (isRefusal(after)) return after;
    const refusal = refuseNewHost(caller, before, after) ?? refuseSize(after) ?? refuseGrowth(state, before, after);
    if (refusal !== null) return refusal;

    if (notify === null) removeNotifyTarget(changes, project);
    if (notify) changes.put(state.of(GitlabTables).notifyTargets, project, { project, ...notify, problem: null });
    const kept = new Set(secretsOfSettings(after));
    for (const name of secretsOfSettings(before))
      if (!kept.has(name)) changes.put(state.secrets, secretKey({ project, name }), null);
    for (const { sealed, ...variable } of set) {
      const name = secretOfVariable(variable);
      if (sealed === undefined || !kept.has(name)) continue;
      const key = secretKey({ project, name });
      const createdAt = state.secrets.get(key)?.createdAt ?? now.at;
      changes.put(state.secrets, key, { project, name, sealed, createdAt, changedAt: now.at, partOf: 'settings' });
    }
    changes.put(state.of(GitlabTables).pipelineSettings, project, after);
    return DONE;
  },
});
export type SetPipelineSettingsCommand = CommandOf<typeof setPipelineSettings>;

/**
 * Refuses a new host unless the caller is an admin. Nodes contact these hosts inside the network of the cluster, and
 * the command lines of other users fetch includes from them.
 */
function refuseNewHost(caller: Caller, before: PipelineSettings | undefined, after: PipelineSettings): Refusal | null {
  if (isAdmin(caller)) return null;
  for (const field of ['allowIncludes', 'allowHosts'] as const) {
    const added = after[field]?.find((host) => before?.[field]?.includes(host) !== true);
    if (added !== undefined)
      return refuse('forbidden', `${field}: allowing the host ${added} needs the scope admin`, field);
  }
  return null;
}

/** Lets members contact a host for a project, if that is allowed already or the caller is an admin. */
export function allowHost(changes: ChangeSet, caller: Caller, project: string, host: string): Refusal | null {
  const { pipelineSettings } = changes.state.of(GitlabTables);
  const before = pipelineSettings.get(project);
  const empty = { project, variables: [], allowIncludes: [], defaultImage: null, changedAt: changes.now.at };
  const after = withHost(caller, before ?? empty, host);
  if (isRefusal(after)) return after;
  const refusal = refuseSize(after) ?? refuseGrowth(changes.state, before, after);
  if (refusal === null && after !== before) changes.put(pipelineSettings, project, after);
  return refusal;
}

function withHost(caller: Caller, settings: PipelineSettings, host: string): PipelineSettings | Refusal {
  if (allowsHost(settings, host)) return settings;
  if (!isAdmin(caller)) return refuse('forbidden', hostNotAllowed(settings.project, host));
  return { ...settings, allowHosts: [...(settings.allowHosts ?? []), host] };
}

function isAdmin(caller: Caller): boolean {
  return caller.kind !== 'system' && allows(caller.scopes, 'admin');
}

function refuseSize(settings: PipelineSettings): Refusal | null {
  const scopes = Map.groupBy(
    settings.variables.filter(({ value }) => value === null),
    ({ scope }) => scope,
  );
  const ofOneScope = Array.from(scopes, ([scope, { length }]) => (scope === ALL_ENVIRONMENTS ? 0 : length));
  const ofOneJob = (scopes.get(ALL_ENVIRONMENTS)?.length ?? 0) + Math.max(0, ...ofOneScope);
  return (
    refuseAbove('pipelineVariables', settings.variables.length, 'variables') ??
    refuseAbove('pipelinePrivateVariables', ofOneJob, 'private variables for one environment') ??
    refuseAbove('pipelineSettingsLength', sizeOfSettings(settings), 'characters')
  );
}

function refuseAbove(name: keyof typeof LIMITS & `pipeline${string}`, amount: number, unit: string): Refusal | null {
  const value = LIMITS[name];
  if (amount <= value) return null;
  return refuseOver('tooLarge', { name, value }, `the settings would have more than ${value} ${unit} (${name})`);
}

function refuseGrowth(
  state: ClusterState,
  before: PipelineSettings | undefined,
  after: PipelineSettings,
): Refusal | null {
  const { project } = after;
  const had = secretsOfSettings(before);
  const has = secretsOfSettings(after);
  const taken = has.find((name) => !had.includes(name) && state.secrets.has(secretKey({ project, name })));
  if (taken !== undefined) return refuse('conflict', `the project ${project} has a secret ${taken}: delete it first`);
  const secrets = has.length - had.length;
  const length = sizeOfSettings(after) - (before === undefined ? 0 : sizeOfSettings(before));
  return (
    (secrets > 0 ? refuseOverShare(state, 'secrets', [project, secrets]) : null) ??
    (length > 0 ? refuseOverShare(state, 'allPipelineSettingsLength', [project, length]) : null)
  );
}

/**
 * Deletes the pipeline settings of a project, with the secrets of its private variables. What its connected repositories
 * rely on stays, because programs that replace all settings do not know it.
 */
export const deletePipelineSettings = defineLogCommand({
  kind: 'deletePipelineSettings',
  fields: { project: isKeyPart },
  feature: 'pipelines',
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: (_, { project }) => [project],
  audit: ({ project }) => ({
    action: 'deletePipelineSettings',
    kind: 'pipelineSettings',
    objects: [project],
    chain: 'secrets',
  }),
  apply(changes, { project }) {
    const { secrets } = changes.state;
    const { pipelineSettings } = changes.state.of(GitlabTables);
    const settings = pipelineSettings.get(project);
    if (settings === undefined) return DONE;
    for (const name of secretsOfSettings(settings)) changes.put(secrets, secretKey({ project, name }), null);
    const { allowHosts = [], protectedBy } = settings;
    const kept = { ...settings, variables: [], allowIncludes: [], defaultImage: null, changedAt: changes.now.at };
    changes.put(pipelineSettings, project, allowHosts.length > 0 || protectedBy !== undefined ? kept : null);
    removeNotifyTarget(changes, project);
    return DONE;
  },
});
