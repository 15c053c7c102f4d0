import type { Connection } from '@libp2p/interface';
import type { Multiaddr } from '@multiformats/multiaddr';
import { asError, Fault } from '../../../src/base/errors.ts';
import type { ClusterHost } from '../../platform/libp2p/libp2p-host.ts';

/**
 * The message for a failed handshake, which names its likely cause. Anybody can fake this failure, so a node may warn
 * about it, but must never stop or change data because of it.
 */
export const KEY_MISMATCH = 'the cluster key does not match, or another program is listening at this address';
export const CLOSED_EARLY = 'the remote end closed the connection';

/**
 * Opens a connection to one of the addresses.
 * @throws Fault `peerUnreachable`, whose message is the likely cause
 */
export async function dial(
  host: ClusterHost,
  addresses: readonly Multiaddr[],
  signal: AbortSignal,
): Promise<Connection> {
  let reached: 'nothing' | 'handshake' = 'nothing';
  try {
    return await host.dial([...addresses], {
      signal,
      onProgress: ({ type }) => {
        if (type === 'upgrader:encrypt-outbound-connection') reached = 'handshake';
      },
    });
  } catch (error) {
    throw new Fault('peerUnreachable', whyUnreachable(asError(error), reached), { cause: error });
  }
}

/** Describes why a dial failed. If several addresses were tried, it describes the one that got furthest. */
function whyUnreachable(error: Error, reached: 'nothing' | 'handshake'): string {
  const causes = error instanceof AggregateError ? error.errors.map(String).join(' ') : '';
  const text = `${error.name} ${error.message} ${causes}`;
  if (/UnexpectedPeer|does not match expected/i.test(text)) return 'a different node is listening at this address';
  if (/dial self/i.test(text)) return 'this is the address of this node';
  if (reached === 'handshake') return KEY_MISMATCH;
  if (/ECONNREFUSED/.test(text)) return 'connection refused';
  if (/ENOTFOUND|EAI_AGAIN/.test(text)) return 'unknown host name';
  if (/ECONNRESET|EPIPE|unexpected end|closed/i.test(text)) return CLOSED_EARLY;
  return `no connection (${error.message.slice(0, 200)})`;
}
