import type { HttpAnswer } from '../../platform/http/http-answer.ts';
import type { HttpRequest } from '../../platform/http/http-client.ts';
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
  /**
   * Sends a request with the worker's credential to the member of the latest connection, and returns the answer whatever
   * its status. The caller must read or discard it, and repeats the request if it fails.
   * @param path with its query, as in `/v1/workers/blobs/HASH?job=ID`
   * @throws Fault `peerUnreachable`, also when the signal aborts
   */
  request(path: string, request: HttpRequest): Promise<HttpAnswer>;
}
