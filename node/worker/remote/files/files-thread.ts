import type { Logger } from 'pino';

export interface FilesThreadDependencies {
  readonly logger: Logger;
  /** Called if the thread ends unexpectedly, which is a bug. */
  readonly onFatal: (error: Error) => void;
}

export interface FilesThreadOptions {
  readonly dataDir: string;
  /** The addresses of the API. After a failure, the next one is used. */
  readonly urls: readonly string[];
  /** The worker's own credential. */
  readonly token: string;
  /** The certificates that members are checked with, in PEM. Default: those of the system. */
  readonly ca?: string | undefined;
  /** The maximum size of the local cache of input files and layers. Default: as on a member. */
  readonly cacheBytes?: number | undefined;
}
