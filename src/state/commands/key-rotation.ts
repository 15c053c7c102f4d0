import { type Checked, isCount, isId, isString, listOf, variants } from '../../base/checks.ts';
import { unreachable } from '../../base/errors.ts';
import { LIMITS } from '../../base/limits.ts';
import { refuse } from '../../base/refusal.ts';
import { beginRotation, keysOf, putKeys, sealedTables, sealedTagOf } from '../cluster/keys.ts';
import { type ChangeSet, DONE } from '../tables/change-set.ts';
import type { KeysRecord } from '../tables/records.ts';
import { type CommandOf, defineLogCommand } from './definition.ts';
import { isSigningKey } from './identities.ts';

/** Begins a rotation of the cluster key, which the leader carries out with `advanceKeyRotation`. */
export const rotateKey = defineLogCommand({
  kind: 'rotateKey',
  fields: {},
  feature: 'keyRotation',
  scope: 'cluster:write',
  system: 'mayNot',
  audit: () => ({ action: 'rotateClusterKey', kind: 'cluster', objects: [] }),
  apply(changes) {
    const { joinTokens } = changes.state;
    for (const id of [...joinTokens.keys()].toSorted()) changes.put(joinTokens, id, null);
    beginRotation(changes);
    return DONE;
  },
});

const isRotationStep = variants({
  /** Every member has stored the new key. */
  switch: { keyId: isId, previousId: isId },
  /**
   * Every member uses the new key. `signingKey` replaces all signing keys, because the old cluster key can decrypt
   * them.
   */
  close: { signingKey: isSigningKey },
  /** Every member refuses the old key, and everything is encrypted with the new one. */
  finish: {},
  /** Nothing needs these retired keys any more. */
  forget: { keyIds: listOf(LIMITS.retiredKeys, isId) },
});
export type RotationStep = Checked<typeof isRotationStep>;

const PHASE_BEFORE = { switch: 'distributing', close: 'switching', finish: 'closing', forget: 'done' } as const;

/** Carries out one step of a key rotation. The leader proposes this; see docs/internals/formats.md#keys. */
export const advanceKeyRotation = defineLogCommand({
  kind: 'advanceKeyRotation',
  fields: {
    /** The number of the rotation, so that a late step does not affect a later one. */
    rotation: isCount,
    step: isRotationStep,
  },
  feature: 'keyRotation',
  scope: null,
  system: 'may',
  apply(changes, { rotation, step }) {
    const keys = keysOf(changes.state);
    if (keys.rotations !== rotation || keys.phase !== PHASE_BEFORE[step.kind])
      return refuse('wrongState', 'the rotation of the cluster key is in another phase');
    putKeys(changes, advance(changes, keys, step));
    return DONE;
  },
});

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
      // Members may have used the old key until just now. An identity token that was exchanged with it must lead to the
      // same token for as long as it is valid, so the old key is kept until the last exchange expires.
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

/**
 * Replaces an encrypted text by the same text under the current key, unless it has changed since. The leader proposes
 * this.
 */
export const reseal = defineLogCommand({
  kind: 'reseal',
  fields: {
    table: isString,
    key: isString,
    /** The `sealedTagOf` the text that is replaced. */
    tag: isString,
    sealed: isString,
  },
  feature: 'keyRotation',
  scope: null,
  system: 'may',
  apply(changes, { table: name, key, tag, sealed }) {
    const table = sealedTables(changes.state).get(name)?.records;
    if (table === undefined) return refuse('invalidRequest', 'the command is malformed');
    const record = table.get(key);
    if (typeof record?.sealed === 'string' && sealedTagOf(record.sealed) === tag)
      changes.put(table, key, { ...record, sealed });
    return DONE;
  },
});
export type ResealCommand = CommandOf<typeof reseal>;
