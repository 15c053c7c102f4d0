/** How objects are called in the console and in a terminal. Whatever is shown can be typed: see `matchesId`. */

const SHORT_ID_LENGTH = 8;
/** Shortening these would save little. */
const WHOLE_ID_LENGTH = 12;
/** Shorter beginnings are too easily typed by mistake. */
export const PREFIX_MIN = 4;
/** All peer ids begin with it, so it identifies nothing. */
const PEER_PREFIX = '12D3KooW';
const GENERATED_ID = /\b(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|12D3KooW\w{44}|w-[0-9a-f]{16,64})\b/g;

/** The end of an id, because ids of the same time begin alike, as do those of all members. */
export function shortId(id: string): string {
  return id.length > WHOLE_ID_LENGTH ? id.slice(-SHORT_ID_LENGTH) : id;
}

/** Shortens the UUIDs and the ids of members and workers in a message. Not for the text of users, or for URLs. */
export function shortenIds(text: string): string {
  return text.replaceAll(GENERATED_ID, shortId);
}

/** Whether the text is the id, its beginning, or its end with at least the short id. */
export function matchesId(id: string, text: string): boolean {
  if (id === text || (text.length >= SHORT_ID_LENGTH && id.endsWith(text))) return true;
  return text.length >= PREFIX_MIN && id.startsWith(text) && !PEER_PREFIX.startsWith(text);
}

interface NamedRunner {
  readonly labels: Readonly<Record<string, string>>;
  readonly worker?: { readonly name: string } | undefined;
  readonly hosted?: { readonly name: string } | undefined;
}

/** A member has the name of its runner. Names need not be unique. */
export function runnerName({ worker, hosted, labels }: NamedRunner): string | null {
  return worker?.name ?? hosted?.name ?? labels['host'] ?? null;
}
