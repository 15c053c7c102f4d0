import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { Assignment, RunnerEvent } from './ports.ts';

/**
 * The version of the protocol, which is part of each frame. It is increased with every incompatible change of the
 * messages.
 */
export const PROTOCOL_VERSION = 1;

/** A message from the node to its runner process. */
export type ToRunner =
  | { readonly kind: 'hello' }
  /** Starts an attempt. `after` exists from level 3 on; see `RunnerSupervisor.start`. */
  | { readonly kind: 'start'; readonly assignment: Assignment; readonly after?: AttemptKey }
  /** Takes back a successor, from level 3 on. The answer is `withdrawn` unless the attempt has started. */
  | { readonly kind: 'withdraw'; readonly key: AttemptKey }
  /** `graceMs` replaces the usual grace period. Versions before 0.3 would ignore it, and get no jobs that have one. */
  | { readonly kind: 'stop'; readonly key: AttemptKey; readonly why: 'cancelled' | 'lost'; readonly graceMs?: number }
  /** Versions before 0.4 ignore `keepMs`. */
  | { readonly kind: 'forget'; readonly key: AttemptKey; readonly keepMs?: number }
  /**
   * Renews the lease. `until` is the time at which `ms` ends on the clock of `bootClockMs`, and is absent in version
   * 0.1.
   */
  | { readonly kind: 'renew'; readonly ms: number | null; readonly until?: number }
  /** Stops all jobs, and then the runner process. */
  | { readonly kind: 'shutdown' };

export type AttemptEvent = Extract<RunnerEvent, { kind: 'started' | 'ended' }>;

/** A message from the runner process to its node. */
export type FromRunner =
  | {
      /**
       * The state of the runner process. It is sent again once all isolations were tried, which version 0.1 ignores.
       */
      readonly kind: 'welcome';
      readonly incarnation: Incarnation;
      readonly pid: number;
      readonly held: readonly AttemptKey[];
      /**
       * The highest level of a cluster whose jobs the runner process can run. Version 0.1 omits it, and has level 1.
       */
      readonly level?: number;
      /** The isolations that this machine offers. Version 0.1 omits them, and offers only `process`. */
      readonly isolations?: readonly Isolation[];
      /** What is missing for each unavailable isolation. An isolation that is in neither field is still being tried. */
      readonly missing?: Readonly<Partial<Record<Isolation, string>>>;
      /** The limits that do not hold; see `OfferedIsolations`. Versions before 0.3 always omit it. */
      readonly unenforced?: string;
      /** The Android devices that attempts hold; see `OfferedIsolations`. It is always absent before level 4. */
      readonly heldAndroid?: readonly string[];
      /**
       * Set if the runner process has received TERM and is ending its jobs. This is a field because earlier versions
       * would fail on a new kind of message.
       */
      readonly terminated?: true;
    }
  | { readonly kind: 'event'; readonly event: AttemptEvent }
  /**
   * The attempt no longer waits. This answers `withdraw`, or follows the end of a predecessor for which it has waited
   * too long.
   */
  | { readonly kind: 'withdrawn'; readonly key: AttemptKey }
  /** Another node process has connected, so this connection is closed. */
  | { readonly kind: 'replaced' }
  /** The received frame had another protocol version. */
  | { readonly kind: 'refused'; readonly reason: string };
