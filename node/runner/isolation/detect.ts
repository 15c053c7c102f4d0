import type { Logger } from 'pino';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { ProcessLauncher } from '../launch/launcher.ts';
import type { Remover } from '../folders/remover.ts';
import type { ContainerRoot } from './container/container-root.ts';
import { detectContainers } from './container/container-support.ts';
import type { Enclose, Enclosures, TryEnclosure } from '../launch/enclosure.ts';
import { openJobNetworks } from './network/open-job-networks.ts';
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

  async function find(isolation: Isolation, detect: () => Promise<Enclose | string>): Promise<void> {
    const found = await detect().catch((error: unknown) => String(error));
    if (typeof found === 'string') {
      missing.set(isolation, found);
      logger.info({ isolation, missing: found }, 'this isolation is not available on this machine');
      return;
    }
    enclosures.set(isolation, found);
  }

  const networks = openJobNetworks({ logger, launcher }).catch((error: unknown) => String(error));
  const complete = Promise.all([
    find('sandbox', async () => detectSandboxes({ tryEnclosure, networks: await networks }, { dataDir })),
    find('image', async () =>
      detectContainers({ logger, networks: await networks, remover, root: await root, tryEnclosure }, { folder }),
    ),
  ]);
  return { enclosures, missing, complete: complete.then(() => {}) };
}
