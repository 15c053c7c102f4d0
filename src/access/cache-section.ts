/**
 * The part of a build cache that holds an entry. Jobs of unprotected refs write to `unprotected`. In a project that
 * demands verified refs, tokens that belong to no job write to `unverified`, which no branch can change.
 */
export type CacheSection = 'protected' | 'unverified' | 'unprotected';

/**
 * Maps the section that a caller writes to the sections that it reads, in order. Builds execute cached content, so
 * protected callers never read unprotected entries. Unprotected callers prefer protected entries, because other
 * branches cannot change them.
 */
export const READ_SECTIONS: Readonly<Record<CacheSection, readonly CacheSection[]>> = {
  protected: ['protected'],
  unverified: ['protected', 'unverified'],
  unprotected: ['protected', 'unprotected'],
};
