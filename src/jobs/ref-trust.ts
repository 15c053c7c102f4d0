/**
 * Where the code of a job comes from, as the cluster itself has verified with a forge. Unlike the label of protected
 * refs, no client can claim this. `fork` stands for code that anyone may have written.
 */
export const REF_TRUSTS = ['protected', 'unprotected', 'fork'] as const;
export type RefTrust = (typeof REF_TRUSTS)[number];

/** The label whose value `true` marks a job that runs on files or commits that have not been pushed. */
export const LOCAL_CHANGES_LABEL = 'ref.changed';

export function hasLocalChanges(spec: { readonly labels?: Readonly<Record<string, string>> | undefined }): boolean {
  return spec.labels?.[LOCAL_CHANGES_LABEL] === 'true';
}

/** The variable that marks a job which fetches a commit for a pipeline. Its machine needs a `quorate` that can do so. */
export const REPOSITORY_EVENT_VARIABLE = 'QUORATE_REPOSITORY_EVENT';

/** The beginning of the keys of the caches in which such jobs keep a repository. No other job may write those. */
export const MIRROR_CACHE_PREFIX = '.repository-';

export function isMirrorCache(key: unknown): boolean {
  return typeof key === 'string' && /^\.repository-[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/.test(key);
}
