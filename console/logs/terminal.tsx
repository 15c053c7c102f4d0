import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { JobView } from '../../src/api/views/job-view.ts';
import type { ExecEnd } from '../../src/client/streams/exec-in-job.ts';
import { Command, commandLine } from '../ui/command.tsx';
import { Empty } from '../ui/page.tsx';
import { Problem } from '../ui/problem.tsx';

type Shell =
  | { readonly state: 'closed' | 'open' }
  | { readonly state: 'ended'; readonly end: ExecEnd }
  | { readonly state: 'failed'; readonly error: unknown };

/** Offers a shell in a running job to users with `jobs:write`. Only the button starts the shell, so a link cannot. */
export function Terminal({ job }: { readonly job: JobView }): VNode {
  const screen = useRef<HTMLDivElement>(null);
  const closing = useRef<AbortController>(null);
  const [shell, setShell] = useState<Shell>({ state: 'closed' });
  useEffect(() => () => closing.current?.abort(), [job.id]);

  const open = async (): Promise<void> => {
    closing.current?.abort();
    const { signal } = (closing.current = new AbortController());
    setShell({ state: 'open' });
    try {
      const { runShell } = await import('./run-shell.ts');
      if (screen.current === null) return;
      const end = await runShell(job.id, screen.current, signal);
      if (!signal.aborted) setShell({ state: 'ended', end });
    } catch (error) {
      if (!signal.aborted) setShell({ state: 'failed', error });
    }
  };
  const close = (): void => {
    closing.current?.abort();
    setShell({ state: 'closed' });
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
          <button type="button" class="primary" disabled={!isRunning} onClick={() => void open()}>
            Open terminal
          </button>
        )}
        <span class="muted" role="status">
          {statusOf(shell)}
        </span>
      </div>
      {shell.state === 'failed' && <Problem error={shell.error} />}
      <div class="terminal-frame" hidden={shell.state === 'closed'}>
        <div ref={screen} />
      </div>
      <Command text={commandLine(['shell', job.id])} />
    </>
  );
}

function statusOf(shell: Shell): string {
  if (shell.state === 'open') return 'Shift+Tab moves the focus out of the terminal. Leaving this tab ends the shell.';
  if (shell.state !== 'ended') return 'Starts a shell with the files and variables of the job.';
  const { jobEnded, exitCode, signal } = shell.end;
  if (jobEnded === true) return 'The job has ended, and the shell with it.';
  return exitCode === null ? `The shell was ended by ${signal}.` : `The shell exited with code ${exitCode}.`;
}
