import { Argument, type Command, Option } from 'commander';
import type { CommandContext } from '../terminal/command-context.ts';
import { actionContext, type ActionContext, EXIT, type Result } from '../terminal/result.ts';
import type { LazyCommand, LeafDeclaration, LoadedAction, ParsedValues } from './define-command.ts';
import { type Flag, type FlagDeclarations, toFlag } from './define-flags.ts';
import { CONNECTION_FLAGS } from './options.ts';

/** A size without a unit causes a warning below this many bytes. A larger number was probably computed by a script. */
const PLAUSIBLE_BYTES_MIN = 1024 * 1024;

/** The parser to which commands are added, and the context in which they run. */
export interface ParserHost {
  readonly program: Command;
  readonly context: CommandContext;
  /** Receives the exit code of the command. */
  readonly onEnd: (exitCode: number) => void;
}

/** Adds a command with its subcommands to the parser. Its action is loaded when it runs. */
export function addCommand(host: ParserHost, { declaration, load }: LazyCommand): void {
  if (!('subcommands' in declaration)) {
    addLeaf(host, host.program, declaration, load);
    return;
  }
  const parent = addChild(host.program, declaration);
  if (declaration.epilog !== undefined) parent.addHelpText('after', declaration.epilog);
  for (const [name, leaf] of Object.entries(declaration.subcommands)) {
    addLeaf(host, parent, { ...leaf, name }, () => load(name));
  }
}

export function addFlags(command: Command, flags: FlagDeclarations): Command {
  for (const [syntax, flag] of Object.entries(flags)) command.addOption(toOption(syntax, toFlag(flag)));
  return command;
}

function addChild(parent: Command, child: LeafDeclaration & { readonly name: string }): Command {
  const { name, description, aliasOf, isDefault = false } = child;
  return parent
    .command(name, { isDefault, hidden: aliasOf !== undefined })
    .description(aliasOf === undefined ? description : `${description}\n\nAlias of: quorate ${aliasOf}`);
}

function addLeaf(
  { program, context, onEnd }: ParserHost,
  parent: Command,
  leaf: LeafDeclaration & { readonly name: string },
  load: () => Promise<LoadedAction>,
): void {
  const command = addChild(parent, leaf);
  if (leaf.summary !== undefined) command.summary(leaf.summary);
  if (leaf.usage !== undefined) command.usage(leaf.usage);
  if (leaf.epilog !== undefined) command.addHelpText('after', leaf.epilog);
  if (leaf.passThrough) command.passThroughOptions();
  for (const [syntax, operand] of Object.entries(leaf.operands ?? {})) {
    const { help, choices } = toFlag(operand);
    const argument = new Argument(syntax, help);
    command.addArgument(choices === undefined ? argument : argument.choices(choices));
  }
  addFlags(command, { ...(leaf.connectionFlags !== false && CONNECTION_FLAGS), ...leaf.flags });
  command.action(async () => {
    // The `--` before the operands is looked for in `program.args`, because the parser removes it from `command.args`.
    if (leaf.asksForHelp?.(command.args) === true && !program.args.includes('--')) {
      // `command.help()` is not used, because it would end with the current `process.exitCode`, which starts as 1.
      command.outputHelp();
      return onEnd(EXIT.done);
    }
    const { action, ...loaded } = await load();
    const options = { ...program.opts(), ...optionsOf(command) };
    const own = actionContext(context, options['json'] === true ? 'json' : 'text');
    for (const note of sizeWarnings(command)) await own.print({ note });
    onEnd(await runAction(own, loaded, () => action(own, operandsOf(command), options, program)));
  });
}

/** Restricts the option to the choices. A choice such as `timedOut` is also accepted as it is shown: `timed out`. */
function addChoices(option: Option, choices: readonly string[]): void {
  const check = option.choices(choices).parseArg;
  option.argParser((text, previous: unknown) => {
    const joined = text.replaceAll(/ ([a-z])/g, (_, letter: string) => letter.toUpperCase());
    return check?.(joined, previous);
  });
}

function toOption(syntax: string, flag: Flag): Option {
  const option = new Option(syntax, flag.repeatable ? `${flag.help} (repeatable)` : flag.help);
  if (flag.choices !== undefined) addChoices(option, flag.choices);
  // Commander checks the choices in `option.parseArg`. `argParser` replaces that function, so it is saved and called.
  const parse = (flag.parse ?? option.parseArg) as ((text: string, previous?: unknown) => unknown) | undefined;
  if (flag.repeatable) option.argParser((text, previous?: unknown[]) => [...(previous ?? []), parse?.(text) ?? text]);
  else if (parse !== undefined) option.argParser(parse);
  if (flag.required) option.makeOptionMandatory();
  if (flag.default !== undefined) option.default(flag.default, String(flag.default));
  if (flag.conflicts !== undefined) option.conflicts([...flag.conflicts]);
  if (flag.group !== undefined) option.helpGroup(flag.group);
  return option;
}

/**
 * Returns warnings about small sizes without a unit. `--memory 512` is valid and means bytes, but the user almost
 * certainly meant another unit.
 */
function sizeWarnings(command: Command): readonly string[] {
  return command.options.flatMap((option) => {
    const value = String(command.getOptionValue(option.attributeName()));
    const isBare = option.flags.endsWith('<SIZE>') && /^[\d.]+$/.test(value);
    if (!isBare || !(Number(value) > 0 && Number(value) < PLAUSIBLE_BYTES_MIN)) return [];
    return [`quorate: warning: ${option.long} ${value} means ${value} bytes; add a unit, as in ${value}MiB`];
  });
}

function operandsOf({ registeredArguments, processedArgs }: Command): ParsedValues {
  return Object.fromEntries(
    registeredArguments.map((operand, index) => [operand.name().toLowerCase(), processedArgs[index]]),
  );
}

/**
 * Returns the options of the command. It omits the `true` that commander implies for an absent `--no-` flag, because
 * that would override a configuration file.
 */
function optionsOf(command: Command): ParsedValues {
  const isImplied = (name: string, value: unknown) => value === true && command.getOptionValueSource(name) !== 'cli';
  return Object.fromEntries(Object.entries(command.opts()).filter(([name, value]) => !isImplied(name, value)));
}

/** Runs the action, prints its result or its error, and returns the exit code. */
async function runAction(
  context: ActionContext,
  { name, advice }: Omit<LoadedAction, 'action'>,
  action: () => Promise<Result | number>,
): Promise<number> {
  try {
    const outcome = await action();
    const result = typeof outcome === 'number' ? { exitCode: outcome } : outcome;
    await context.print(result);
    await context.stdout.flush();
    return result.exitCode ?? EXIT.done;
  } catch (error) {
    const { reportError } = await import('../terminal/report-error.ts');
    return reportError(context.stderr, error, { format: context.format, command: name, advice });
  }
}
