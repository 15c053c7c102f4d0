import { Fault } from '../../../src/base/errors.ts';
import { type Secret, secretKey } from '../../../src/access/secrets/secret.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import type { RevealedSecret } from '../../worker/control/control.ts';
import type { SecretSealer } from './sealer.ts';

export interface RevealDependencies {
  readonly state: Pick<ClusterState, 'secrets'>;
  readonly sealer: Pick<SecretSealer, 'open'>;
}

export function revealSecret(
  { state, sealer }: RevealDependencies,
  { project, name }: Pick<Secret, 'project' | 'name'>,
): RevealedSecret {
  const sealed = state.secrets.get(secretKey({ project, name }))?.sealed ?? null;
  if (sealed === null) return { kind: 'missing', reason: `the project ${project} has no secret ${name} any more` };
  try {
    return { kind: 'ready', value: sealer.open({ project, name }, sealed) };
  } catch (error) {
    if (error instanceof Fault) return { kind: 'missing', reason: error.message };
    throw error;
  }
}
