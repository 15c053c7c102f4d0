/**
 * This file names the keys of the objects in a target (docs/internals/formats.md#backups). Data objects are immutable,
 * and their keys are never reused.
 */

/** The key of the file that marks a target as one for backups, and states its format. */
export const MARKER_KEY = 'quorate-backups.json';
/** The version of the target's format that this program writes, and the highest that it reads. */
export const BACKUP_FORMAT = 1;
/** Matches the part of a key that follows one of the `DATA_PREFIXES`. */
export const OBJECT_ID = /^[0-9a-f]{64}$/;

/** The prefix of manifests. A backup exists once its manifest does. */
export const MANIFESTS = 'backups/';
/** The prefix of state files, which are named by their SHA-256. */
export const STATES = 'states/';
/** The prefix of packs, which contain the bytes of blobs one after the other. */
export const PACKS = 'packs/';
/** The prefix of indexes. An index lists the blobs of the pack with the same ID, and is written after that pack. */
export const INDEXES = 'indexes/';
/** The prefix of lists of the blobs that the state of a backup names, and that the cluster no longer had. */
export const MISSING = 'missing/';
/**
 * The prefix of an empty object for each pack that no new backup may use, because it is damaged or about to be deleted.
 */
export const RETIRED = 'retired/';
/** The prefix of one object for each cluster, with the ID of the pack that its backups have read back last. */
export const CHECKED = 'checked/';
/** The prefix of the locks of running backups and removals. */
export const LOCKS = 'locks/';

/**
 * The prefixes of data objects. An object below these prefixes that no manifest needs (see `neededObjects`) can be
 * deleted while no backup runs. Deletion follows the order of this list.
 */
export const DATA_PREFIXES = [INDEXES, PACKS, RETIRED, STATES, MISSING] as const;
