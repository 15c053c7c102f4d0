import { randomBytes } from 'node:crypto';
import type { OptionsOf } from '../../../node/cli/flags/define-command.ts';
import type { PipelineSettingsView } from '../api/pipeline-view.ts';
import { LIMITS } from '../../../src/base/limits.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import type { CallOptions } from '../../../src/client/http/calls.ts';
import { isClientError, UnreachableError } from '../../../src/client/http/client-error.ts';
import { ALL_ENVIRONMENTS } from '../rules/pipelines/pipeline-settings.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import { nullIfNeedsUpgrade } from '../pipelines/run/needs-upgrade.ts';
import { variablesToStore } from '../pipelines/variables/project-variables.ts';
import {
  type ActionContext,
  connect,
  formatFields,
  omitUndefined,
  readSecretValue,
  type Result,
  table,
} from '../../../node/cli/index.ts';
import type { PIPELINE } from './pipeline-commands.ts';
import { type CheckOptions, parseVariables, readVariablesFiles } from './read-settings.ts';
import type { PipelineWarning } from './results.ts';

type Options = OptionsOf<typeof PIPELINE.subcommands.settings>;
type StoredVariable = PipelineSettingsView['variables'][number];

export interface StoredSettings {
  /** The settings, or null if none apply. */
  readonly stored: PipelineSettingsView | null;
  readonly warnings: readonly PipelineWarning[];
}

/** Reads the settings that the cluster stores for the pipelines of a project. */
export async function readStoredSettings(
  client: QuorateClient,
  { project, settings }: Pick<CheckOptions, 'project' | 'settings'>,
  call: CallOptions = {},
): Promise<StoredSettings> {
  const stored =
    settings === false ? null : await client.pipelines.settings({ project, ...call }).catch(nullIfNeedsUpgrade);
  const lost = (stored?.variables ?? []).filter(({ state }) => state === 'lost');
  const describe = ({ key }: StoredVariable): PipelineWarning => ({
    message: `the stored value of ${key} was lost in a restore: set it again with quorate pipeline settings`,
  });
  return { stored, warnings: lost.map(describe) };
}

/**
 * Reads the stored settings for a command that also works without a cluster, and turns a failure into a warning. If no
 * node answers and the user has named neither a URL nor a project, there is no warning.
 */
export async function tryStoredSettings(context: ActionContext, options: CheckOptions): Promise<StoredSettings> {
  const signal = AbortSignal.timeout(LIMITS.pipelineSettingsWaitMs);
  try {
    return await readStoredSettings(connect(context, options, { unreachableMs: 0 }), options, { signal });
  } catch (error) {
    if (!isClientError(error) && !signal.aborted) throw error;
    const isNamed = (options.url ?? options.project) !== undefined || Boolean(context.env['QUORATE_URL']);
    const isAbsent = error instanceof UnreachableError || !isClientError(error);
    if (isAbsent && !isNamed) return { stored: null, warnings: [] };
    return { stored: null, warnings: [unusedSettings(isAbsent ? 'no node answers' : error.message)] };
  }
}

/** Returns the warning that the stored settings of the project could not be read, and so do not apply. */
export function unusedSettings(reason: string): PipelineWarning {
  return { message: `the stored settings of the project are not used: ${reason}` };
}

/** Implements `pipeline settings`: applies the changes that the flags ask for, and returns the resulting settings. */
export async function changeSettings(context: ActionContext, options: Options): Promise<Result> {
  const { project, environment: scope, unsetVariable = [] } = options;
  if (scope !== undefined && options.variable === undefined && unsetVariable.length === 0)
    throw new UsageError('--environment needs --variable or --unset-variable');
  const files = await readVariablesFiles(context, options.variablesFile);
  const ofFlags = parseVariables(options.variable).map((variable) =>
    scope === undefined ? variable : { ...variable, scope },
  );
  const given = [...files.flatMap(({ variables }) => variables), ...ofFlags];
  const { pipelines, url: clusterUrl } = connect(context, options);
  const target = options.notify && { url: await readNotifyUrl(context), secret: newSigningKey(), clusterUrl };
  if (options.clear) await pipelines.deleteSettings({ project });
  const before = await pipelines.settings({ project });
  const change = omitUndefined({
    allowIncludes: changedHosts(before.allowIncludes, options.allowInclude, options.unsetInclude),
    allowHosts: changedHosts(before.allowHosts ?? [], options.allowHost, options.unsetHost),
    defaultImage: options.unsetDefaultImage ? null : options.defaultImage,
    protectedBy: options.protectedBy,
    notify: options.unsetNotify ? null : target || undefined,
  });
  if (given.length + unsetVariable.length + Object.keys(change).length === 0) return resultOf(before);
  const after = await pipelines.changeSettings({
    project: before.project,
    setVariables: variablesToStore(given),
    removeVariables: [...new Set(unsetVariable)].flatMap((key) => variablesNamed(before, key, scope)),
    ...change,
  });
  return { ...resultOf(after, target ? target.secret : undefined), note: exposureWarning(before, after) };
}

