import { existsSync, statSync } from 'node:fs';
import { link, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode, Fault } from '../../../src/base/errors.ts';
import { readIfPresent } from '../fs/files.ts';
import { logNames } from './log-file.ts';
import { type LevelDbManifest, readManifest, type LevelDbTable } from './manifest.ts';
import { damagedBlocks } from './table-file.ts';

/**
 * LevelDB writes a checksum for each block of a table, but classic-level has no option to verify it. A damaged block
 * then yields other keys and values, and a compaction copies them into a table with valid checksums. These functions
 * verify the files themselves (docs/internals/formats.md#checksums).
 */

/**
 * The suffix of a hard link to a table. The link keeps a table that a compaction has removed until it is verified: if
 * the table is intact then, the compaction has read intact data.
 */
export const PINNED_SUFFIX = '.held';
/** The name of a marker file. If it exists, all tables are verified the next time the database is opened. */
export const SUSPECT_FILE = 'SUSPECT';

export interface DatabaseKeyRange {
  readonly gte: string;
  readonly lt?: string;
}

/** The tables that are verified before a database is opened. A `DatabaseWatch` must verify the others. */
export interface OpeningScope {
  /** All tables with keys in these ranges are verified. */
  readonly ranges: readonly DatabaseKeyRange[];
  /** Further tables are verified up to this size, the newest first. */
  readonly bytes: number;
}

/** The scope that verifies every table before the database is opened. */
export const ALL_TABLES: OpeningScope = { ranges: [], bytes: Infinity };
/** Verifying this many bytes adds about a fifth of a second to a start. */
export const OPENING_BYTES = 32 * 1024 * 1024;

/**
 * Verifies a closed database, if the folder has one.
 * @throws Fault `corrupt`; a system error
 */
export async function checkBeforeOpening(folder: string, scope: OpeningScope): Promise<void> {
  const manifest = await readManifest(folder);
  if (manifest === null) return await expectNoTables(folder);
  await expectFiles(folder, manifest);
  await verifyCompacted(folder);
  const isSuspect = existsSync(join(folder, SUSPECT_FILE));
  let bytesLeft = isSuspect ? Infinity : scope.bytes;
  for (const table of manifest.tables) {
    const isInRange = scope.ranges.some((range) => overlaps(table, range));
    if (!isInRange) bytesLeft -= table.bytes;
    await (isInRange || bytesLeft >= 0 ? verifyTable(join(folder, table.name)) : pin(folder, table));
  }
  if (isSuspect) await rm(join(folder, SUSPECT_FILE));
}

/** A part of a pass over all tables, from the newest to the oldest. */
export interface PassStep {
  /** Only tables with a lower number are verified. */
  readonly below: number;
  /** No further table is begun after this many bytes. */
  readonly bytes: number;
}

export interface PassStepResult {
  /** The `below` of the next step, or null if the pass is complete. */
  readonly next: number | null;
  readonly verifiedBytes: number;
}

/**
 * Verifies some tables of an open database, and all that were compacted since the last call.
 * @throws Fault `corrupt`; a system error
 */
export async function checkWhileOpen(folder: string, step: PassStep): Promise<PassStepResult> {
  try {
    const tables = (await readManifest(folder))?.tables ?? [];
    for (const table of tables) await pin(folder, table);
    const result = await verifyStep(folder, tables, step);
    await verifyCompacted(folder);
    return result;
  } catch (error) {
    // If the marker file cannot be written, the damage is still found again soon after the next opening.
    if (error instanceof Fault) await writeFile(join(folder, SUSPECT_FILE), '').catch(() => undefined);
    throw error;
  }
}

async function verifyStep(folder: string, tables: readonly LevelDbTable[], step: PassStep): Promise<PassStepResult> {
  let verifiedBytes = 0;
  for (const table of tables.filter(({ number }) => number < step.below)) {
    if (verifiedBytes >= step.bytes) return { next: table.number + 1, verifiedBytes };
    await verifyTable(join(folder, table.name));
    verifiedBytes += table.bytes;
  }
  return { next: null, verifiedBytes };
}

/**
 * Throws if a folder without `CURRENT` has tables. LevelDB would delete them, and open the rest of its write-ahead log
 * as a whole database.
 */
async function expectNoTables(folder: string): Promise<void> {
  const names = existsSync(folder) ? await readdir(folder) : [];
  if (names.some((name) => name.endsWith('.ldb'))) throw new Fault('corrupt', `${join(folder, 'CURRENT')} is missing`);
}

async function expectFiles(folder: string, { path, tables, log }: LevelDbManifest): Promise<void> {
  // LevelDB would accept a truncated manifest, drop the tables that it no longer lists, and replay a later log.
  const logs = await logNames(folder);
  if (
    log !== null &&
    !logs.includes(log) &&
    logs.some((name) => Number.parseInt(name, 10) > Number.parseInt(log, 10))
  ) {
    throw new Fault('corrupt', `${path} is truncated, or the write-ahead log ${log} is missing`);
  }
  for (const { name, bytes } of tables) {
    const table = join(folder, name);
    const size = statSync(table, { throwIfNoEntry: false })?.size;
    if (size === undefined) throw new Fault('corrupt', `${table} is missing`);
    if (size !== bytes) throw new Fault('corrupt', `${table} has ${size} bytes instead of ${bytes}`);
  }
}

function overlaps({ firstKey, lastKey }: LevelDbTable, { gte, lt }: DatabaseKeyRange): boolean {
  return lastKey >= gte && (lt === undefined || firstKey < lt);
}

async function pin(folder: string, { name }: LevelDbTable): Promise<void> {
  const pinned = join(folder, name + PINNED_SUFFIX);
  // A failure is ignored, because the table may have just been compacted, and some file systems have no hard links.
  if (!existsSync(pinned)) await link(join(folder, name), pinned).catch(() => undefined);
}

/**
 * Verifies the pinned tables that a compaction has removed, and releases them. A damaged table stays pinned, so that
 * every later check fails too.
 */
async function verifyCompacted(folder: string): Promise<void> {
  const inodeOf = (path: string) => statSync(path, { bigint: true, throwIfNoEntry: false })?.ino;
  for (const name of await readdir(folder)) {
    const pinned = join(folder, name);
    // Inodes are compared because, in a copy of the folder, the table and its former link are different files.
    if (!name.endsWith(PINNED_SUFFIX) || inodeOf(pinned) === inodeOf(pinned.slice(0, -PINNED_SUFFIX.length))) continue;
    await verifyTable(pinned);
    await rm(pinned, { force: true });
  }
}

/** Verifies the checksums of a table. A table that a compaction has removed meanwhile is left to `verifyCompacted`. */
async function verifyTable(path: string): Promise<void> {
  const table = await readIfPresent(path).catch((error: unknown) => {
    throw errorCode(error) === 'EIO' ? new Fault('corrupt', `the disk cannot read ${path}`, { cause: error }) : error;
  });
  if (table === null) return;
  const damaged = damagedBlocks(table);
  if (damaged === 'all') throw new Fault('corrupt', `the end of ${path} is damaged or missing`);
  const [block] = damaged;
  if (block !== undefined) throw new Fault('corrupt', `${path} has a wrong checksum after byte ${block.offset}`);
}

export function isCorrupt(error: unknown): error is Fault {
  return error instanceof Fault && error.code === 'corrupt';
}
