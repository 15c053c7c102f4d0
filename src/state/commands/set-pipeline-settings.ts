import { allows } from '../../access/auth.ts';
import { secretKey } from '../../access/secret.ts';
import { LIMITS } from '../../base/limits.ts';
import { type Refusal, refuse, refuseOver } from '../../base/refusal.ts';
import {
  ALL_ENVIRONMENTS,
  idOfVariable,
  type PipelineSettings,
  secretsOfSettings,
  secretOfVariable,
  sizeOfSettings,
  type StoredVariable,
  VARIABLE_KEY,
  type VariableName,
} from '../../pipelines/pipeline-settings.ts';
import type { Caller } from '../access/permissions.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { type Check, isKeyPart, isName, isString, listOf, oneOf, optional, orNull, shape } from '../checks/checks.ts';
import { type CommandResult, DONE } from '../checks/command-result.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { ClusterState } from '../tables/state.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';
import { isSealed } from './set-secret.ts';

/** Changes the pipeline settings of a project. What is absent stays. */
export interface SetPipelineSettingsCommand extends Partial<Pick<PipelineSettings, 'allowIncludes' | 'defaultImage'>> {
  readonly kind: 'setPipelineSettings';
  readonly project: string;
  /** A private one has `sealed`: its value, encrypted by the node that received it. */
  readonly set: readonly (StoredVariable & { readonly sealed?: string })[];
  readonly remove: readonly VariableName[];
}

const NAME = { key: (key: unknown) => typeof key === 'string' && VARIABLE_KEY.test(key), scope: isName };
const ATTRIBUTES = { ...NAME, protected: oneOf(true, false), file: oneOf(true, false), raw: oneOf(true, false) };
const isPublic = shape({ ...ATTRIBUTES, value: isString, sealed: oneOf(undefined) });
const isPrivate = shape({ ...ATTRIBUTES, value: oneOf(null), sealed: isSealed });
const isVariable: Check = (value) => isPublic(value) || isPrivate(value);

export const setPipelineSettings: CommandDefinition<SetPipelineSettingsCommand> = {
  kind: 'setPipelineSettings',
  feature: 'pipelines',
  isValid: fieldsOf<SetPipelineSettingsCommand>({
    project: isKeyPart,
    set: listOf(LIMITS.pipelineVariables, isVariable),
    remove: listOf(LIMITS.pipelineVariables, shape(NAME)),
    allowIncludes: optional(listOf(LIMITS.pipelineIncludes, isName)),
    defaultImage: optional(orNull(isName)),
  }),
  // A variable such as BASH_ENV, or an image, runs code in the pipelines of others, with their secrets.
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
  apply: change,
};

function change(changes: ChangeSet, command: SetPipelineSettingsCommand, caller: Caller): CommandResult {
  const { state, now } = changes;
  const { project, set, remove } = command;
  const before = state.pipelineSettings.get(project);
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
  const after = { project, variables, allowIncludes, defaultImage, changedAt: now.at };
  const refusal = refuseNewHost(caller, before, after) ?? refuseSize(after) ?? refuseGrowth(state, before, after);
  if (refusal !== null) return refusal;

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
  changes.put(state.pipelineSettings, project, after);
  return DONE;
}

/** Nodes fetch from these hosts, inside the network of the cluster, and so do the command lines of other users. */
function refuseNewHost(caller: Caller, before: PipelineSettings | undefined, after: PipelineSettings): Refusal | null {
  const added = after.allowIncludes.find((host) => before?.allowIncludes.includes(host) !== true);
  if (added === undefined || (caller.kind !== 'system' && allows(caller.scopes, 'admin'))) return null;
  return refuse('forbidden', `allowIncludes: allowing the host ${added} needs the scope admin`, 'allowIncludes');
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
  const [had, has] = [secretsOfSettings(before), secretsOfSettings(after)];
  const taken = has.find((name) => !had.includes(name) && state.secrets.has(secretKey({ project, name })));
  if (taken !== undefined) return refuse('conflict', `the project ${project} has a secret ${taken}: delete it first`);
  const secrets = has.length - had.length;
  const length = sizeOfSettings(after) - (before === undefined ? 0 : sizeOfSettings(before));
  return (
    (secrets > 0 ? refuseOverShare(state, 'secrets', [project, secrets]) : null) ??
    (length > 0 ? refuseOverShare(state, 'allPipelineSettingsLength', [project, length]) : null)
  );
}
