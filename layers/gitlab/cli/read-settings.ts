import type { OptionsOf } from '../../../node/cli/flags/define-command.ts';
import type { PipelineSettingsView } from '../api/pipeline-view.ts';
import type { CiVariable, VariableValues } from '../rules/job/variables.ts';
import { checkJobSpec } from '../../../src/jobs/check-spec.ts';
import { inputName, readText } from '../../../node/client/read-input.ts';
import { UsageError } from '../../../node/client/usage-error.ts';
import type { OpenProjectOptions, SourceSettings } from '../pipelines/project/open-project.ts';
import type { JobSettings } from '../pipelines/run/record.ts';
import {
  parseVariablesFile,
  type VariablesFile,
  variablesOfSettings,
} from '../pipelines/variables/project-variables.ts';
import type { CommandContext } from '../../../node/cli/index.ts';
import type { PIPELINE } from './pipeline-commands.ts';

export type PipelineRunOptions = OptionsOf<typeof PIPELINE.subcommands.run>;
export type ResumeOptions = OptionsOf<typeof PIPELINE.subcommands.resume>;
export type CheckOptions = OptionsOf<typeof PIPELINE.subcommands.check>;
/** The settings that the cluster stores for the project, or null if none apply. Flags override or extend them. */
type Stored = PipelineSettingsView | null;

/**
 * Combines the flags and the stored settings into the settings for opening a project.
 * @throws UsageError
 */
export async function readProjectSettings(
  context: CommandContext,
  options: CheckOptions,
  stored: Stored,
): Promise<OpenProjectOptions> {
  const { directory = '.', file, ref, mergeRequest, changed, secret: secrets, project = stored?.project } = options;
  const variables = parseVariables(options.variable);
  const inputs = parsePairs('--input', options.input);
  const sources = await readSourceSettings(context, options, stored);
  const storedVariables = stored === null ? [] : variablesOfSettings(stored);
  return {
    ...sources,
    project,
    storedVariables,
    isNeverProtected: stored?.protectedBy === 'forge',
    directory,
    file,
    ref,
    mergeRequest,
    changed,
    secrets,
    variables,
    inputs,
  };
}

/**
 * Returns the settings that say where variables and included files come from.
 * @throws UsageError
 */
export async function readSourceSettings(
  context: CommandContext,
  options: CheckOptions | ResumeOptions,
  stored: Stored,
): Promise<SourceSettings> {
  return {
    variablesFiles: await readVariablesFiles(context, options.variablesFile),
    allowedHosts: [...(stored?.allowIncludes ?? []), ...(options.allowInclude ?? [])],
    projectFolders: parsePairs('--include-project', options.includeProject),
  };
}

/**
 * Reads and parses the files of --variables-file.
 * @throws UsageError
 */
export function readVariablesFiles(
  { stdin }: CommandContext,
  paths: readonly string[] = [],
): Promise<readonly VariablesFile[]> {
  return Array.fromAsync(paths, async (path) => ({
    path,
    variables: parseVariablesFile(await readText(path, stdin, 'pipelineFileBytes'), inputName(path)),
  }));
}

/**
 * Returns the settings that apply to all jobs of a run.
 * @throws Rejection for a flag with an invalid value
 */
export function jobSettingsOf(options: PipelineRunOptions, stored: Stored): JobSettings {
  const { project, queue, priority, isolation, access, cpu, memory, constraint: constraints } = options;
  const flags = { project, queue, priority, isolation, access, constraints, resources: { cpu, memory } };
  const { command: _, ...template } = checkJobSpec({ command: ['true'], ...flags });
  return {
    template,
    images: options.images === false ? 'ignore' : 'use',
    defaultImage: options.defaultImage ?? stored?.defaultImage ?? null,
    infeasible: options.waitForRunners ? 'wait' : 'refuse',
  };
}

/**
 * Parses the values of --variable.
 * @throws UsageError
 */
export function parseVariables(flags: readonly string[] | undefined): readonly CiVariable[] {
  return Object.entries(parsePairs('--variable', flags)).map(([key, value]) => {
    if (!/^\w+$/.test(key)) throw new UsageError(`--variable ${key}: a name may contain only letters, digits and _`);
    return { key, value };
  });
}

function parsePairs(flag: string, pairs: readonly string[] = []): VariableValues {
  const split = (pair: string): readonly [string, string] => {
    const separator = pair.indexOf('=');
    if (separator < 1) throw new UsageError(`${flag} must be NAME=VALUE`);
    return [pair.slice(0, separator), pair.slice(separator + 1)];
  };
  return Object.fromEntries(pairs.map(split));
}
