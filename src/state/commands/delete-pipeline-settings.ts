import { secretKey } from '../../access/secret.ts';
import { secretsOfSettings } from '../../pipelines/pipeline-settings.ts';
import { isKeyPart } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Deletes the pipeline settings of a project, with the secrets of its private variables. */
export interface DeletePipelineSettingsCommand {
  readonly kind: 'deletePipelineSettings';
  readonly project: string;
}

export const deletePipelineSettings: CommandDefinition<DeletePipelineSettingsCommand> = {
  kind: 'deletePipelineSettings',
  feature: 'pipelines',
  isValid: fieldsOf<DeletePipelineSettingsCommand>({ project: isKeyPart }),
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
    const { pipelineSettings, secrets } = changes.state;
    const settings = pipelineSettings.get(project);
    if (settings === undefined) return DONE;
    for (const name of secretsOfSettings(settings)) changes.put(secrets, secretKey({ project, name }), null);
    changes.put(pipelineSettings, project, null);
    return DONE;
  },
};
