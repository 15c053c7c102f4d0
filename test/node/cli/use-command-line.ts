import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { ProgramOutput } from '../../../node/cli/terminal/program-output.ts';
import { runCommand } from '../../../node/cli/run-program.ts';
import { PROGRAM } from '../../../node/program.ts';
import { type FakeCommandLine, useFakeCommandLine } from '../../support/command-line/use-fake-command-line.ts';

/**
 * Like `useFakeCommandLine`, but the commands run in this process, because most of the time of a short command is the
 * start of its process. For commands that need no signals and no terminal.
 */
export function useCommandLine(): FakeCommandLine {
  const cli = useFakeCommandLine();
  return {
    get api() {
      return cli.api;
    },
    get folder() {
      return cli.folder;
    },
    async quorate(args, stdin = '', env = {}) {
      const stdout = new PassThrough();
      const stderr = new PassThrough();
      const written = Promise.all([text(stdout), text(stderr)]);
      const context = {
        env: { QUORATE_URL: cli.api.url, QUORATE_TOKEN: 'qt_test', ...env },
        stdin: Readable.from([Buffer.from(stdin)]),
        stdout: new ProgramOutput(stdout),
        stderr: new ProgramOutput(stderr),
        onSignal: () => () => undefined,
        onExit: () => () => undefined,
        program: PROGRAM,
      };
      const code = await runCommand(context, args);
      stdout.end();
      stderr.end();
      const [out, errors] = await written;
      return { code, stdout: out, stderr: errors };
    },
  };
}
