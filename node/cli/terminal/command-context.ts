import type { Readable } from 'node:stream';
import type { MemberLayer } from '../../server/layer.ts';
import { ProgramOutput } from './program-output.ts';

/**
 * The layers of this program, and the entry files of the threads that also load the layers. The type is generic because
 * actions need only a layer's `MemberLayer` part, whereas the parser also needs its commands.
 */
export interface Program<Layer = MemberLayer> {
  readonly layers: readonly Layer[];
  readonly blobThread: URL;
  readonly backupThread: URL;
}

/** The program, environment, streams and signals of a command. */
export interface CommandContext<Layer = MemberLayer> {
  readonly program: Program<Layer>;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly stdin: ProgramInput;
  readonly stdout: ProgramOutput;
  readonly stderr: ProgramOutput;
  /** Delivers the signals to the listener instead of ending the program. Returns a function that removes it. */
  onSignal(listener: (signal: StopSignal) => void): () => void;
  /** Calls a synchronous listener when the process exits, except on SIGKILL. Returns a function that removes it. */
  onExit(listener: () => void): () => void;
}

/** Standard input. In raw mode, a terminal passes on each key without waiting for the end of the line. */
export type ProgramInput = Readable & { readonly isTTY?: boolean; setRawMode?(mode: boolean): unknown };

export type StopSignal = 'SIGINT' | 'SIGTERM' | 'SIGHUP';

const STOP_SIGNALS: readonly StopSignal[] = ['SIGINT', 'SIGTERM', 'SIGHUP'];

export function processContext<Layer>(program: Program<Layer>): CommandContext<Layer> {
  return {
    program,
    env: process.env,
    // This is a getter because Node.js opens standard input at its first use, and loads further modules to do so.
    get stdin() {
      return process.stdin;
    },
    stdout: new ProgramOutput(process.stdout, 'standard output'),
    stderr: new ProgramOutput(process.stderr, 'standard error'),
    onSignal(listener) {
      for (const signal of STOP_SIGNALS) process.on(signal, listener);
      return () => {
        for (const signal of STOP_SIGNALS) process.off(signal, listener);
      };
    },
    onExit(listener) {
      process.on('exit', listener);
      return () => void process.off('exit', listener);
    },
  };
}
