/** Internal limits of processes that are started in running attempts. */
export const EXEC_LIMITS = {
  /** The most input that a process may have left unread. Above it, no more is accepted from the client. */
  unreadInputBytes: 256 * 1024,
  /** The most output in one message. */
  chunkBytes: 64 * 1024,
  /** How long other processes may continue the output after the first one has ended. */
  openOutputMs: 1_000,
  /** How long a client waits for a job whose container or sandbox is being made, and how often that is checked. */
  readyMs: 30_000,
  checkReadyMs: 50,
  /** How often the connection of a client is probed while its input is not being read. */
  probeMs: 250,
  /** How often input is offered again to a terminal whose process does not read. */
  retryInputMs: 10,
} as const;
