import { dirname } from 'node:path';
import type { Logger } from 'pino';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { ProcessLauncher } from '../launch/launcher.ts';
import type { Remover } from '../folders/remover.ts';
import type { ContainerRoot } from './container/container-root.ts';
import { detectContainers } from './container/container-support.ts';
import type { Enclose, Enclosures, FoundIsolation, TryEnclosure } from '../launch/enclosure.ts';
import { openJobNetworks } from './network/open-job-networks.ts';
import { chooseFolderRenames, type FolderRenames } from './overlay/input-overlay.ts';
import { plainProcess } from './plain-process.ts';
import { detectSandboxes } from './sandbox/sandbox-support.ts';

export interface DetectDependencies {
  readonly logger: Logger;
  readonly launcher: ProcessLauncher;
  readonly remover: Pick<Remover, 'remove'>;
  readonly root: Promise<ContainerRoot | string | null>;
  readonly tryEnclosure: TryEnclosure;
}

export interface Detection {
  /** The isolations that have been found so far. At first that is only `process`. */
  readonly enclosures: Enclosures;
  /** What is missing for each isolation that was tried and is not available. */
  readonly missing: ReadonlyMap<Isolation, string>;
  /** For each isolation, true if it can use overlays, or the reason why not. See `OfferedIsolations`. */
  readonly overlays: ReadonlyMap<Isolation, true | string>;
  /** Resolves once everything was tried. */
  readonly complete: Promise<void>;
}

/**
 * Finds out which ways to run jobs this machine offers.
 * @param folder where attempts have their folders
 * @param dataDir the data folder of the node
 */
export function detectEnclosures(
  { logger, launcher, remover, root, tryEnclosure }: DetectDependencies,
  { folder, dataDir }: { readonly folder: string; readonly dataDir: string },
): Detection {
  const enclosures = new Map<Isolation, Enclose>([['process', plainProcess]]);
  const missing = new Map<Isolation, string>();
  const overlays = new Map<Isolation, true | string>();

  async function find(isolation: Isolation, detect: () => Promise<FoundIsolation | string>): Promise<void> {
    const found = await detect().catch((error: unknown) => String(error));
    if (typeof found === 'string') {
      missing.set(isolation, found);
      logger.info({ isolation, missing: found }, 'this isolation is not available on this machine');
      return;
    }
    enclosures.set(isolation, found.enclose);
    overlays.set(isolation, found.overlay);
    if (found.overlay !== true) logger.info({ isolation, noOverlay: found.overlay }, 'each job gets its own inputs');
  }

  const networks = openJobNetworks({ logger, launcher }).catch((error: unknown) => String(error));
  // This is lazy, because without root it starts a thread, which only a machine with an isolation's programs needs.
  let renames: Promise<FolderRenames> | undefined;
  const openRenames = () => (renames ??= chooseFolderRenames(dirname(folder)));
  const complete = Promise.all([
    find('sandbox', async () => detectSandboxes({ tryEnclosure, networks: await networks, openRenames }, { dataDir })),
    find('image', async () =>
      detectContainers(
        { logger, networks: await networks, remover, root: await root, tryEnclosure, openRenames },
        { folder },
      ),
    ),
  ]);
  return { enclosures, missing, overlays, complete: complete.then(() => {}) };
}
