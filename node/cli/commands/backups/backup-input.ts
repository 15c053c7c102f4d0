import { stat } from 'node:fs/promises';
import { errorCode, Fault, Rejection } from '../../../../src/base/errors.ts';
import {
  type Backup,
  type BackupChoice,
  expectRepository,
  findBackups,
  openKeys,
  type StorageTarget,
} from '../../../backups/index.ts';
import { readText } from '../../../client/read-input.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { storageError } from '../../../platform/fs/storage-error.ts';
import type { CommandContext } from '../../terminal/command-context.ts';

const CHOOSE_OTHER = 'To use another backup, see quorate backup list TARGET and add --backup ID';

const SHORTEST_PASSPHRASE = 8;

interface PassphraseOptions {
  readonly passphraseFile?: string;
}

/**
 * Returns the passphrase from the file or the environment, or null if none is given. One newline at the end of a file
 * is not part of the passphrase.
 * @throws UsageError
 */
export async function readPassphrase(
  { env, stdin }: CommandContext,
  { passphraseFile }: PassphraseOptions,
): Promise<string | null> {
  const passphrase =
    passphraseFile === undefined
      ? env['QUORATE_BACKUP_PASSPHRASE']
      : (await readText(passphraseFile, stdin, 'secretBytes')).replace(/\r?\n$/, '');
  if (passphrase === '')
    throw new UsageError(`the passphrase in ${passphraseFile ?? 'QUORATE_BACKUP_PASSPHRASE'} is empty`);
  return passphrase ?? null;
}

/**
 * Reads the passphrase for a new backup. A minimum length is required, because anyone who can read the backup can try
 * any number of passphrases.
 * @throws UsageError
 */
export async function readNewPassphrase(context: CommandContext, options: PassphraseOptions): Promise<string | null> {
  const given = await readPassphrase(context, options);
  const passphrase = given === null || options.passphraseFile === undefined ? given : withoutBlankLastLines(given);
  if (passphrase === null || passphrase.length >= SHORTEST_PASSPHRASE) return passphrase;
  const next = 'make one with: head -c 24 /dev/urandom | base64';
  throw new UsageError(`the passphrase must have at least ${SHORTEST_PASSPHRASE} characters`, next);
}

/** Removes the blank lines at the end of a text. The last non-blank line keeps trailing spaces, as in `$(cat FILE)`. */
function withoutBlankLastLines(text: string): string {
  const visible = text.trimEnd();
  return visible + text.slice(visible.length).replace(/[\r\n].*/s, '');
}

/**
 * Decrypts the keys, trying the passphrase with and without trailing newlines. Up to version 0.3, blank last lines were
 * part of the passphrase, and the passphrase file may have lost a blank line since the backup was made.
 */
async function openWithAnyEnding(keys: string, given: string): Promise<readonly string[]> {
  const bare = withoutBlankLastLines(given);
  let refusal: unknown;
  for (const passphrase of new Set([bare, given, `${bare}\n`])) {
    try {
      return await openKeys(keys, passphrase);
    } catch (error) {
      if (!(error instanceof Rejection)) throw error;
      refusal = error;
    }
  }
  throw refusal;
}

/**
 * Decrypts the keys that a backup stores for its secrets.
 * @throws Rejection `forbidden`, `notFound`
 */
export async function openBackupKeys({ id, keys }: Backup, passphrase: string): Promise<readonly string[]> {
  if (keys !== null) return await openWithAnyEnding(keys, passphrase);
  throw new Rejection(
    'notFound',
    `a passphrase was given, but the backup ${id} was made without one and has no secrets. ${CHOOSE_OTHER}`,
  );
}

/** Returns the result of `findBackups`, and adds advice to the error if a backup is damaged. */
export async function chooseBackups(
  target: StorageTarget,
  choice: BackupChoice,
): Promise<readonly [Backup, ...Backup[]]> {
  // The target is checked separately, because advice to use another backup does not help if the target is damaged.
  await expectRepository(target);
  return await findBackups(target, choice).catch(suggestOtherBackup);
}

/** Throws the error again, with advice if a full backup is damaged. */
export function suggestOtherBackup(error: unknown): never {
  throw withAdvice(error, CHOOSE_OTHER);
}

/** Throws the error again, with advice if a backup file is damaged. */
export function suggestOtherFile(error: unknown): never {
  throw withAdvice(error, 'Use another backup, or make a new one with quorate backup FILE');
}

/** Returns the error with the advice added if it reports damage, and unchanged otherwise. */
export function withAdvice(error: unknown, advice: string): unknown {
  if (!(error instanceof Fault) || error.code !== 'corrupt') return error;
  return new Fault('corrupt', `${error.message}. ${advice}`, { cause: error });
}

export function isUrl(target: string): boolean {
  return /^\w+:\/\//.test(target);
}

/**
 * Returns whether the operand names a single backup file rather than a target of full backups.
 * @throws UsageError if a file is combined with a flag that applies only to targets
 */
export async function isBackupFile(operand: string, options: PassphraseOptions & BackupChoice): Promise<boolean> {
  if (isUrl(operand)) return false;
  const found = await stat(operand).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return null;
    throw storageError(error, `cannot read ${operand}`);
  });
  if (found?.isDirectory() === true) return false;
  if ((options.backup ?? options.cluster ?? options.passphraseFile) === undefined) return true;
  throw new UsageError(
    `--cluster, --backup and --passphrase-file are for backups made with --full, and ${operand} is not a folder`,
  );
}

/** Returns the field of a result that names the other clusters with backups in the target, if there are any. */
export function otherClusters(others: readonly Backup[]): { readonly otherClusters?: readonly string[] } {
  return others.length === 0 ? {} : { otherClusters: others.map(({ clusterId }) => clusterId) };
}
