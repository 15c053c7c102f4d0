import type { PipelineSettingsView } from '../../../src/api/views/pipeline-view.ts';
import type { PipelineSettingsChange } from '../../../src/client/resources/pipelines-client.ts';
import { storedAt } from '../../../src/gitlab/job/stored-values.ts';
import { ALL_ENVIRONMENTS } from '../../../src/pipelines/pipeline-settings.ts';
import type { ProjectVariable } from './variables-file.ts';

/** The variables in the settings that the cluster stores for a project. Private ones refer to their secrets. */
export function variablesOfSettings({
  variables,
}: Pick<PipelineSettingsView, 'variables'>): readonly ProjectVariable[] {
  return variables.map(({ key, value, secret, scope, ...flags }) => {
    const variable: ProjectVariable = {
      key,
      value: value ?? '',
      ...(flags.raw && { raw: true }),
      ...(flags.file && { file: true }),
      ...(flags.protected && { protected: true }),
      ...(scope !== ALL_ENVIRONMENTS && { scope }),
    };
    return secret === null ? variable : storedAt(variable, { secret, lines: null });
  });
}

/** Of variables with the same key and scope, the last one counts. */
export function variablesToStore(given: readonly ProjectVariable[]): PipelineSettingsChange['setVariables'] {
  const last = new Map(given.map((one) => [JSON.stringify([one.key, one.scope]), one]));
  return [...last.values()].map((one) => ({
    key: one.key,
    value: one.value,
    scope: one.scope ?? ALL_ENVIRONMENTS,
    private: one.private === true,
    protected: one.protected === true,
    file: one.file === true,
    raw: one.raw === true,
  }));
}
