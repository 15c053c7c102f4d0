/** The files of a project at one commit or in a working copy. Paths are relative to its root, with `/` in between. */
export interface Repository {
  /** All files and symbolic links, sorted. */
  paths(): Promise<readonly string[]>;
  /** Null: there is no such file. */
  read(path: string): Promise<Uint8Array | null>;
  /** Only for a fetched project: its commit, and the ref by which that was found. */
  readonly commit?: { readonly sha: string; readonly ref: string };
}

/**
 * What a configuration can include from outside its project. The methods throw a `Rejection` whose message says why a
 * source is not allowed or cannot be read.
 */
export interface OtherSources {
  /** @param ref null: its default branch */
  project(path: string, ref: string | null): Promise<Repository>;
  remote(url: string): Promise<Uint8Array>;
  /** One of GitLab's own templates, such as `Jobs/SAST.gitlab-ci.yml`. */
  template(name: string): Promise<Uint8Array>;
  /** The project that has a component. @param version a ref, `~latest` or the beginning of a version */
  component(host: string, path: string, version: string): Promise<Repository>;
}
