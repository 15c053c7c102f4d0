/** Ids are strings with distinct types, so that they cannot be confused. */
export type JobId = string & { readonly __brand: 'JobId' };
/** The libp2p peer id of a node. Its runner has the same id; hosted runners have others. */
export type NodeId = string & { readonly __brand: 'NodeId' };
/** Identifies one start of a runner process. Results contain it, so that an earlier process's results are refused. */
export type Incarnation = string & { readonly __brand: 'Incarnation' };
/** Identifies a group of jobs. */
export type GroupId = string & { readonly __brand: 'GroupId' };
export type TokenId = string & { readonly __brand: 'TokenId' };

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;

export function isJobId(text: string): text is JobId {
  return UUID.test(text);
}

export function isGroupId(text: string): text is GroupId {
  return UUID.test(text);
}

/** The ids that build tools may choose for their builds. They occur in paths and labels. */
export const INVOCATION_ID = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;

/** The number of hexadecimal digits at the end of an id that count the lines of a batch. */
const COUNTED_DIGITS = 12;

/**
 * Returns the job id of a line of a batch, by adding the line number to the last twelve digits of the base. `batchBase`
 * makes sure that these digits do not overflow.
 */
export function lineId(base: JobId, line: number): JobId {
  const count = Number.parseInt(base.slice(-COUNTED_DIGITS), 16) + line;
  const digits = count.toString(16).padStart(COUNTED_DIGITS, '0').slice(-COUNTED_DIGITS);
  return `${base.slice(0, -COUNTED_DIGITS)}${digits}` as JobId;
}

/** Turns a job id into a base for `lineId`, by limiting the first of its last twelve digits to 0–7. */
export function batchBase(id: JobId): JobId {
  const first = Number.parseInt(id.at(-COUNTED_DIGITS) ?? '0', 16) & 7;
  return `${id.slice(0, -COUNTED_DIGITS)}${first.toString(16)}${id.slice(1 - COUNTED_DIGITS)}` as JobId;
}

/** Two ids that differ only in this many final digits are taken to be lines of the same batch. */
const NEIGHBOUR_DIGITS = 5;

/** Returns whether a job id is that of a later line of the same batch. Lines that are far apart are not recognised. */
export function isLaterBatchLine(first: string, id: string): boolean {
  return id > first && id.startsWith(first.slice(0, -NEIGHBOUR_DIGITS));
}
