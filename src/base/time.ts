/** Milliseconds since 1970, set by the leader in each log entry. `apply` never reads a clock. */
export type Timestamp = number;

/** The time and log index of an event. */
export interface Moment {
  readonly at: Timestamp;
  readonly index: number;
}
