import { Fault } from '../../../src/base/errors.ts';
import type { LiveJob } from '../../../src/jobs/job.ts';
import { type Secret, secretKey } from '../../../src/access/secrets/secret.ts';
import type { ClusterState } from '../../../src/state/tables/state.ts';
import type { SecretSealer } from './sealer.ts';

export interface RevealDependencies {
  readonly state: Pick<ClusterState, 'secrets'>;
  readonly sealer: Pick<SecretSealer, 'open'>;
}

export type Revealed =
  | { readonly kind: 'ready'; readonly values: Readonly<Record<string, string>> }
  | { readonly kind: 'missing'; readonly reason: string };

/** Returns the current values of a job's secrets, also if they were changed after the job was submitted. */
export function revealSecrets(dependencies: RevealDependencies, { spec, plan }: LiveJob): Revealed {
  const values: Record<string, string> = {};
  for (const name of spec.secrets ?? []) {
    const revealed = revealSecret(dependencies, { project: plan.project, name });
    if (revealed.kind === 'missing') return revealed;
    values[name] = revealed.value;
  }
  return { kind: 'ready', values };
}

export function revealSecret(
  { state, sealer }: RevealDependencies,
  { project, name }: Pick<Secret, 'project' | 'name'>,
): { readonly kind: 'ready'; readonly value: string } | Extract<Revealed, { kind: 'missing' }> {
  const sealed = state.secrets.get(secretKey({ project, name }))?.sealed ?? null;
  if (sealed === null) return { kind: 'missing', reason: `the project ${project} has no secret ${name} any more` };
  try {
    return { kind: 'ready', value: sealer.open({ project, name }, sealed) };
  } catch (error) {
    if (error instanceof Fault) return { kind: 'missing', reason: error.message };
    throw error;
  }
}
