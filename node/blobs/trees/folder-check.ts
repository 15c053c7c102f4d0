import { chmodSync, chownSync, lstatSync, readdirSync, renameSync, type Stats, utimesSync } from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { assert } from '../../../src/base/errors.ts';
import type { ExtendedAttributes } from '../../platform/fs/extended-attributes.ts';
import type { FileOwner } from '../api/job-trees.ts';
import { FILES_PER_TURN } from './file-cache.ts';
import { changeTimeOf, type FolderRecord, type FolderStamps, namesOf, stampOfFolder } from './folder-record.ts';
import { remainderOf } from './outlines.ts';

export interface FolderCheckOptions {
  /** As in `LoanTerms`. */
  readonly owner: FileOwner | null;
  /** An empty folder, into which everything is moved that does not stay. */
  readonly rejects: string;
}

/**
 * A folder that has grown by more than this is rejected whole. It may have more new entries than can be listed at once.
 */
const GROWTH_MAX_BYTES = 256 * 1024;
/** How many entries a job may add. Beyond that, creating a new folder is cheaper than checking this one. */
const ADDED_MAX = 20_000;
/** The only attribute that a new folder may have, and that a job cannot set. */
const LABEL_OF_SYSTEM = 'security.selinux';
const OPTIONAL = { throwIfNoEntry: false } as const;
const OWNER_ONLY = 0o700;

/**
 * Removes from a returned folder all that its job has added or may have changed. A file stays if it has the recorded
 * inode and ctime. A folder may have been changed or replaced, so it gets its recorded attributes back.
 */
export class FolderCheck {
  readonly #attributes: Pick<ExtendedAttributes, 'list'>;
  readonly #options: FolderCheckOptions;
  #steps = 0;
  #rejected = 0;
  /** The number of rejected entries, less those that were recorded. */
  #added = 0;

  constructor(attributes: Pick<ExtendedAttributes, 'list'>, options: FolderCheckOptions) {
    this.#attributes = attributes;
    this.#options = options;
  }

  /**
   * Checks a folder with everything below it.
   * @returns the record of what is left, or null if nothing at this path can stay
   * @throws a system error. The contents of the folder are unknown then
   */
  async run(path: string, record: FolderRecord): Promise<FolderRecord | null> {
    const { stamps } = record;
    assert(stamps !== null, 'a folder is lent with its stamps');
    const found = lstatSync(path, OPTIONAL);
    if (found?.isDirectory() !== true || found.size > stamps.own.size + GROWTH_MAX_BYTES) return null;
    const isUntouched = found.ino === stamps.own.ino && found.ctimeMs === stamps.own.ctimeMs;
    if (!isUntouched && !this.#restoreAttributes(path, found, stamps.own)) return null;

    const names = namesOf(stamps);
    const absent = new Set<string>();
    for (const [at, name] of names.entries()) {
      if (!this.#isUnchanged(`${path}/${name}`, stamps, at)) absent.add(name);
      if (this.#isTurnOver()) await nextTurn();
    }
    const folders = new Map<string, FolderRecord>();
    let areFoldersWhole = true;
    for (const [name, inner] of record.folders) {
      const left = await this.run(`${path}/${name}`, inner);
      if (left !== null) folders.set(name, left);
      areFoldersWhole &&= left === inner;
      if (this.#isTurnOver()) await nextTurn();
    }

    const isWhole = absent.size === 0 && areFoldersWhole;
    if (isUntouched && isWhole) return record;
    if (this.#added > ADDED_MAX) return null;
    const staying = new Set([...names.filter((name) => !absent.has(name)), ...folders.keys()]);
    this.#added += (await this.#rejectOthers(path, staying)) - absent.size;
    if (isWhole) {
      // The recorded size stays, so that a folder cannot grow in steps.
      stamps.own = { ...stampOfFolder(path), size: stamps.own.size };
      return record;
    }
    const outlines = new Map(folders.entries().map(([name, { outline }]) => [name, outline]));
    return { outline: remainderOf(record.outline, absent, outlines), folders, stamps: null };
  }

  #isUnchanged(path: string, { inodes, changeTimes }: FolderStamps, at: number): boolean {
    const found = lstatSync(path, OPTIONAL);
    return (
      found?.ino === inodes[at] && found !== undefined && changeTimeOf(found, this.#options.owner) === changeTimes[at]
    );
  }

  /** Returns false if the folder has extended attributes, such as an access list. */
  #restoreAttributes(path: string, found: Stats, { mode, uid, gid }: FolderStamps['own']): boolean {
    if (found.uid !== uid || found.gid !== gid) chownSync(path, uid, gid);
    if (found.mode !== mode) chmodSync(path, mode);
    const now = new Date();
    utimesSync(path, now, now);
    return this.#attributes.list(path)?.every((name) => name === LABEL_OF_SYSTEM) ?? false;
  }

  /** Returns the number of entries that it has moved away. */
  async #rejectOthers(path: string, staying: ReadonlySet<string>): Promise<number> {
    const before = this.#rejected;
    // A name need not be valid UTF-8, so the names are read as bytes.
    for (const entry of readdirSync(path, { withFileTypes: true, encoding: 'buffer' })) {
      const name = entry.name.toString();
      if (staying.has(name) && entry.name.equals(Buffer.from(name))) continue;
      const source = Buffer.concat([Buffer.from(`${path}/`), entry.name]);
      // Moving a folder changes its entry `..`, which needs a permission that the job may have removed.
      if (entry.isDirectory()) chmodSync(source, OWNER_ONLY);
      renameSync(source, `${this.#options.rejects}/${(this.#rejected += 1)}`);
      if (this.#isTurnOver()) await nextTurn();
    }
    return this.#rejected - before;
  }

  #isTurnOver(): boolean {
    return (this.#steps += 1) % FILES_PER_TURN === 0;
  }
}
