import type { LiveJob } from '../../../src/jobs/job.ts';
import type { RevealedSecret, Secrets } from './control.ts';

export type RevealedSecrets =
  | { readonly kind: 'ready'; readonly values: Readonly<Record<string, string>> }
  | Extract<RevealedSecret, { kind: 'missing' }>;

/** Returns the values of all secrets of a job, or why one is missing. */
export function revealSecrets(reveal: Secrets['reveal'], { spec, plan }: LiveJob): RevealedSecrets {
  const values: Record<string, string> = {};
  for (const name of spec.secrets ?? []) {
    const revealed = reveal({ project: plan.project, name });
    if (revealed.kind === 'missing') return revealed;
    values[name] = revealed.value;
  }
  return { kind: 'ready', values };
}
