import type { SigningKey } from '../../access/signing-key.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { removeIssuer } from '../access/issuer.ts';
import { type ChecksOf, isId, isName, orNull, shape } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** Sets the address by which other systems know this cluster when they check the identity of its jobs. */
export interface SetIssuerUrlCommand {
  readonly kind: 'setIssuerUrl';
  /** Null: jobs have no identity, and those that they had are no longer accepted. */
  readonly issuer: {
    readonly url: string;
    /** Signs from now on. Tokens that the previous one has signed stay valid. */
    readonly key: Omit<SigningKey, 'until'>;
  } | null;
}

/** Clocks may differ, and other systems accept a token for some minutes after its end. */
const PUBLISHED_MS = 2 * LIMITS.identityTtlMs;

const isKey = shape({ id: isId, x: isId, y: isId, sealed: isName } satisfies ChecksOf<Omit<SigningKey, 'until'>>);

export const setIssuerUrl: CommandDefinition<SetIssuerUrlCommand> = {
  kind: 'setIssuerUrl',
  feature: 'identities',
  isValid: fieldsOf<SetIssuerUrlCommand>({ issuer: orNull(shape({ url: isName, key: isKey })) }),
  scope: 'cluster:write',
  system: 'mayNot',
  audit: () => ({ action: 'setVoterPolicy', kind: 'cluster', objects: [] }),
  apply(changes, { issuer }) {
    const { state, now } = changes;
    const { cluster, signingKeys } = state;
    if (cluster === null) return refuse('wrongState', 'there is no cluster yet');
    if (issuer === null) {
      removeIssuer(changes);
      return DONE;
    }
    const { url, key } = issuer;
    if (!signingKeys.has(key.id) && signingKeys.size >= LIMITS.signingKeys) {
      const message = `the key was recently changed ${LIMITS.signingKeys} times (signingKeys): try again later`;
      return refuse('tooManyRequests', message);
    }
    const until = now.at + PUBLISHED_MS;
    for (const [id, known] of signingKeys) if (known.until === null) changes.put(signingKeys, id, { ...known, until });
    changes.put(signingKeys, key.id, { ...key, until: null });
    state.cluster = { ...cluster, issuerUrl: url };
    return DONE;
  },
};
