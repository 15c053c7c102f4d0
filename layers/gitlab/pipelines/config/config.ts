import type { Position } from './problem.ts';

export type Json = null | boolean | number | string | readonly Json[] | JsonMap;
export interface JsonMap {
  readonly [key: string]: Json;
}

/** The keys and indexes that lead from the top of a configuration to a value. */
export type KeyPath = readonly (string | number)[];

/**
 * A configuration that fits GitLab's schema. Includes are merged, `extends` and `!reference` are resolved, nested lists
 * are flattened where GitLab does that, and keywords that are null are left out. `default` is not applied yet.
 */
export interface Config {
  /** The global keywords, such as `stages`, `variables`, `default` and `workflow`. */
  readonly globals: JsonMap;
  /** The jobs by name, in the order of their definition. Hidden jobs are left out. */
  readonly jobs: ReadonlyMap<string, JsonMap>;
  /**
   * Returns the position of the value at a path such as `['test', 'needs', 0]`. If the value is missing, returns that
   * of its nearest parent.
   */
  positionOf(path: KeyPath): Position;
}

/** Where a configuration begins: in a file of the project, or in the `trigger:include` of a parent pipeline. */
export type ConfigRoot =
  | { readonly kind: 'file'; readonly path: string }
  | {
      readonly kind: 'trigger';
      readonly include: Json;
      readonly position: Position;
      /** Reads an artifact of a job of the parent pipeline. Returns null if the job has no such artifact. */
      readonly readArtifact: (job: string, path: string) => Promise<Uint8Array | null>;
    };

/** Everything that is needed to load a configuration. */
export interface PipelineConfigRequest {
  readonly root: ConfigRoot;
  /** The values for `spec:inputs` of the root file. Text is converted to the declared type. */
  readonly inputs: JsonMap;
  readonly repository: RepositoryFiles;
  readonly others: OtherSources;
  /** The variables for the locations of includes and for `expand_vars`. Private variables are left out. */
  readonly variables: ReadonlyMap<string, string>;
  /** The names of the private variables and of those that refer to one, which a location must not use. */
  readonly privateKeys?: ReadonlySet<string>;
  /**
   * Returns whether the `rules` of an include allow it.
   * @param repository the repository of the including file, in which `exists` searches
   * @throws Rejection for an invalid rule
   */
  readonly allowsInclude: (rules: readonly JsonMap[], repository: RepositoryFiles) => Promise<boolean>;
}

/** The files of a project at one commit or in a working copy. Paths are relative to its root, with `/` in between. */
export interface RepositoryFiles {
  /** Returns the sorted paths of all files and symbolic links. */
  paths(): Promise<readonly string[]>;
  /** Returns the content of a file, or null if there is no such file. */
  read(path: string): Promise<Uint8Array | null>;
  /** The commit of a fetched project, and the ref by which it was found. Other repositories leave this out. */
  readonly commit?: { readonly sha: string; readonly ref: string };
}

/**
 * What a configuration can include from outside its project. The methods throw a `Rejection` whose message says why a
 * source is not allowed or cannot be read.
 */
export interface OtherSources {
  /** Opens another project at a ref, or at its default branch if `ref` is null. */
  project(path: string, ref: string | null): Promise<RepositoryFiles>;
  remote(url: string): Promise<Uint8Array>;
  /** Reads one of GitLab's own templates, such as `Jobs/SAST.gitlab-ci.yml`. */
  template(name: string): Promise<Uint8Array>;
  /**
   * Opens the project that contains a component.
   * @param version a ref, `~latest` or the beginning of a version
   */
  component(host: string, path: string, version: string): Promise<RepositoryFiles>;
}
