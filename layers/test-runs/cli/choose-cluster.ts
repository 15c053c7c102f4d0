import { connect as connectSocket } from 'node:net';
import type { ConnectionFlagValues } from '../../../node/cli/flags/options.ts';
import type { QuorateClient } from '../../../src/client/client.ts';
import { type CommandContext, connect, nodeAddresses } from '../../../node/cli/index.ts';

interface ClusterChoiceOptions extends ConnectionFlagValues {
  readonly local?: true;
}

/**
 * Returns a client of the cluster that runs the tests, or null if this machine runs them and stores the history. The
 * result is null with `--local`, without a cluster, and with the token of a job that has no access to its project and
 * so cannot upload files. Otherwise a cluster that the user has specified is chosen even if it is unreachable.
 */
export async function chooseCluster(
  context: CommandContext,
  options: ClusterChoiceOptions,
): Promise<QuorateClient | null> {
  const { QUORATE_URL: url } = context.env;
  if (options.local || lacksAccess(context, options)) return null;
  const isNamed = options.url !== undefined || Boolean(url);
  const hasCluster = isNamed || (await isListening(new URL(nodeAddresses(context, options).join())));
  return hasCluster ? connect(context, options) : null;
}

/** Returns whether the token belongs to a job that has not asked for access to its project. */
export function lacksAccess({ env }: CommandContext, options: ConnectionFlagValues): boolean {
  return (options.token ?? env['QUORATE_TOKEN'])?.startsWith('qjob_') === true && env['QUORATE_ACCESS'] !== 'project';
}

/** Returns whether the address accepts connections. It uses a plain socket, as the client would retry for seconds. */
function isListening({ hostname, port }: URL): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const socket = connectSocket(Number(port), hostname, () => resolve(true)).on('error', () => resolve(false));
  return promise.finally(() => socket.destroy());
}
