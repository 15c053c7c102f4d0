/** Part of a job's output. */
export interface LogEvent {
  readonly stream: 'stdout' | 'stderr';
  /** When it was written, to a quarter of a second. */
  readonly at: string;
  readonly data: Uint8Array;
  /** Where the log continues after it. */
  readonly next?: LogPosition;
  /** Comes without data, after the whole attempt: this output was longer than what is kept. */
  readonly truncated?: true;
}

/** The position of a reader: the attempt, and how many bytes of each output it has read. */
export interface LogPosition {
  readonly attempt: number;
  readonly stdout: number;
  readonly stderr: number;
}
