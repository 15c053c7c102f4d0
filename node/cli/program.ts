import { Command, CommanderError, Option } from 'commander';
import { COMMANDS } from './command-list.ts';
import type { CommandContext } from './terminal/command-context.ts';
import { addCommand } from './flags/add-command.ts';
import { connectionOptions } from './flags/options.ts';
import type { Output } from './terminal/output.ts';

/** The code of the CommanderError that `--version` ends the parsing with. */
export const VERSION_REQUESTED = 'quorate.version';

/**
 * The tree of commands with their options and help. It loads nothing of what they do: each command's file comes when
 * its action runs, so that the help and the client start fast.
 */
export function buildProgram(context: CommandContext, onEnd: (exitCode: number) => void): Command {
  const program = new Command('quorate')
    .description('A job API on a peer-to-peer cluster: post a job to any node, it runs somewhere.')
    .usage('COMMAND [OPTIONS]')
    .enablePositionalOptions()
    .exitOverride()
    .showSuggestionAfterError()
    .configureHelp({ sortSubcommands: false, showGlobalOptions: false })
    .configureOutput({
      outputError: (text, write) => write(describeUsageError(text)),
      writeOut: (text) => writeHelp(context.stdout, text),
      writeErr: (text) => writeHelp(context.stderr, text),
    })
    .helpCommand('help [COMMAND]', 'show the help of a command')
    .helpOption('-h, --help', 'show this help');
  connectionOptions(program);
  program.addOption(new Option('--version', 'print the version')).on('option:version', () => {
    throw new CommanderError(0, VERSION_REQUESTED, 'the version was requested');
  });
  program.addHelpText(
    'after',
    `
Environment:
  QUORATE_URL    addresses of nodes, separated by commas   (http://127.0.0.1:8750)
  QUORATE_TOKEN  the token that is sent

Exit codes: 0 done, 1 the job failed (with run: its own code), 2 usage, 3 no node reachable, 4 refused.

Start here:  quorate dev   then, in another terminal:   quorate run -- echo hi`,
  );
  const host = { program, context, onEnd };
  for (const [heading, commands] of Object.entries(COMMANDS)) {
    program.commandsGroup(heading);
    for (const command of commands) {
      if (typeof command === 'function') command(host);
      else addCommand(host, command);
    }
  }
  showHelpAfterErrors(program, 'quorate');
  return program;
}

/** The parser cannot wait. A failure is found when the stream is flushed. */
function writeHelp(output: Output, text: string): void {
  output.write(text).catch(() => undefined);
}

/** @param text of the parser, as `error: unknown option '--frob'` and maybe what was meant in a line of its own */
function describeUsageError(text: string): string {
  return text.replace(/^error: ([^\n]*)(?:\n\(Did you mean ([^)]*)\?\))?/, (_, what: string, meant?: string) => {
    return `quorate: ${what}${meant === undefined ? '' : `; did you mean ${meant}?`} (usage)`;
  });
}

function showHelpAfterErrors(command: Command, path: string): void {
  command.showHelpAfterError(`  next: ${path} --help`);
  for (const child of command.commands) showHelpAfterErrors(child, `${path} ${child.name()}`);
}
