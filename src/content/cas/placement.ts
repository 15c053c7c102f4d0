import type { NodeId } from '../../base/ids.ts';
import type { BlobName } from './digest.ts';

/**
 * Chooses the members that store a blob: those with the highest score for it (rendezvous hashing). Each node computes
 * the scores itself, so they are part of the protocol between members and must never change. A new member takes its
 * share of blobs from each of the others, and no other blob moves. The blobs of a member that leaves are spread over
 * the remaining ones.
 */

/**
 * Returns all members, in descending order of preference as a holder of the blob.
 * @param members the members without duplicates, in any order
 */
export function rankHolders(name: BlobName, members: readonly NodeId[]): readonly NodeId[] {
  return holderRanking(members)(name);
}

/** Returns a function that ranks holders as `rankHolders` does, but hashes the members only once for many blobs. */
export function holderRanking(members: readonly NodeId[]): (name: BlobName) => readonly NodeId[] {
  const folded = members.map((id) => ({ id, high: fold(id, seeds.high), low: fold(id, seeds.low) }));
  return ({ hash }) => {
    const words = wordsOf(hash);
    return folded
      .map((member) => ({ id: member.id, score: score(words, member) }))
      .sort((a, b) => b.score - a.score || (a.id < b.id ? -1 : 1))
      .map(({ id }) => id);
  };
}

/** Returns the members that should store the blob: `copies` of them, or all if there are fewer. */
export function wantedHolders(name: BlobName, members: readonly NodeId[], copies: number): readonly NodeId[] {
  return rankHolders(name, members).slice(0, copies);
}

interface Words {
  readonly high: number;
  readonly low: number;
}

/** Returns the first 8 bytes of a hash, which are as random as the whole hash. */
function wordsOf(hash: string): Words {
  return { high: Number.parseInt(hash.slice(0, 8), 16), low: Number.parseInt(hash.slice(8, 16), 16) };
}

const seeds = { high: 0x811c9dc5, low: 0x9747b28c } as const;

/** Computes a score of 53 bits from both words of the hash and from the node id. */
function score({ high, low }: Words, id: Words): number {
  const first = mix(high ^ id.high);
  const second = mix(low ^ id.low ^ first);
  return first * 2 ** 21 + (second >>> 11);
}

/** Returns the 32-bit FNV-1a hash of the characters. */
function fold(text: string, seed: number): number {
  let hash = seed;
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash;
}

/** The 32-bit finalizer of MurmurHash3: every input bit affects every output bit. */
function mix(word: number): number {
  let mixed = word;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
