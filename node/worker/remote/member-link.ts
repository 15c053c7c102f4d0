import type { Connection } from '../protocol/connection.ts';
import type { Handlers } from '../protocol/handlers.ts';

/**
 * A worker's link to the cluster. It outlives connections: after one has ended, the next may lead to another member.
 * Calls and streams of a connection fail with it, and their callers decide whether to repeat them.
 */
export interface MemberLink {
  /** For the messages of every connection. */
  readonly handlers: Handlers<null>;
  /** Null between two connections. */
  readonly current: Connection | null;
  /**
   * Returns the connection, and waits for a limited time if there is none.
   * @throws Fault `peerUnreachable`, `stopping`; the reason of the signal
   */
  connection(signal?: AbortSignal): Promise<Connection>;
  /**
   * The listener is called with the current connection, if any, and with each later one once its assignments have
   * arrived. It sends again what a new member must know.
   */
  onConnect(listener: (connection: Connection) => void): void;
}
