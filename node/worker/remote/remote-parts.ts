import type { Logger } from 'pino';
import type { RunnerHost } from '../attempts/runner-host.ts';
import type { Assignments, Control } from '../control/control.ts';
import type { InputWaits } from '../files/input-waits.ts';
import type { MemberLink } from './member-link.ts';

/** What each subject of a worker's side receives. `start-worker.ts` opens each with one line. */
export interface RemoteContext {
  readonly link: MemberLink;
  readonly assignments: Assignments;
  readonly waits: InputWaits;
  readonly logger: Logger;
  /** Disposed after the jobs are reported, and before the link closes. */
  readonly shutdown: AsyncDisposableStack;
  readonly dataDir: string;
  /** Whether clients may start commands in running jobs. */
  readonly exec: 'allowed' | 'disabled';
}

/** Logs and exec. */
export interface RemoteStreams {
  readonly logs: Control['logs'];
  /** Called once, before the host starts. */
  connectRunner(host: RunnerHost): void;
  /** The host must report through the result. An end then implies that a member has the log. */
  withLogs(reports: Control['reports']): Control['reports'];
}
