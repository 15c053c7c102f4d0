import { secretKey } from '../../access/secret.ts';
import { LIMITS } from '../../base/limits.ts';
import { POOL_SECRETS_PROJECT } from '../../pools/pool.ts';
import { isAdmin } from '../access/permissions.ts';
import { refuseOverShare } from '../admission/shared-limits.ts';
import { isKeyPart, textOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { refuseChange } from '../tables/secrets.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Creates a secret, or replaces the value of the one with the same name. */
export interface SetSecretCommand {
  readonly kind: 'setSecret';
  readonly project: string;
  readonly name: string;
  /** Its value, encrypted by the node that received it. */
  readonly sealed: string;
}

/** In base64, which is longer than the value. */
export const isSealed = textOf(2 * LIMITS.secretBytes);

export const setSecret: CommandDefinition<SetSecretCommand> = {
  kind: 'setSecret',
  isValid: fieldsOf<SetSecretCommand>({ project: isKeyPart, name: isKeyPart, sealed: isSealed }),
  scope: 'secrets:write',
  system: 'mayNot',
  projectsOf: (_, { project }) => [project],
  audit: ({ name }) => ({ action: 'setSecret', kind: 'secret', objects: [name] }),
  apply(changes, { project, name, sealed }, caller) {
    const by = isAdmin(caller) ? 'admin' : 'other';
    const { now } = changes;
    const { secrets } = changes.state;
    const key = secretKey({ project, name });
    const known = secrets.get(key);
    const refusal =
      known === undefined ? refuseOverShare(changes.state, 'secrets', [project, 1]) : refuseChange(known, by);
    if (refusal !== null) return refusal;
    const createdAt = known?.createdAt ?? now.at;
    const mayBeForPools = project === POOL_SECRETS_PROJECT && by === 'admin' && clusterHas(changes.state, 'pools');
    const forPools = known === undefined ? mayBeForPools : known.forPools;
    changes.put(secrets, key, { project, name, sealed, ...(forPools && { forPools }), createdAt, changedAt: now.at });
    return known === undefined ? DONE : { ok: true, existed: true };
  },
};
