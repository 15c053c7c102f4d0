import { secretKey } from '../../access/secret.ts';
import { isKeyPart, textUpTo } from '../../base/checks.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { POOL_SECRETS_PROJECT } from '../../pools/pool.ts';
import { isAdmin } from '../access/permissions.ts';
import { refuseOverShare } from '../admission/quotas.ts';
import { DONE } from '../tables/change-set.ts';
import { clusterHas } from '../tables/cluster-level.ts';
import { refuseSecretChange } from '../tables/secrets.ts';
import { defineLogCommand } from './definition.ts';

/** Checks an encrypted value. It is in base64, which is longer than the value itself. */
export const isSealed = textUpTo(2 * LIMITS.secretBytes);

/** Creates a secret, or replaces the value of the one with the same name. */
export const setSecret = defineLogCommand({
  kind: 'setSecret',
  fields: {
    project: isKeyPart,
    name: isKeyPart,
    /** The value of the secret, encrypted by the node that received it. */
    sealed: isSealed,
  },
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
      known === undefined ? refuseOverShare(changes.state, 'secrets', [project, 1]) : refuseSecretChange(known, by);
    if (refusal !== null) return refusal;
    const createdAt = known?.createdAt ?? now.at;
    const mayBeForPools = project === POOL_SECRETS_PROJECT && by === 'admin' && clusterHas(changes.state, 'pools');
    const forPools = known === undefined ? mayBeForPools : known.forPools;
    changes.put(secrets, key, { project, name, sealed, ...(forPools && { forPools }), createdAt, changedAt: now.at });
    return known === undefined ? DONE : { ok: true, existed: true };
  },
});

/** Deletes a secret. Running jobs keep its value, and jobs that name it and have not started fail. */
export const deleteSecret = defineLogCommand({
  kind: 'deleteSecret',
  fields: { project: isKeyPart, name: isKeyPart },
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
    const refusal = refuseSecretChange(secrets.get(key), isAdmin(caller) ? 'admin' : 'other');
    if (refusal !== null) return refusal;
    changes.put(secrets, key, null);
    return DONE;
  },
});
