import type { Logger } from 'pino';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import type { ProcessLauncher } from '../../launch/launcher.ts';
import { createRunHelper } from '../../launch/run-helper.ts';
import { findCommand } from '../../system/find-command.ts';
import { chooseMakeInputPipe, chooseMakePipe } from '../../system/make-pipe.ts';
import { createMakeMemoryFile } from '../../system/memory-file.ts';
import { createApiRelays } from './api-relay.ts';
import { createInNetworkOf, findLoopbackGuard, forwardsReliably } from './enter-network.ts';
import { JobNetworks } from './job-networks.ts';
import { listenAsRoot, listenThroughHelper } from './listen-inside.ts';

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
  const runHelper = createRunHelper({ launcher, makeMemoryFile });
  const guardLoopback = await findLoopbackGuard(runHelper, pasta.executable);
  if (typeof guardLoopback === 'string') return guardLoopback;
  const isRoot = process.getuid?.() === 0;
  const inNetworkOf = isRoot ? await createInNetworkOf() : null;
  const forwarder = (await forwardsReliably(runHelper, pasta.executable)) ? 'pasta' : 'runner';
  return new JobNetworks(
    {
      logger,
      launcher,
      makePipe: await chooseMakePipe(),
      makeInputPipe: await chooseMakeInputPipe(),
      makeMemoryFile,
      guardLoopback,
      openApiPort: createApiRelays({ logger }),
      inNetworkOf,
      listenInside: inNetworkOf === null ? await listenThroughHelper(runHelper) : listenAsRoot(inNetworkOf),
    },
    { pasta: pasta.executable, forwarder, isRoot, within: [] },
  );
}
