import RELEASES from './releases.json' with { type: 'json' };

export interface Release {
  /** Also the name of its folder. */
  readonly commit: string;
  readonly version: string;
  readonly level: number;
}

/** CI checks this one. */
export const LAST_RELEASE: Release = RELEASES.at(-1)!;

/** The tests in test/extra/releases check these. */
export const OLDER_RELEASES: readonly Release[] = RELEASES.slice(0, -1);
