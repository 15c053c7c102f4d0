import type { Position } from './problem.ts';
import type { OtherSources, Repository } from './repository.ts';

export type Json = null | boolean | number | string | readonly Json[] | JsonMap;
export interface JsonMap {
  readonly [key: string]: Json;
}

/** Keys and indexes, from the top of a configuration. */
export type KeyPath = readonly (string | number)[];

/**
 * A configuration that fits GitLab's schema. Includes are merged, `extends` and `!reference` are resolved, nested lists
 * are flattened where GitLab does that, and keywords that are null are left out. `default` is not applied yet.
 */
export interface Config {
  /** The global keywords, such as `stages`, `variables`, `default` and `workflow`. */
  readonly globals: JsonMap;
  /** In the order of their definition, without hidden ones. */
  readonly jobs: ReadonlyMap<string, JsonMap>;
  /** Where a value was written, as `['test', 'needs', 0]`. For a missing value, where its nearest parent was. */
  positionOf(path: KeyPath): Position;
}

/** Where a configuration begins: in a file of the project, or in the `trigger:include` of a parent pipeline. */
export type ConfigRoot =
  | { readonly kind: 'file'; readonly path: string }
  | {
      readonly kind: 'trigger';
      readonly include: Json;
      readonly position: Position;
      /** Null: that job of the parent pipeline has no such artifact. */
      readonly readArtifact: (job: string, path: string) => Promise<Uint8Array | null>;
    };

export interface ConfigRequest {
  readonly root: ConfigRoot;
  /** The values for `spec:inputs` of the root file. Text is converted to the declared type. */
  readonly inputs: JsonMap;
  readonly repository: Repository;
  readonly others: OtherSources;
  /** For the locations of includes and for `expand_vars`. It has no private variables. */
  readonly variables: ReadonlyMap<string, string>;
  /**
   * Whether the `rules` of an include allow it.
   * @param repository that of the including file, in which `exists` searches
   * @throws Rejection for an invalid rule
   */
  readonly allowsInclude: (rules: readonly JsonMap[], repository: Repository) => Promise<boolean>;
}
