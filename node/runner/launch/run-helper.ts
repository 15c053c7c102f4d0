import { DEFAULT_PATH } from './job-environment.ts';
import type { ProcessLauncher } from './launcher.ts';
import type { MakeMemoryFile, MemoryFile } from '../system/memory-file.ts';

export interface HelperResult {
  /** Why the command failed, or null if it succeeded. */
  readonly problem: string | null;
  /** The beginning of what the command wrote to its standard output and error. */
  readonly output: string;
}

/**
 * Runs a short command of the system. Never rejects.
 * @param stdout a descriptor of this process that replaces the command's standard output
 */
export type RunHelper = (command: readonly string[], stdout?: number) => Promise<HelperResult>;

export function createRunHelper({
  launcher,
  makeMemoryFile,
}: {
  readonly launcher: Pick<ProcessLauncher, 'launch'>;
  readonly makeMemoryFile: MakeMemoryFile;
}): RunHelper {
  return (argv, stdout) =>
    new Promise((resolve) => {
      let output: MemoryFile | null = null;
      function end(problem: string | null): void {
        const text = output?.read().trim() ?? '';
        output?.close();
        resolve({ problem, output: text });
      }
      try {
        const written = makeMemoryFile('');
        output = written;
        const streams = { stdin: '/dev/null', stdout: written.path, stderr: written.path, outputEnds: [stdout] };
        const request = { executable: argv[0] ?? '', argv, env: { PATH: DEFAULT_PATH }, cwd: '/', ...streams };
        launcher.launch(request, {
          failed: end,
          exited({ exitCode }) {
            if (exitCode === 0) end(null);
            else end(written.read().trim() || `exit code ${exitCode}`);
          },
        });
      } catch (error) {
        end(String(error));
      }
    });
}
