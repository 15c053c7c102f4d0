import type { SigningKey } from '../../access/signing-key.ts';
import { unreachable } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { type Check, isCount, isId, isName, listOf, oneOf, shape } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { keysOf, putKeys } from '../keys/rotation.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import type { KeysRecord } from '../tables/records.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

export type RotationStep =
  /** Every member has stored the new key. */
  | { readonly kind: 'switch'; readonly keyId: string; readonly previousId: string }
  /** Every member uses it. The signing key replaces those that the old cluster key revealed. */
  | { readonly kind: 'close'; readonly signingKey: Omit<SigningKey, 'until'> }
  /** Every member refuses the old key, and everything is encrypted with the new one. */
  | { readonly kind: 'finish' }
  /** Nothing needs these retired keys any more. */
  | { readonly kind: 'forget'; readonly keyIds: readonly string[] };

/** From the leader; see docs/adr/0100-key-rotation.md. */
export interface AdvanceKeyRotationCommand {
  readonly kind: 'advanceKeyRotation';
  /** The number of the rotation, so that a late step does not affect a later one. */
  readonly rotation: number;
  readonly step: RotationStep;
}

const PHASE_BEFORE = { switch: 'distributing', close: 'switching', finish: 'closing', forget: 'done' } as const;

const STEPS: readonly Check[] = [
  shape({ kind: oneOf('switch'), keyId: isId, previousId: isId }),
  shape({ kind: oneOf('close'), signingKey: shape({ id: isId, x: isId, y: isId, sealed: isName }) }),
  shape({ kind: oneOf('finish') }),
  shape({ kind: oneOf('forget'), keyIds: listOf(LIMITS.retiredKeys, isId) }),
];

export const advanceKeyRotation: CommandDefinition<AdvanceKeyRotationCommand> = {
  kind: 'advanceKeyRotation',
  feature: 'keyRotation',
  isValid: fieldsOf<AdvanceKeyRotationCommand>({
    rotation: isCount,
    step: (value) => STEPS.some((check) => check(value)),
  }),
  scope: null,
  system: 'may',
  apply(changes, { rotation, step }) {
    const keys = keysOf(changes.state);
    if (keys.rotations !== rotation || keys.phase !== PHASE_BEFORE[step.kind])
      return refuse('wrongState', 'the rotation of the cluster key is in another phase');
    putKeys(changes, advance(changes, keys, step));
    return DONE;
  },
};

function advance(changes: ChangeSet, keys: KeysRecord, step: RotationStep): KeysRecord {
  const { state, now } = changes;
  switch (step.kind) {
    case 'switch': {
      const retired = [...keys.retired, { id: step.previousId, at: now.at }].slice(-LIMITS.retiredKeys);
      return { ...keys, phase: 'switching', keyId: step.keyId, retired };
    }
    case 'close': {
      const { id, x, y, sealed } = step.signingKey;
      for (const known of [...state.signingKeys.keys()].toSorted()) changes.put(state.signingKeys, known, null);
      if (state.cluster?.issuerUrl !== undefined) changes.put(state.signingKeys, id, { id, x, y, sealed, until: null });
      return { ...keys, phase: 'closing' };
    }
    case 'finish': {
      // Members may have used the old key until just now. An identity token that was exchanged with it must lead to
      // the same token for as long as it is valid.
      const keptUntil = state.exchanges
        .values()
        .reduce((latest, { until }) => Math.max(latest, until), now.at + LIMITS.retiredKeyKeptMs);
      return { ...keys, phase: 'done', keptUntil };
    }
    case 'forget':
      return { ...keys, retired: keys.retired.filter(({ id }) => !step.keyIds.includes(id)) };
    default:
      return unreachable(step);
  }
}
