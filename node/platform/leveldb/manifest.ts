import { join } from 'node:path';
import { Fault } from '../../../src/base/errors.ts';
import { readIfPresent } from '../fs/files.ts';
import { Cursor } from './coding.ts';
import { readLogFile } from './log-file.ts';

/**
 * The tags of the fields in a record of the manifest (LevelDB's db/version_edit.cc). All other fields are single
 * numbers.
 */
const TAGS = { comparator: 1, logNumber: 2, compactPointer: 5, deletedFile: 6, newFile: 7 } as const;
/** The size of the sequence number and type that follow each key. */
const KEY_SUFFIX_BYTES = 8;
const CURRENT = /^(MANIFEST-[0-9]+)\n$/;

export interface LevelDbTable {
  readonly number: number;
  readonly name: string;
  readonly bytes: number;
  /** The smallest key of the table. Both keys are decoded as Latin-1. */
  readonly firstKey: string;
  readonly lastKey: string;
}

export interface LevelDbManifest {
  readonly path: string;
  /** The complete tables that make up the database, newest first. */
  readonly tables: readonly LevelDbTable[];
  /** The name of the oldest write-ahead log whose contents are not in the tables, or null in a new database. */
  readonly log: string | null;
}

/**
 * Reads the current manifest. Returns null if the folder has no database yet.
 * @throws Fault `corrupt`; a system error
 */
export async function readManifest(folder: string): Promise<LevelDbManifest | null> {
  const pointer = join(folder, 'CURRENT');
  const current = await readIfPresent(pointer);
  if (current === null) return null;
  const name = CURRENT.exec(current.toString('latin1'))?.[1];
  const bytes = name === undefined ? null : await readIfPresent(join(folder, name));
  if (name === undefined || bytes === null) {
    // The manifest may have been replaced since `CURRENT` was read: each opening replaces it, and a database is opened
    // again after a failed write.
    if ((await readIfPresent(pointer))?.equals(current) !== true) return await readManifest(folder);
    throw new Fault('corrupt', `${pointer} does not name an existing manifest`);
  }
  const path = join(folder, name);
  const { records, rest } = readLogFile(bytes);
  if (rest === 'damaged') throw new Fault('corrupt', `${path} has a wrong checksum`);
  const version: Version = { tables: new Map(), log: null };
  for (const { content } of records) applyEdit(version, new Cursor(content));
  return { path, log: version.log, tables: [...version.tables.values()].sort((a, b) => b.number - a.number) };
}

interface Version {
  readonly tables: Map<number, LevelDbTable>;
  log: string | null;
}

/**
 * Applies one record of the manifest. Levels can be ignored, because a table that moves to another level is deleted and
 * then added by the same edit.
 */
function applyEdit(version: Version, edit: Cursor): void {
  while (!edit.isAtEnd) {
    const tag = edit.varint();
    // The value is the length of the comparator's name, the level of a table or pointer, or the whole field.
    const value = edit.varint();
    if (tag === TAGS.comparator) edit.bytes(value);
    if (tag === TAGS.logNumber) version.log = value === 0 ? null : fileName(value, 'log');
    if (tag === TAGS.compactPointer) edit.lengthPrefixed();
    if (tag === TAGS.deletedFile) version.tables.delete(edit.varint());
    if (tag === TAGS.newFile) {
      const table = readTable(edit);
      version.tables.set(table.number, table);
    }
  }
}

function readTable(edit: Cursor): LevelDbTable {
  const readKey = (): string => edit.lengthPrefixed().subarray(0, -KEY_SUFFIX_BYTES).toString('latin1');
  const number = edit.varint();
  return { number, name: fileName(number, 'ldb'), bytes: edit.varint(), firstKey: readKey(), lastKey: readKey() };
}

function fileName(number: number, extension: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${extension}`;
}
