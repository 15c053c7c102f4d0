import type { Declaration, LeafDeclaration } from './define-command.ts';

/** A word that stands where a command is expected, but names no command. */
export interface UnknownCommand {
  readonly kind: 'unknown';
  readonly word: string;
  /** The next word on the command line. */
  readonly following: string | undefined;
  /** The command that lacks this subcommand, or null if the word is at the top level. */
  readonly noun: Declaration | null;
  /** Whether the word is also a valid operand of the default subcommand, as in `backup FILE`. */
  readonly mayBeOperand: boolean;
}

/** The command that the arguments select, with the arguments for the parser, or the word that is not a command. */
export type CommandSelection =
  | UnknownCommand
  | { readonly kind: 'known'; readonly name: string | undefined; readonly args: readonly string[] };

/**
 * Finds the command before the parser is built. The parser would pass an unknown word on to the default subcommand, and
 * report it as a wrong operand of that subcommand.
 */
export function selectCommand(declarations: readonly Declaration[], args: readonly string[]): CommandSelection {
  const nameAt = skipConnectionFlags(args, 0);
  const name = wordAt(args, nameAt);
  const verbAt = skipConnectionFlags(args, nameAt + 1);
  const verb = wordAt(args, verbAt);
  if (name === undefined) return { kind: 'known', name, args };
  if (name === 'help') return selectHelp(declarations, [verb, wordAt(args, verbAt + 1)]);
  const noun = declarations.find((declaration) => declaration.name === name);
  if (noun === undefined) return { kind: 'unknown', word: name, following: verb, noun: null, mayBeOperand: false };
  if (!('subcommands' in noun) || verb === undefined || verb === 'help') return { kind: 'known', name, args };

  const hasOperands = Object.values(noun.subcommands).some(isDefaultWithOperands);
  const following = wordAt(args, verbAt + 1);
  const mayBeOperand = hasOperands && following === undefined;
  if (!Object.hasOwn(noun.subcommands, verb)) return { kind: 'unknown', word: verb, following, noun, mayBeOperand };
  // The parser accepts no flag between a noun and its verb, so the verb is moved directly after the noun.
  return { kind: 'known', name, args: args.toSpliced(verbAt, 1).toSpliced(nameAt + 1, 0, verb) };
}

/**
 * Treats `help NOUN VERB` as `NOUN VERB --help`. No other word is passed on, because `run WORD --help` would start a
 * job.
 */
function selectHelp(
  declarations: readonly Declaration[],
  [name, verb]: readonly (string | undefined)[],
): CommandSelection {
  if (name === undefined) return selectCommand(declarations, ['--help']);
  const isNoun = declarations.some((declaration) => declaration.name === name && 'subcommands' in declaration);
  return selectCommand(declarations, isNoun && verb !== undefined ? [name, verb, '--help'] : [name, '--help']);
}

function isDefaultWithOperands({ isDefault, operands }: LeafDeclaration): boolean {
  return isDefault === true && operands !== undefined;
}

function skipConnectionFlags(args: readonly string[], start: number): number {
  let index = start;
  while (/^--(json$|(url|token)(=|$))/.test(args[index] ?? '')) {
    const hasSeparateValue = /^--(url|token)$/.test(args[index] ?? '');
    index += hasSeparateValue ? 2 : 1;
  }
  return index;
}

function wordAt(args: readonly string[], at: number): string | undefined {
  return args[at]?.startsWith('-') === false ? args[at] : undefined;
}
