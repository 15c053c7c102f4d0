/**
 * This file decides how objects are named in the console and in a terminal. `findObjects` accepts whatever is shown.
 */

/** The kinds of objects that have ids. All others have only names. */
export const OBJECT_KINDS = ['job', 'group', 'pipeline', 'test run', 'build', 'runner', 'member', 'token'] as const;
export type ObjectKind = (typeof OBJECT_KINDS)[number];

export const SHORT_ID_LENGTH = 8;
/** The shortest prefix that selects an id. A shorter one is too easily typed by mistake. */
const PREFIX_MIN = 4;
const GENERATED_IDS = /\b(?:[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|12D3KooW\w{8,44}|w-[0-9a-f]{20})\b/g;
/**
 * Matches the part of a hosted runner's id that its short id omits. The rest names its token, system and executor, each
 * of which may distinguish it.
 */
const HOSTED_BEGINNING = /^gitlab-[0-9a-f]{12}(?=[0-9a-f]{4}-)/;

/** Returns whether the text is a UUID, or the id of a member or worker. */
export function isGeneratedId(text: string): boolean {
  return text.match(GENERATED_IDS)?.[0] === text;
}

/**
 * Returns the short form of an id, which is a suffix. A prefix would be ambiguous: ids from the same time share one,
 * and so do the ids of all members. Ids of tokens, and ids that users or engines have chosen, stay whole.
 */
export function shortId(id: string): string {
  return isGeneratedId(id) ? id.slice(-SHORT_ID_LENGTH) : id.replace(HOSTED_BEGINNING, '');
}

/** Shortens the ids in a message. Do not use it for text that users wrote, or for URLs. */
export function shortenIds(text: string): string {
  return text.replaceAll(GENERATED_IDS, shortId);
}

/** Returns whether the text is the short id, or a longer suffix of the id. */
export function endsId(id: string, text: string): boolean {
  return id.endsWith(text) && text.length >= shortId(id).length;
}

/** Returns whether the text is a prefix of the id that is long enough to select it. */
export function beginsId(id: string, text: string): boolean {
  return text.length >= PREFIX_MIN && id.startsWith(text);
}

/** Returns whether the text could be the short id of a UUID, or a longer suffix of one. */
export function isUuidEnd(text: string): boolean {
  return /^[0-9a-f-]{0,28}[0-9a-f]{8}$/.test(text);
}

interface NamedRunner {
  readonly labels: Readonly<Record<string, string>>;
  readonly worker?: { readonly name: string } | undefined;
  readonly hosted?: { readonly name: string } | undefined;
}

/** Returns the name of a runner, or null. A member has the name of its runner. Names need not be unique. */
export function runnerName({ worker, hosted, labels }: NamedRunner): string | null {
  return worker?.name ?? hosted?.name ?? labels['host'] ?? null;
}
