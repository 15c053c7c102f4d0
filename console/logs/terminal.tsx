import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { DebugRequest } from '../../src/api/endpoints/exec.ts';
import type { JobView } from '../../src/api/views/job-view.ts';
import type { ExecEnd } from '../../src/client/streams/exec-in-job.ts';
import { deploymentAround } from '../../src/jobs/debug-copy.ts';
import { Action } from '../ui/action.tsx';
import { Command, commandLine } from '../ui/command.tsx';
import { Empty } from '../ui/page.tsx';
import { Problem } from '../ui/problem.tsx';

type Shell =
  | { readonly state: 'closed' | 'open' }
  | { readonly state: 'ended'; readonly end: ExecEnd }
  | { readonly state: 'failed'; readonly error: unknown };

type StartShell = (screen: HTMLElement, signal: AbortSignal) => Promise<ExecEnd>;

/** Offers a shell in a running job to users with `jobs:write`. Only the button starts the shell, so a link cannot. */
export function Terminal({ job }: { readonly job: JobView }): VNode {
  const { shell, open, close, screen } = useShell(job.id);
  const start: StartShell = async (element, signal) => {
    const { runShell } = await import('./run-shell.ts');
    return await runShell(job.id, element, signal);
  };
  const isRunning = job.state === 'running';
  if (!isRunning && shell.state === 'closed') return <Empty title="A terminal can be opened only while the job runs" />;
  return (
    <>
      <div class="row">
        {shell.state === 'open' ? (
          <button type="button" onClick={close}>
            Close terminal
          </button>
        ) : (
          <button type="button" class="primary" disabled={!isRunning} onClick={() => void open(start)}>
            Open terminal
          </button>
        )}
        <span class="muted" role="status">
          {statusOf(shell)}
        </span>
      </div>
      {screen}
      <Command text={commandLine(['shell', job.id])} />
    </>
  );
}

/** Offers a shell in a copy of a final job. */
export function Debugger({ job }: { readonly job: JobView }): VNode {
  const { shell, open, close, screen } = useShell(job.id);
  const debug = (when: DebugRequest['shell']): void =>
    void open(async (element, signal) => {
      const { debugJob } = await import('./run-shell.ts');
      return await debugJob(job.id, when, element, signal);
    });
  const environment = deploymentAround(job);
  const command = commandLine(['debug', job.id]);
  const entrypointNotice = environment !== undefined && job.spec.image !== undefined && (
    <p class="notice warn">
      This job deploys to {environment}. Its image's entrypoint runs even if you stop before the command.
    </p>
  );
  const run =
    environment === undefined ? (
      <button type="button" class="primary" onClick={() => debug('atFailure')}>
        Run and debug
      </button>
    ) : (
      <Action
        label="Run and debug"
        title="Deploy again"
        kind="danger"
        command={command}
        run={async () => debug('atFailure')}
      >
        <p>This job deploys to {environment}, and its copy will do so again.</p>
      </Action>
    );
  return (
    <>
      {entrypointNotice}
      <div class="row">
        {shell.state === 'open' ? (
          <button type="button" onClick={close}>
            Close terminal
          </button>
        ) : (
          <>
            {run}
            <button type="button" onClick={() => debug('before')}>
              Stop before the command
            </button>
          </>
        )}
        <span class="muted" role="status">
          {shell.state === 'closed' ? 'Runs a copy of this job, and opens a shell where it fails.' : statusOf(shell)}
        </span>
      </div>
      {screen}
      <Command text={command} />
    </>
  );
}

interface ShellControl {
  readonly shell: Shell;
  readonly open: (start: StartShell) => Promise<void>;
  readonly close: () => void;
  /** The terminal, and the problem that has ended it. */
  readonly screen: VNode;
}

/** Manages one shell at a time, which ends when the job changes or the component is removed. */
function useShell(job: string): ShellControl {
  const element = useRef<HTMLDivElement>(null);
  const closing = useRef<AbortController>(null);
  const [shell, setShell] = useState<Shell>({ state: 'closed' });
  useEffect(() => () => closing.current?.abort(), [job]);

  const open = async (start: StartShell): Promise<void> => {
    closing.current?.abort();
    const { signal } = (closing.current = new AbortController());
    setShell({ state: 'open' });
    try {
      if (element.current === null) return;
      const end = await start(element.current, signal);
      if (!signal.aborted) setShell({ state: 'ended', end });
    } catch (error) {
      if (!signal.aborted) setShell({ state: 'failed', error });
    }
  };
  const close = (): void => {
    closing.current?.abort();
    setShell({ state: 'closed' });
  };
  const screen = (
    <>
      {shell.state === 'failed' && <Problem error={shell.error} />}
      <div class="terminal-frame" hidden={shell.state === 'closed'}>
        <div ref={element} />
      </div>
    </>
  );
  return { shell, open, close, screen };
}

function statusOf(shell: Shell): string {
  if (shell.state === 'open') return 'Shift+Tab moves the focus out of the terminal. Leaving this tab ends the shell.';
  if (shell.state !== 'ended') return 'Starts a shell with the files and variables of the job.';
  const { jobEnded, exitCode, signal } = shell.end;
  if (jobEnded === true) return 'The job has ended, and the shell with it.';
  return exitCode === null ? `The shell was ended by ${signal}.` : `The shell exited with code ${exitCode}.`;
}
