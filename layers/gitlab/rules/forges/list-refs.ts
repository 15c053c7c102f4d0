import { COMMIT_ID, FULL_REF } from './repository.ts';

// This module speaks the command `ls-refs` of git's protocol in version 2. Unlike the APIs of forges, it lists all
// branches and tags in one request, and from the repository itself.

export interface ListedRefs {
  /** The commits by the full names of their refs. An annotated tag has the commit that it points to. */
  readonly commits: ReadonlyMap<string, string>;
  /** The branch that `HEAD` names, if that was asked for and exists. */
  readonly defaultBranch: string | null;
}

/** Each packet begins with its length in this many hexadecimal digits, which count too. */
const LENGTH_DIGITS = 4;
const END = '0000';
const DELIMITER = '0001';

export function listRefsRequest(prefixes: readonly string[], format: 'sha1' | 'sha256'): Uint8Array {
  const encoder = new TextEncoder();
  const packet = (line: string): string =>
    `${(encoder.encode(line).length + LENGTH_DIGITS + 1).toString(16).padStart(LENGTH_DIGITS, '0')}${line}\n`;
  const options = ['peel', 'symrefs', ...prefixes.map((prefix) => `ref-prefix ${prefix}`)];
  // An older git does not know the capability.
  const command = ['command=ls-refs', ...(format === 'sha1' ? [] : [`object-format=${format}`])];
  return encoder.encode([...command.map(packet), DELIMITER, ...options.map(packet), END].join(''));
}

/** Returns null unless the answer is a complete list. Refs whose names the cluster cannot store are left out. */
export function parseListedRefs(answer: Uint8Array): ListedRefs | null {
  const decoder = new TextDecoder();
  const commits = new Map<string, string>();
  let defaultBranch: string | null = null;
  for (let at = 0; ;) {
    const digits = decoder.decode(answer.subarray(at, at + LENGTH_DIGITS));
    if (digits === END) return { commits, defaultBranch };
    const length = /^[\da-f]{4}$/.test(digits) ? Number.parseInt(digits, 16) : 0;
    if (length <= LENGTH_DIGITS) return null;
    const line = decoder.decode(answer.subarray(at + LENGTH_DIGITS, at + length)).replace(/\n$/, '');
    const [id = '', ref = '', ...attributes] = line.split(' ');
    const valueOf = (name: string): string | undefined =>
      attributes.find((one) => one.startsWith(name))?.slice(name.length);
    const commit = valueOf('peeled:') ?? id;
    if (!COMMIT_ID.test(commit)) return null;
    if (ref === 'HEAD') defaultBranch = valueOf('symref-target:refs/heads/') ?? null;
    else if (FULL_REF.test(ref) && !ref.includes('\ufffd')) commits.set(ref, commit);
    at += length;
  }
}
