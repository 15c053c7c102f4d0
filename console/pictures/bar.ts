/** A part of a bar, in milliseconds since 1970. Without `to`, it keeps growing. */
export interface BarSpan {
  readonly kind: 'waiting' | 'running';
  readonly from: number;
  readonly to: number | null;
  /** Of this attempt, if it is not that of the bar. */
  readonly state?: string;
}

/** Something that takes time, such as a job or a test: a row of a timeline and a node of a graph. */
export interface Bar {
  readonly id: string;
  readonly label: string;
  readonly href?: string;
  /** As `State` shows it. */
  readonly state: string;
  /** In the order of time, with one `running` for each attempt. Time in which it waits for `needs` has no span. */
  readonly spans: readonly BarSpan[];
  /** The ids of the bars that must end first. Unknown ids are ignored. */
  readonly needs?: readonly string[];
}
