import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { Isolation } from '../../../src/jobs/isolation.ts';
import type { Incarnation } from '../../../src/base/ids.ts';
import type { Assignment, OfferedIsolations, RunnerEvent } from './ports.ts';

/** Increased with every incompatible change of the messages. It is part of each frame. */
export const PROTOCOL_VERSION = 1;

export type ToRunner =
  | { readonly kind: 'hello' }
  /** `after`, from level 3 on: as in `RunnerSupervisor.start`. */
  | { readonly kind: 'start'; readonly assignment: Assignment; readonly after?: AttemptKey }
  /** From level 3 on. Answered with `withdrawn` unless the attempt has started. */
  | { readonly kind: 'withdraw'; readonly key: AttemptKey }
  /** `graceMs` replaces the usual grace period. Versions before 0.3 would ignore it, and get no jobs that have one. */
  | { readonly kind: 'stop'; readonly key: AttemptKey; readonly why: 'cancelled' | 'lost'; readonly graceMs?: number }
  /** Versions before 0.4 ignore `keepMs`. */
  | { readonly kind: 'forget'; readonly key: AttemptKey; readonly keepMs?: number }
  /** `until`: when these milliseconds end on the clock of `bootClockMs`. Absent in version 0.1. */
  | { readonly kind: 'renew'; readonly ms: number | null; readonly until?: number }
  /** Stop all jobs, then exit. */
  | { readonly kind: 'shutdown' };

export type AttemptEvent = Extract<RunnerEvent, { kind: 'started' | 'ended' }>;

export type FromRunner =
  | {
      /** Sent again once all isolations were tried. Version 0.1 ignores that. */
      readonly kind: 'welcome';
      readonly incarnation: Incarnation;
      readonly pid: number;
      readonly held: readonly AttemptKey[];
      /** The highest level of a cluster whose jobs it can run. Absent in version 0.1: level 1. */
      readonly level?: number;
      /** The ways to run jobs that this machine offers. Absent in version 0.1: `process`. */
      readonly isolations?: readonly Isolation[];
      /** What is missing for the others; those in neither field are still being tried. */
      readonly missing?: Readonly<Partial<Record<Isolation, string>>>;
      readonly overlays?: NonNullable<OfferedIsolations['overlays']>;
      /** As in `OfferedIsolations`. Absent also before version 0.3. */
      readonly unenforced?: string;
      /** As in `OfferedIsolations`. Absent also before level 4. */
      readonly heldAndroid?: readonly string[];
      /** It has received TERM and is ending its jobs. Earlier versions would fail on a new kind of message. */
      readonly terminated?: true;
    }
  | { readonly kind: 'event'; readonly event: AttemptEvent }
  /** Also sent after the end of a predecessor, if its successor has waited for too long. */
  | { readonly kind: 'withdrawn'; readonly key: AttemptKey }
  /** Another node process has connected, so this connection is closed. */
  | { readonly kind: 'replaced' }
  /** The received frame had another protocol version. */
  | { readonly kind: 'refused'; readonly reason: string };
