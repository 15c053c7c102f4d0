import type { Logger } from 'pino';
import type { PoolProblem, PoolSettings } from '../../src/pools/pool.ts';

/**
 * Starts, lists and stops the machines of one pool in one engine. It decides nothing and retries nothing, and another
 * member may continue its work at any time. Each call ends when its signal aborts, and fails with an `EngineError`.
 */
export interface Driver {
  /** Set if the machines are processes of this member, which no other member can list or stop. */
  readonly isOnMember?: true;
  /**
   * Set if the engine chooses the ids of machines and stores no name. `start` then reports no id, and `list` no names.
   */
  readonly isAnonymous?: true;
  /** The minimum interval between two calls of `list`, for engines with rate limits. */
  readonly listIntervalMs?: number;
  /** How long `start` may take, for engines that answer only when the machine exists. Other calls have a minute. */
  readonly startCallMs?: number;
  /**
   * Asks whether the engine would accept the machine, without starting one.
   * @returns a sentence that says what was checked
   */
  check(request: MachineRequest, signal: AbortSignal): Promise<string>;
  /**
   * Asks the engine for a machine. After an unknown outcome, the call is repeated with the same request if a later
   * `list` lacks the machine. Several calls may run concurrently, and each may wait for its turn.
   */
  start(request: MachineRequest, signal: AbortSignal): Promise<{ readonly id?: string }>;
  /** Returns all machines of this cluster and pool, and no others. A new machine may be missing for a while. */
  list(signal: AbortSignal): Promise<readonly EngineMachine[]>;
  /** Ends the machine and removes what is left of it. It succeeds for a machine that is gone. */
  stop(machine: Pick<EngineMachine, 'id' | 'name'>, signal: AbortSignal): Promise<void>;
  /** Starts the worker on an anonymous machine that is running. The call is repeated until it succeeds. */
  startWorker?(id: string, request: MachineRequest, signal: AbortSignal): Promise<void>;
  /** Releases what the driver holds on this member. Machines continue. */
  close?(): Promise<void>;
}

export interface MachineRequest {
  readonly name: string;
  /**
   * The token that admits one worker as this machine. It must not appear in a log, a message or a list of processes.
   */
  readonly token: string;
  /** What follows `quorate worker`: every flag except `--token`, `--data` and `--ca`. */
  readonly workerArguments: readonly string[];
  /** The certificates for `--ca`, as PEM. */
  readonly ca?: string;
  /** Set if this or another member may already have asked the engine for this machine. */
  readonly isRepeated?: true;
}

export interface EngineMachine {
  readonly id: string;
  /** The name from the machine's request, or null for an anonymous machine. */
  readonly name: string | null;
  /** `ended` machines still need `stop`. A state that the driver does not know is `running`. */
  readonly state: 'pending' | 'running' | 'stopping' | 'ended';
  /** The engine's explanation of why the machine waits, is being stopped or has ended. */
  readonly message?: string;
  /**
   * Set for a pending machine if the engine's reason shows that this is no ordinary wait.
   * - `refused`: the machine can never start, and is removed.
   * - `shortage`: the machine keeps waiting in the engine, but other pools take its jobs at once.
   */
  readonly problem?: 'refused' | 'shortage';
  /** The network addresses of an anonymous machine, by which its worker is recognised. */
  readonly addresses?: readonly string[];
}

/**
 * What a driver is opened with. `Options` come from the pool's settings, and therefore from the API. `Engine` comes
 * from this member's configuration.
 */
export interface DriverContext<Options, Engine> {
  readonly clusterId: string;
  readonly pool: string;
  readonly settings: Omit<PoolSettings, 'driver'>;
  readonly options: Options;
  readonly engine: Engine;
  /** Returns the current value of a secret that the options name. */
  secret(name: string): Promise<string>;
  /** A private folder of this pool on this member, which outlasts restarts. */
  readonly folder: string;
  readonly logger: Logger;
}

/**
 * A failed call of a driver. The kind `unreachable` means that the outcome is unknown. With the other kinds, the engine
 * has done nothing.
 */
export class EngineError extends Error {
  override readonly name = 'EngineError';
  readonly kind: Exclude<PoolProblem['kind'], 'machine'>;

  constructor(kind: EngineError['kind'], message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}
