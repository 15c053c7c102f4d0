import type { Logger } from 'pino';
import { unreachable } from '../../../src/base/errors.ts';
import type { Launcher, Orphans } from './launcher.ts';
import { createNodeLauncher } from './launcher-node.ts';
import { createPosixSpawnLauncher } from './launcher-posix-spawn.ts';

/** Uses posix_spawn where Node.js and the C library support it, otherwise child_process, which cannot adopt orphans. */
export async function chooseLauncher(
  { logger }: { readonly logger: Logger },
  { prefer, orphans = 'leave' }: { readonly prefer: Launcher['name']; readonly orphans?: Orphans },
): Promise<Launcher> {
  switch (prefer) {
    case 'posixSpawn':
      try {
        return await createPosixSpawnLauncher({ orphans });
      } catch (err) {
        logger.warn({ err }, 'posix_spawn is not available; jobs are started through child_process, which is slower');
        return createNodeLauncher();
      }
    case 'node':
      return createNodeLauncher();
    default:
      return unreachable(prefer);
  }
}
