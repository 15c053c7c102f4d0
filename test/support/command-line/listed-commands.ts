import type { Command } from 'commander';

/** The subcommands without aliases and `help`. */
export function listedCommands(command: Command): readonly Command[] {
  return command
    .createHelp()
    .visibleCommands(command)
    .filter((child) => child.name() !== 'help');
}
