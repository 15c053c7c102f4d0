import type { CiVariable } from './variables.ts';

/**
 * A job as a runner of GitLab gets it, from a server or from a local pipeline. Its texts may refer to its variables.
 * Both kinds share one translation into a job of the cluster, so that they have the same result.
 */
export interface CiJob {
  /** The variables, of which the last one with each key counts. Private ones are stored in secrets. */
  readonly variables: readonly CiVariable[];
  /** Values of private variables that may appear in names and keys, because GitLab does not mask them. */
  readonly unmasked: readonly CiVariable[];
  /** The keys of the variables that the job's services get. Their values may contain private ones. */
  readonly publicKeys: readonly string[];
  /** The audience of each identity token of the cluster, by the variable that gets the token. */
  readonly identities: Readonly<Record<string, string>>;
  /** The path of the project, as `GROUP/PROJECT`. The project's folder is named after it. */
  readonly projectPath: string;
  readonly sources: Sources;
  readonly preGetSourcesScript: readonly string[];
  readonly postGetSourcesScript: readonly string[];
  /** The commands of each step. Steps run in shells of their own, until one fails. */
  readonly steps: readonly (readonly string[])[];
  readonly afterScript: readonly string[];
  /** Folders of the job's inputs with the artifacts of other jobs. Later ones override. */
  readonly dependencies: readonly string[];
  /** The time for the artifacts in some folders of `dependencies`, which replaces their own times. */
  readonly dependencyTimes?: ReadonlyMap<string, ArtifactTime>;
  /** Whether the log may report transfers. It must not if a coverage pattern could match those lines. */
  readonly mayLogTransfers?: boolean;
  /** Set if the job gets only the files that it lists. */
  readonly listsInputs?: true;
  /** The files to keep, by the folder of the job's outputs that gets them. */
  readonly artifacts: ReadonlyMap<string, KeptFiles>;
  readonly caches: readonly Cache[];
  /** Returns the name in the cluster of the cache with an expanded key. No name may be the beginning of another one. */
  readonly cacheName: (key: string, cache: Cache) => string;
  readonly image: Image | null;
  readonly services: readonly CiService[];
  /** The reason why the cluster has refused privileges for the job's Docker daemons, which then run without them. */
  readonly whyUnprivileged?: string | undefined;
  /** Returns the name under which the cluster finds an image, and the secret with the credentials for it. */
  readonly findImage: (name: string) => { readonly name: string; readonly credentials?: string };
  /** Whether the job sees its machine if it has no image. */
  readonly machine: 'shared' | 'isolated';
  readonly timeoutMs: number;
  /** Whether the variables of `declared-size.ts` apply. Otherwise they cause a warning. */
  readonly usesDeclaredSize?: boolean | undefined;
  /** The warnings to print at the beginning of the job's log. */
  readonly warnings: readonly string[];
}

/** Where a job gets its sources. With `uploaded`, its inputs have the checkout in `FOLDERS.checkout`. */
export type Sources = { readonly kind: 'none' | 'uploaded' } | FetchedRepository;

/** A git repository that the job fetches itself. */
export interface FetchedRepository {
  readonly kind: 'repository';
  /** The URL, without credentials. */
  readonly url: string;
  /**
   * The user name, or null if no credentials are needed. The password is in the file variable `GIT_PASSWORD_VARIABLE`.
   */
  readonly user: string | null;
  readonly ref: string;
  readonly sha: string;
  readonly refspecs: readonly string[];
  /** The number of commits to fetch. 0 means the full history. */
  readonly depth: number;
  readonly objectFormat: string;
}

export interface Image {
  readonly name: string;
  readonly entrypoint: readonly string[] | null;
  readonly user: string | null;
  /** The platform, such as `linux/arm64`. */
  readonly platform?: string;
}

export interface CiService extends Image {
  readonly aliases: readonly string[];
  readonly command: readonly string[] | null;
  readonly variables: readonly CiVariable[];
}

/** A selection of the project's files for artifacts or a cache, and the result of the job after which it is kept. */
export interface KeptFiles {
  readonly paths: readonly string[];
  readonly exclude: readonly string[];
  readonly untracked: boolean;
  readonly when: 'on_success' | 'on_failure' | 'always';
}

export interface Cache extends KeptFiles {
  /** The key, which already includes the hash of `key:files`. */
  readonly key: string;
  readonly fallbackKeys: readonly string[];
  /** `pull`, `push` or `pull-push`, once its variables are expanded. */
  readonly policy: string;
  readonly unprotect: boolean;
}

/** A time before the checkout's, in whole seconds before the job's start or since the epoch. */
export interface ArtifactTime {
  readonly kind: 'beforeStart' | 'at';
  readonly seconds: number;
}

/**
 * The folders below the work folder of a job, beside the `builds` folder with its project. The names must not change,
 * because earlier versions read them too.
 */
export const FOLDERS = {
  checkout: 'build',
  files: 'build.files',
  caches: 'caches',
  dependencies: 'dependencies',
  artifacts: 'artifacts',
  reports: 'reports',
  modes: 'modes',
} as const;

/** The suffix of the folder in which a job gets the `modes` of a folder of artifacts, if it does not get their times. */
export const MODES_SUFFIX = '.modes';
/** The name of the file variable with the password for fetching the git repository. */
export const GIT_PASSWORD_VARIABLE = 'QUORATE_GIT_PASSWORD_FILE';
/** The variable with the certificates that the server is checked with, if they are not those of the system. */
export const SERVER_CA_VARIABLE = 'CI_SERVER_TLS_CA_FILE';
/** The exit code after `RUNNER_SCRIPT_TIMEOUT`, which is the same as that of the program `timeout`. */
export const SCRIPT_TIMED_OUT = 124;

/** Returns whether a cache or an artifact asks for any files at all. */
export function selectsFiles({ paths = [], untracked = false }: Partial<KeptFiles>): boolean {
  return paths.length > 0 || untracked;
}

export function hasHooks({ preGetSourcesScript, postGetSourcesScript }: CiJob): boolean {
  return preGetSourcesScript.length + postGetSourcesScript.length > 0;
}

/** The label with the id that a job has at its GitLab server. */
export const GITLAB_JOB_LABEL = 'gitlab.job';
