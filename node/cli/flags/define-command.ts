import type { Command } from 'commander';
import type { Advice } from '../terminal/next-steps.ts';
import type { ActionContext, Result } from '../terminal/result.ts';
import type { CamelCase, Exact, ExactFlags, Flag, FlagDeclarations, FlagValues, SingleValue } from './define-flags.ts';
import type { ConnectionFlagValues } from './options.ts';

/** The syntax and the help of a command that has an action. */
export interface LeafDeclaration {
  readonly description: string;
  /** The text that replaces the description in the list of commands. */
  readonly summary?: string;
  /** The text that replaces the generated usage line. */
  readonly usage?: string;
  /** The operands in their order, keyed by their syntax: `<REQUIRED>`, `[OPTIONAL]` or `<REPEATED...>`. */
  readonly operands?: Readonly<Record<`<${string}>` | `[${string}]`, string | Pick<Flag, 'help' | 'choices'>>>;
  readonly flags?: FlagDeclarations;
  /** If false, the command lacks --url, --token and --json, which every other command accepts. */
  readonly connectionFlags?: false;
  /** If set, flags after the first operand are operands too, because they belong to another program. */
  readonly passThrough?: true;
  /** With `passThrough`, decides whether operands that were typed without `--` ask for the help of this command. */
  readonly asksForHelp?: (operands: readonly string[]) => boolean;
  /** Whether this subcommand runs if none is named. */
  readonly isDefault?: boolean;
  /** The command for which this one is an alias. Help and completion omit aliases. */
  readonly aliasOf?: string;
  /** The text at the end of the help, starting with a newline. */
  readonly epilog?: string;
}

/** The syntax and the help of a command that only groups subcommands. */
export interface ParentDeclaration {
  readonly description: string;
  readonly subcommands: Readonly<Record<string, LeafDeclaration>>;
  readonly aliasOf?: string;
  /** The text at the end of the help, starting with a newline. */
  readonly epilog?: string;
}

export type Declaration = { readonly name: string } & (LeafDeclaration | ParentDeclaration);

/**
 * Declares a command. The types of its operands and options follow from the declaration: see `Action`. All declarations
 * are loaded at every start, so their files must import little.
 */
export function defineCommand<const D extends Declaration>(declaration: D & NoInfer<ExactDeclaration<D>>): D {
  return declaration;
}

/**
 * What a command does: a function, or an object with a function for each subcommand. It returns the result to print, or
 * only the exit code if it has printed everything itself. An error that it throws is reported to the user.
 */
export type Action<D> = D extends { readonly subcommands: infer Subcommands }
  ? { readonly [Name in keyof Subcommands]: Action<Subcommands[Name]> }
  : LeafAction<OperandsOf<D>, OptionsOf<D>>;

export type LeafAction<Operands, Options> = (
  context: ActionContext,
  operands: Operands,
  options: Options,
  program: Command,
) => Promise<Result | number>;

/** The operands of a command, by their names in lower case. */
export type OperandsOf<D> = D extends { readonly operands: infer O }
  ? { readonly [Syntax in keyof O as OperandName<Syntax>]: OperandValue<Syntax, SingleValue<O[Syntax]>> }
  : unknown;

/** The parsed flags of a command, including the connection flags unless it omits them. */
export type OptionsOf<D> = (D extends { readonly flags: infer F } ? FlagValues<F> : unknown) &
  (D extends { readonly connectionFlags: false } ? unknown : ConnectionFlagValues);

/** A declared command whose action is loaded on demand. */
export interface LazyCommand {
  readonly declaration: Declaration;
  /**
   * Imports the action.
   * @param verb the name of the subcommand, if the command has subcommands
   */
  readonly load: (verb?: string) => Promise<LoadedAction>;
}

export interface LoadedAction {
  readonly action: LeafAction<ParsedValues, ParsedValues>;
  /**
   * The name in the command's declaration, even if an alias was typed. It selects the `next:` hint after an error.
   */
  readonly name: string;
  readonly advice: Advice;
}

/** Parsed operands or options by name, without the types of a particular command. */
export type ParsedValues = Readonly<Record<string, unknown>>;

/**
 * Combines a declaration with the module that implements it.
 * @param load imports the module that exports the action under the command's name, in camel case
 * @param advice the `next:` hints by error code, for errors whose default hint would mislead in this command
 */
export function withAction<D extends Declaration>(
  declaration: D,
  load: () => Promise<NoInfer<Record<CamelCase<D['name']>, Action<D>>>>,
  advice: Advice = {},
): LazyCommand {
  const name = declaration.name.replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
  return {
    declaration,
    async load(verb) {
      const exported: unknown = (await load())[name as CamelCase<D['name']>];
      const action = verb === undefined ? exported : (exported as ParsedValues)[verb];
      return { action: action as LoadedAction['action'], name: declaration.name, advice };
    },
  };
}

/** Groups commands that are declared and loaded separately as the subcommands of one noun, such as `job`. */
export function withVerbs(
  name: string,
  description: string,
  verbs: Readonly<Record<string, LazyCommand>>,
): LazyCommand {
  const subcommands = Object.fromEntries(Object.entries(verbs).map(([verb, { declaration }]) => [verb, declaration]));
  return { declaration: { name, description, subcommands }, load: (verb = '') => (verbs[verb] as LazyCommand).load() };
}

type OperandName<Syntax> = Syntax extends `${'<' | '['}${infer Name}${'>' | ']'}`
  ? Lowercase<Name extends `${infer Single}...` ? Single : Name>
  : never;

type OperandValue<Syntax, Value> = Syntax extends `${string}...${string}`
  ? readonly Value[]
  : Syntax extends `[${string}`
    ? Value | undefined
    : Value;

type ExactDeclaration<D> = D extends { readonly subcommands: infer Subcommands }
  ? { readonly subcommands: { readonly [Name in keyof Subcommands]: ExactLeaf<Subcommands[Name]> } }
  : ExactLeaf<D>;

type ExactLeaf<D> = Exact<Omit<D, 'name'>, LeafDeclaration> &
  (D extends { readonly flags: infer F } ? { readonly flags: ExactFlags<F> } : unknown);
