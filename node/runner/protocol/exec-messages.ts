import type { FaultCode, RejectionCode, RejectionDetails } from '../../../src/base/errors.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';

export interface PseudoTerminalSize {
  readonly columns: number;
  readonly rows: number;
}

export interface Terminal extends PseudoTerminalSize {
  /** The type of the client's terminal, for the variable TERM. */
  readonly type: string;
}

/** The first message of a connection that is for one process in a running attempt. */
export interface ExecRequest {
  readonly kind: 'exec';
  readonly key: AttemptKey;
  readonly command: readonly string[];
  /** The terminal of the process, or null if it gets three pipes instead. */
  readonly terminal: Terminal | null;
  readonly role?: ExecRole | undefined;
}

/**
 * The first message of a connection to a TCP port on the attempt's loopback interface, from level 5 on. The port takes
 * the place of the process in all further messages.
 */
export interface PortRequest {
  readonly kind: 'exec';
  readonly key: AttemptKey;
  readonly port: number;
}

/** The runner's end of the connection of a client. */
export interface ExecConnection {
  receive(message: ToProcess): void;
  closed(): void;
}

/**
 * With `job`, the process does the work of the job, whose own command only waits for it. Its output is added to the
 * job's log.
 */
export type ExecRole = 'job';

/** A message from the client to its process. When the connection ends, so does the process. */
export type ToProcess =
  | { readonly kind: 'input'; readonly data: Uint8Array }
  /** Standard input ends. A terminal has no end. */
  | { readonly kind: 'endOfInput' }
  | { readonly kind: 'resize'; readonly size: PseudoTerminalSize };

/** A message to the client about its process. */
export type FromProcess =
  | { readonly kind: 'started' }
  | { readonly kind: 'output'; readonly stream: 'stdout' | 'stderr'; readonly data: Uint8Array }
  /** The job has closed its direction of a connection to a port, and may still receive input. */
  | { readonly kind: 'endOfOutput' }
  /** The last message. `jobEnded`: the process was killed because the job has ended. */
  | {
      readonly kind: 'exited';
      readonly exitCode: number | null;
      readonly signal: string | null;
      readonly jobEnded?: true;
    }
  /** The last message: the process was not started, or the connection to the port has failed. */
  | { readonly kind: 'refused'; readonly error: ExecError };

export type ExecError =
  | {
      readonly kind: 'rejection';
      readonly code: RejectionCode;
      readonly message: string;
      /** Earlier versions omit it. */
      readonly details?: RejectionDetails;
    }
  | { readonly kind: 'fault'; readonly code: FaultCode; readonly message: string };
