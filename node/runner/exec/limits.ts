/** Internal limits of processes that are started in running attempts. */
export const EXEC_LIMITS = {
  /** Input that a process has not read yet. Above it, no more is accepted from the client. */
  unreadInputBytes: 256 * 1024,
  /** Output in one message. */
  chunkBytes: 64 * 1024,
  /** How long other processes may continue the output after the first one has ended. */
  openOutputMs: 1_000,
  /** How long a client waits for a job whose container or sandbox is being made, and how often that is checked. */
  readyMs: 30_000,
  checkReadyMs: 50,
  /** How often it is checked that a client is still there whose input is not read. */
  probeMs: 250,
  /** How often input is offered again to a terminal whose process does not read. */
  retryInputMs: 10,
} as const;
