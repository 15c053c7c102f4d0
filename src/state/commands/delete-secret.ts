import { secretKey } from '../../access/secret.ts';
import { refuse } from '../../base/refusal.ts';
import { isAdmin } from '../access/permissions.ts';
import { isKeyPart } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { refuseChange } from '../tables/secrets.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Jobs that run keep the value; jobs that name the secret and have not started fail. */
export interface DeleteSecretCommand {
  readonly kind: 'deleteSecret';
  readonly project: string;
  readonly name: string;
}

export const deleteSecret: CommandDefinition<DeleteSecretCommand> = {
  kind: 'deleteSecret',
  isValid: fieldsOf<DeleteSecretCommand>({ project: isKeyPart, name: isKeyPart }),
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: (_, { project }) => [project],
  audit: ({ name }) => ({ action: 'deleteSecret', kind: 'secret', objects: [name] }),
  apply(changes, { project, name }, caller) {
    const { secrets } = changes.state;
    const key = secretKey({ project, name });
    if (!secrets.has(key)) {
      return refuse('notFound', `the project ${project} has no secret ${name}`, 'name');
    }
    const refusal = refuseChange(secrets.get(key), isAdmin(caller) ? 'admin' : 'other');
    if (refusal !== null) return refusal;
    changes.put(secrets, key, null);
    return DONE;
  },
};
