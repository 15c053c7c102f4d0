import type { Secret } from '../../access/secret.ts';
import { BACKUP_SECRETS_NAME } from '../../backups/backups.ts';
import { jobFactsName, runnerTokenName } from '../../gitlab/connection.ts';
import type { ClusterState } from '../tables/state.ts';
import type { Tables } from '../tables/tables.ts';

type RecordOf<Name extends keyof Tables> = Tables[Name] extends { get(key: never): infer Value }
  ? NonNullable<Value>
  : never;

/** The tables whose records have an encrypted field, which must be named `sealed`. */
export type SealedTable = {
  [Name in keyof Tables]: 'sealed' extends keyof RecordOf<Name> ? Name : never;
}[keyof Tables];

export interface SealedText {
  readonly table: SealedTable;
  readonly key: string;
  readonly sealed: string;
  /** What it is encrypted as. Null: a signing key, which is encrypted under its id. */
  readonly name: Pick<Secret, 'project' | 'name'> | null;
}

const NAMES: { readonly [Name in SealedTable]: (record: RecordOf<Name>) => SealedText['name'] } = {
  secrets: ({ project, name }) => ({ project, name }),
  gitlab: (record) => ('job' in record ? jobFactsName(record.job) : runnerTokenName(record.name)),
  backupSchedules: () => BACKUP_SECRETS_NAME,
  signingKeys: () => null,
};
export const SEALED_TABLES = Object.keys(NAMES) as SealedTable[];

/** Everything in the state that is encrypted with a cluster key. */
export function* sealedTexts(state: ClusterState): Generator<SealedText, void> {
  for (const table of SEALED_TABLES) {
    for (const [key, record] of state[table])
      if (record.sealed !== null) yield { table, key, sealed: record.sealed, name: NAMES[table](record as never) };
  }
}

/** Identifies an encrypted text: it ends with its authentication tag. */
export function tagOf(sealed: string): string {
  return sealed.slice(-22);
}
