import type { LazyCommand } from './flags/define-command.ts';

/** The help begins with these sections, and describes each of their commands. */
export type MainSection = 'Get started' | 'See what happens';
/** The help only names the commands of these sections. */
export type MoreSection = 'Jobs' | 'Work' | 'Data' | 'Machines' | 'Access' | 'Recovery' | 'Other';

export interface LayerCommand {
  readonly command: LazyCommand;
  /** The section in which `quorate --help` lists the command, or null for an older form that the help omits. */
  readonly section: MainSection | MoreSection | null;
  /** The name of the command that follows in the section. By default, the command is added at the end. */
  readonly before?: string;
}

/** What a layer adds to the command line. All declarations load at each start, but an action only when it runs. */
export interface CommandLayer {
  readonly commands?: readonly LayerCommand[];
  /**
   * Other forms of the commands, as in `'pipeline status': 'pipeline show'`. Scripts use them, so none is ever removed.
   */
  readonly aliases?: Readonly<Record<string, string>>;
}
