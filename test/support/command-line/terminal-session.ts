import { onTestFinished } from 'vitest';
import { chooseOpenTerminal } from '../../../node/runner/exec/open-terminal.ts';
import { type ProcessStreams, terminalStreams } from '../../../node/runner/exec/process-streams.ts';
import { createPosixSpawnLauncher } from '../../../node/runner/launch/launcher-posix-spawn.ts';
import type { ProcessExit } from '../../../node/runner/launch/launcher.ts';
import { cleanEnvironment } from '../nodes/node-process.ts';
import { waitUntil } from '../wait-until.ts';

/** A person who runs a command at a terminal. */
export interface TerminalSession {
  readonly pid: number;
  readonly exit: Promise<ProcessExit>;
  /** All that was shown. */
  text(): string;
  type(keys: string): void;
  resize(columns: number, rows: number): void;
  /** Waits until something is shown that matches. */
  shows(pattern: RegExp): Promise<void>;
}

export async function startAtTerminal(script: string, env: Readonly<Record<string, string>>): Promise<TerminalSession> {
  const openTerminal = await chooseOpenTerminal();
  if (openTerminal === null) throw new Error('this machine has no terminals');
  const launcher = await createPosixSpawnLauncher({ orphans: 'leave' });
  const streams: ProcessStreams = terminalStreams(openTerminal, { columns: 80, rows: 24 });
  const { promise: exit, resolve, reject } = Promise.withResolvers<ProcessExit>();
  const environment = { ...cleanEnvironment(env), TERM: 'xterm' } as Record<string, string>;
  const request = { executable: '/bin/sh', argv: ['sh', '-c', script], env: environment, cwd: '/', ...streams.launch };
  const pid = launcher.launch(request, { failed: (code) => reject(new Error(code)), exited: resolve });
  if (pid === null) throw await exit.catch((error: unknown) => error);
  let shown = '';
  for (const { stream } of streams.outputs) {
    stream.on('data', (data: Buffer) => (shown += data.toString()));
    stream.on('error', () => stream.destroy());
  }
  onTestFinished(() => {
    streams.close();
    launcher.close();
  });
  return {
    pid,
    exit,
    text: () => shown,
    type: (keys) => void streams.input.write(Buffer.from(keys), () => undefined),
    resize: (columns, rows) => streams.resize({ columns, rows }),
    async shows(pattern) {
      const seen = waitUntil(String(pattern), () => (pattern.test(shown) ? true : null));
      await seen.catch((cause: unknown) => {
        throw new Error(`not shown: ${pattern} in ${JSON.stringify(shown)}`, { cause });
      });
    },
  };
}
