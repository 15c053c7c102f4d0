import { Fault } from '../../../src/base/errors.ts';
import { readAtMost } from '../streams/byte-reader.ts';

/**
 * A store of objects by key, in a folder or a bucket. A key is a path of names with letters, digits, `.`, `_` and `-`.
 */
export interface StorageTarget {
  /** The name for messages: an absolute path or `s3://bucket/prefix`. */
  readonly name: string;
  /**
   * Stores or replaces an object durably. It appears completely or not at all. An error of `content` is passed on.
   * Chunks must not be changed after they were yielded.
   */
  put(key: string, content: Uint8Array | AsyncIterable<Uint8Array>): Promise<void>;
  /** Stores an object like `put`, but returns false and changes nothing if the key exists. */
  create(key: string, content: Uint8Array): Promise<boolean>;
  /**
   * Returns the bytes of an object, or null if there is no such object. The caller must iterate over the result. It has
   * fewer bytes than the range if the object ends earlier.
   */
  get(key: string, range?: ObjectRange): Promise<AsyncIterable<Uint8Array> | null>;
  /** Lists the objects below a folder such as `packs/`, or all objects for an empty prefix, in any order. */
  list(prefix: string): AsyncIterable<StoredObject>;
  /** Deletes an object, and succeeds also if there is none. */
  delete(key: string): Promise<void>;
  /**
   * Removes what interrupted calls of `put` left below a folder. Calls that are still running there then fail.
   * @param names must match an upload's key after `prefix`; this spares the uploads of other programs
   */
  removeUnfinished(prefix: string, names: Pick<RegExp, 'test'>): Promise<void>;
  /**
   * Returns a URL at which anyone can read this one object for some time. Making it takes no request, and says nothing
   * about whether the object exists. A target in a local folder lacks this method.
   * @param range a range whose exact `rangeHeader` a request must have; see `enforcesRanges`
   */
  signedAddress?(key: string, lifetimeMs: number, range?: ObjectRange): Promise<string>;
  /**
   * Tests whether an address with a range gives access to no other byte of its object.
   * @param key the key of an object with several bytes
   */
  enforcesRanges?(key: string): Promise<boolean>;
  /**
   * Stores a small object in the way in which `put` stores large ones, to test that the service allows it. A target
   * that treats all sizes alike lacks this method and the next.
   */
  tryParts?(key: string, content: Uint8Array): Promise<void>;
  /** Begins the upload of a large object and aborts it, to test that the service allows it. */
  tryAbort?(key: string): Promise<void>;
  /** Returns whether the latest answer for an object has asked for fewer requests. */
  wasThrottled?(key: string): boolean;
  /** Returns the same target, whose calls fail with the reason of the signal once it has aborted. */
  until(signal: AbortSignal): StorageTarget;
}

export interface ObjectRange {
  readonly offset: number;
  readonly length: number;
}

export interface StoredObject {
  readonly key: string;
  readonly size: number;
  /** The time of the last write by the clock of the storage, in milliseconds since the epoch. */
  readonly modifiedAt: number;
}

export function rangeHeader({ offset, length }: ObjectRange): { readonly range: string } {
  return { range: `bytes=${offset}-${offset + length - 1}` };
}

/**
 * Returns a key after checking that it cannot lead out of the target, because keys may come from objects in it.
 * @throws Fault `corrupt`
 */
export function checkKey(key: string): string {
  if (key.split('/').every((name) => /^\w[\w.-]*$/.test(name))) return key;
  throw new Fault('corrupt', `${JSON.stringify(key.slice(0, 100))} is not the name of an object`);
}

/**
 * Reads a whole object, or returns null if there is none.
 * @throws Fault `corrupt` if the object has more than `maxBytes`
 */
export async function readObject(target: StorageTarget, key: string, maxBytes: number): Promise<Buffer | null> {
  const content = await target.get(key);
  if (content === null) return null;
  const tooLarge = () => new Fault('corrupt', `${key} in ${target.name} has more than ${maxBytes} bytes`);
  return await readAtMost(content, maxBytes, tooLarge);
}
