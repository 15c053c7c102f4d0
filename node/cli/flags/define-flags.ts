/** A flag with more than a help text. Without `parse` or `choices`, its value is a string. */
export interface Flag {
  readonly help: string;
  /**
   * Converts the value. `previous` is the result for an earlier use of the same flag.
   * @throws InvalidArgumentError
   */
  readonly parse?: (text: string, previous: never) => unknown;
  readonly choices?: readonly string[];
  /** If set, the values of all uses of the flag are collected in an array, and the help says so. */
  readonly repeatable?: true;
  readonly required?: true;
  /** The default value, which the help shows. A default that only the node knows belongs in `help`. */
  readonly default?: string | number;
  /** The options that cannot be combined with this flag, in camel case. */
  readonly conflicts?: readonly string[];
  /** The heading under which the help lists this flag. */
  readonly group?: string;
}

/**
 * Flags in the order of the help, keyed by their syntax: `--all`, `--no-cache`, `-o, --output <FILE>` or `--kind
 * <KIND...>`.
 */
export type FlagDeclarations = Readonly<Record<`-${string}`, string | Flag>>;

/** Declares flags that several commands share. */
export function defineFlags<const F extends FlagDeclarations>(flags: F & NoInfer<ExactFlags<F>>): F {
  return flags;
}

/** Lists the flags under their own heading in the help. */
export function flagGroup<const F extends FlagDeclarations>(group: string, flags: F & NoInfer<ExactFlags<F>>): F {
  const entries = Object.entries<string | Flag>(flags).map(([syntax, flag]) => [syntax, { ...toFlag(flag), group }]);
  return Object.fromEntries(entries) as F;
}

export function toFlag(flag: string | Flag): Flag {
  return typeof flag === 'string' ? { help: flag } : flag;
}

/** The parsed flags, by their names in camel case. A flag that is not given and has no default is absent. */
export type FlagValues<F> = {
  readonly [S in keyof F as F[S] extends AlwaysSet ? OptionName<S> : never]: FlagValue<S, F[S]>;
} & {
  readonly [S in keyof F as F[S] extends AlwaysSet ? never : OptionName<S>]?: FlagValue<S, F[S]>;
};

/** Rejects misspelled properties, which TypeScript accepts in the argument of a generic function. */
export type Exact<Actual, Shape> = { readonly [Key in Exclude<keyof Actual, keyof Shape>]: never };

export type ExactFlags<F> = { readonly [S in keyof F]: F[S] extends string ? unknown : Exact<F[S], Flag> };

export type CamelCase<Text> = Text extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Text & string;

type AlwaysSet = { readonly required: true } | { readonly default: unknown };

type OptionName<Syntax> = Syntax extends `${string}--${infer Long}`
  ? CamelCase<Long extends `${infer Name} ${string}` ? Name : Long extends `no-${infer Name}` ? Name : Long>
  : never;

type FlagValue<Syntax, F> = Syntax extends `${string}...>`
  ? readonly SingleValue<F>[]
  : Syntax extends `${string}>`
    ? F extends { readonly repeatable: true }
      ? readonly SingleValue<F>[]
      : SingleValue<F>
    : Syntax extends `--no-${string}`
      ? false
      : true;

export type SingleValue<F> = F extends { readonly parse: (...args: never) => infer Parsed }
  ? Parsed
  : F extends { readonly choices: readonly (infer Choice)[] }
    ? Choice
    : string;
