import { isString, oneOf } from '../checks/checks.ts';
import { DONE } from '../checks/command-result.ts';
import { SEALED_TABLES, type SealedTable, tagOf } from '../keys/sealed-texts.ts';
import type { ChangeSet } from '../tables/change-set.ts';
import { type CommandDefinition, fieldsOf } from './definition.ts';

/** From the leader: replaces an encrypted text by the same text under the current key, unless it has changed since. */
export interface ResealCommand {
  readonly kind: 'reseal';
  readonly table: SealedTable;
  readonly key: string;
  /** The `tagOf` the text that is replaced. */
  readonly tag: string;
  readonly sealed: string;
}

export const reseal: CommandDefinition<ResealCommand> = {
  kind: 'reseal',
  feature: 'keyRotation',
  isValid: fieldsOf<ResealCommand>({ table: oneOf(...SEALED_TABLES), key: isString, tag: isString, sealed: isString }),
  scope: null,
  system: 'may',
  apply(changes, { table: name, key, tag, sealed }) {
    const table = changes.state[name] as ChangeSet['state']['secrets'];
    const record = table.get(key);
    if (typeof record?.sealed === 'string' && tagOf(record.sealed) === tag)
      changes.put(table, key, { ...record, sealed });
    return DONE;
  },
};