/** A value without flags replaces a private variable too, so a rotation can expose it by mistake. */
function exposureWarning(before: PipelineSettingsView, after: PipelineSettingsView): string | undefined {
  const isExposed = (earlier: StoredVariable): boolean => {
    const now = after.variables.find(({ key, scope }) => key === earlier.key && scope === earlier.scope);
    return (
      now !== undefined && ((earlier.secret !== null && Boolean(now.value)) || (earlier.protected && !now.protected))
    );
  };
  const keys = new Set(before.variables.filter(isExposed).map(({ key }) => key));
  if (keys.size === 0) return undefined;
  return `quorate: warning: no longer masked or protected: ${[...keys].join(', ')}; to keep that, set the flags in a --variables-file`;
}

async function readNotifyUrl(context: ActionContext): Promise<string> {
  return (await readSecretValue(context, 'URL to notify: ')).trim();
}

/** Returns a key in the form of the specification Standard Webhooks. */
function newSigningKey(): string {
  return `whsec_${randomBytes(32).toString('base64')}`;
}

/**
 * Returns the stored variables with this key.
 * @param scope their environment scope, or undefined for any
 * @throws UsageError if there are none
 */
function variablesNamed(
  { variables }: PipelineSettingsView,
  key: string,
  scope: string | undefined,
): readonly Pick<StoredVariable, 'key' | 'scope'>[] {
  const found = variables.filter((variable) => variable.key === key && (scope ?? variable.scope) === variable.scope);
  if (found.length > 0) return found.map((variable) => ({ key, scope: variable.scope }));
  throw new UsageError(`the settings have no variable ${key}${scope === undefined ? '' : ` for ${scope}`}`);
}

/**
 * Returns a list of allowed hosts after a change, or undefined if there is no change.
 * @throws UsageError if a removed host is not in the list
 */
function changedHosts(
  allowed: readonly string[],
  added: readonly string[] = [],
  removed: readonly string[] = [],
): string[] | undefined {
  if (added.length + removed.length === 0) return undefined;
  const unknown = removed.find((host) => !allowed.includes(host));
  if (unknown !== undefined) throw new UsageError(`the settings do not allow the host ${unknown}`);
  return [...new Set([...allowed.filter((host) => !removed.includes(host)), ...added])];
}

/** @param signingKey the key of a new target of notifications, which is shown only this once */
function resultOf(settings: PipelineSettingsView, signingKey?: string): Result {
  const { project, variables, allowIncludes, allowHosts, defaultImage, protectedBy, notify } = settings;
  const head = formatFields([
    ['project', project],
    ['default image', defaultImage ?? 'none'],
    ['includes from', allowIncludes.join(', ') || 'no host'],
    ['may contact', allowHosts?.join(', ') || null],
    ['protected by', protectedBy ?? null],
    ['notifies', notify === undefined ? null : notify.host + (notify.problem === null ? '' : `: ${notify.problem}`)],
    ['signing key', signingKey ?? null],
    ['variables', variables.length === 0 ? 'none' : null],
  ]);
  const rows = variables.map(variableRow);
  return {
    value: { ...settings, ...(signingKey !== undefined && { signingKey }) },
    text: (columns) =>
      rows.length === 0 ? head : `${head}\n\n${table(['VARIABLE', 'ENVIRONMENTS', 'FLAGS', 'VALUE'], rows, columns)}`,
  };
}

function variableRow(variable: StoredVariable): readonly string[] {
  const { key, scope, value, state } = variable;
  const flags = (['protected', 'file', 'raw'] as const).filter((flag) => variable[flag]);
  const hidden = state === 'lost' ? '(lost; set it again)' : '(private)';
  return [key, scope === ALL_ENVIRONMENTS ? 'all' : scope, flags.join(', '), value ?? hidden];
}
