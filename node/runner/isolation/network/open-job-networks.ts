import type { Logger } from 'pino';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import type { ProcessLauncher } from '../../launch/launcher.ts';
import { createRunHelper } from '../../launch/run-helper.ts';
import { findCommand } from '../../system/find-command.ts';
import { chooseMakeInputPipe, chooseMakePipe } from '../../system/make-pipe.ts';
import { createMakeMemoryFile } from '../../system/memory-file.ts';
import { createApiRelays } from './api-relay.ts';
import { createInNetworkOf, findLoopbackGuard } from './enter-network.ts';
import { JobNetworks } from './job-networks.ts';

/**
 * Opens the networks that all isolations share.
 * @returns a string that describes what is missing if there can be none here
 * @throws Error where Node.js lacks the necessary calls
 */
export async function openJobNetworks({
  logger,
  launcher,
}: {
  readonly logger: Logger;
  readonly launcher: ProcessLauncher;
}): Promise<JobNetworks | string> {
  if (process.platform !== 'linux' || launcher.name !== 'posixSpawn') return 'it needs Linux on x86-64 or arm64';
  const path = `${process.env['PATH'] ?? ''}:${DEFAULT_PATH}`;
  const pasta = findCommand('pasta', { path, cwd: '/' });
  if (pasta.kind !== 'found') return 'install passt, which provides pasta';
  const makeMemoryFile = await createMakeMemoryFile();
  const guardLoopback = await findLoopbackGuard(createRunHelper({ launcher, makeMemoryFile }), pasta.executable);
  if (typeof guardLoopback === 'string') return guardLoopback;
  const isRoot = process.getuid?.() === 0;
  return new JobNetworks(
    {
      logger,
      launcher,
      makePipe: await chooseMakePipe(),
      makeInputPipe: await chooseMakeInputPipe(),
      makeMemoryFile,
      guardLoopback,
      openApiPort: createApiRelays({ logger }),
      inNetworkOf: isRoot ? await createInNetworkOf() : null,
    },
    { pasta: pasta.executable, isRoot, within: [] },
  );
}
