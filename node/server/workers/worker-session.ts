import type { NodeId } from '../../../src/base/ids.ts';
import type { LiveJob, Outputs } from '../../../src/jobs/job.ts';
import type { EndedCommand } from '../../../src/state/commands/ended.ts';
import type { Command } from '../../../src/state/proposal.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { Connection } from '../../worker/protocol/connection.ts';
import type { Handlers } from '../../worker/protocol/handlers.ts';
import type { DurableEnds } from '../logs/durable-ends.ts';

/** A worker that is connected to this member. Nothing that it sends is trusted. */
export interface WorkerSession {
  /** Its id as a runner, from its credential. */
  readonly id: NodeId;
  /** Of its program, from `hello`. */
  readonly version: string;
  readonly connection: Pick<Connection, 'call' | 'notify' | 'open' | 'signal'>;
  /** The jobs that are assigned to it or run on it, according to this replica. */
  jobs(): readonly LiveJob[];
  /** @throws Rejection `staleAttempt` unless this is a current attempt of this worker */
  jobOf(attempt: AttemptKey): LiveJob;
}

/** Adds the logs to the ends that a worker reports. An error fails the call. */
export interface EndLogs extends Pick<DurableEnds, 'withLogs'> {
  /** Returns the commands for the end of a current attempt, of which that end is the last. */
  complete(job: LiveJob, end: EndedCommand): readonly Command[];
}

/** Whether a member has stored these outputs for the current attempt. */
export type CheckOutputs = (job: LiveJob, outputs: Outputs, seal: string) => boolean;

/** What a subject, such as files or logs, uses to add its part of the protocol. */
export interface WorkerPort {
  /** For calls, notifications and streams from workers. */
  readonly handlers: Handlers<WorkerSession>;
  /** Undefined if the worker has no session at this member. */
  sessionOf(worker: NodeId): WorkerSession | undefined;
  /** Adds `extras[name]` to each assignment, unless the value is undefined. It must be quick. */
  addToAssignments(name: string, describe: (job: LiveJob) => unknown): void;
  /** For the one subject that knows the log of an attempt. */
  completeEnds(logs: EndLogs): void;
  /** For the one subject that stores outputs. Until then, none are accepted. */
  checkOutputs(check: CheckOutputs): void;
  /** Called after each `hello`. The signal of the connection reports the end. */
  onSession(listener: (session: WorkerSession) => void): void;
}
