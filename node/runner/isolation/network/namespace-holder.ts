import { closeSync } from 'node:fs';
import { Socket } from 'node:net';
import { DEFAULT_PATH } from '../../launch/job-environment.ts';
import type { ProcessLauncher } from '../../launch/launcher.ts';
import { isGroupLeft, signalGroup } from '../../processes/process-group.ts';
import type { InputPipe, MakeInputPipe, MakePipe, Pipe } from '../../system/make-pipe.ts';
import type { MakeMemoryFile, MemoryFile } from '../../system/memory-file.ts';

export interface HolderDependencies {
  readonly launcher: Pick<ProcessLauncher, 'launch'>;
  readonly makePipe: MakePipe;
  readonly makeInputPipe: MakeInputPipe;
  readonly makeMemoryFile: MakeMemoryFile;
}

export interface HolderListener {
  /** Called when the namespace is ready, with the pid of a process in it. */
  ready(pid: number): void;
  /**
   * Called once, when the command has ended.
   * @param problem what the command wrote to its standard error, or why it could not be started
   */
  ended(problem: string): void;
}

/**
 * Starts a command that makes a namespace, writes the pid of a process in it, and keeps the namespace open until its
 * input is closed. Its working directory is the /proc of this process, which stays usable if it mounts another one.
 * @param command returns the arguments, the first of which is the path of the program
 * @returns a function that closes the input, which must be called only once
 * @throws Fault or a system error, in which case nothing is left open
 */
export function startHolder(
  { launcher, ...make }: HolderDependencies,
  command: () => Promise<readonly string[]>,
  { ready, ended }: HolderListener,
): () => void {
  const { errors, input, output } = makeStreams(make);
  function end(problem: string): void {
    errors.close();
    ended(problem);
  }
  const socket = new Socket({ fd: output.from, readable: true, writable: false });
  let isReady = false;
  socket.on('data', (text) => {
    isReady = true;
    ready(Number(text.toString()));
  });
  socket.on('error', () => {});
  socket.unref();
  const start = async () => {
    const argv = await command();
    const streams = { stdin: input.path, stdout: output.path, stderr: errors.path };
    const request = { executable: argv[0] ?? '', argv, env: { PATH: DEFAULT_PATH }, cwd: '/proc', ...streams };
    const pid = launcher.launch(request, {
      failed: end,
      exited() {
        // If pasta fails, its child waits for ever for a signal from it and ignores the input, so the child is killed.
        if (!isReady && pid !== null && isGroupLeft(pid)) signalGroup(pid, 'SIGKILL');
        end(errors.read().trim());
      },
    });
  };
  void start()
    .catch((error: unknown) => end(String(error)))
    .finally(() => {
      input.opened();
      output.opened();
    });
  return () => closeSync(input.to);
}

/**
 * Creates the three streams of a holder.
 * @throws Fault or a system error, in which case none is left open
 */
function makeStreams({ makePipe, makeInputPipe, makeMemoryFile }: Omit<HolderDependencies, 'launcher'>): {
  readonly errors: MemoryFile;
  readonly input: InputPipe;
  readonly output: Pipe;
} {
  const made = new DisposableStack();
  try {
    const errors = made.adopt(makeMemoryFile(''), (file) => file.close());
    const input = made.adopt(makeInputPipe(''), (pipe) => {
      closeSync(pipe.to);
      pipe.opened();
    });
    return { errors, input, output: makePipe('') };
  } catch (error) {
    made.dispose();
    throw error;
  }
}
