/** A field of a form, and the flag of the command line that means the same. */
export interface FormSetting {
  /** The name of the flag, without its dashes. */
  readonly flag: string;
  readonly title: string;
  readonly hint?: string;
  /** The initial content of the field. */
  readonly value?: string;
  readonly placeholder?: string;
  readonly choices?: readonly string[];
  readonly isRequired?: boolean;
  /** With `list`, the flag is repeated for each word. With `long`, the field has several lines. */
  readonly kind?: 'list' | 'long';
  /** Whether the command takes the value as an operand or on its standard input, instead of as a flag. */
  readonly isOperand?: true;
  /** The value that is sent when the user clears the field, such as `none`. It removes the setting. */
  readonly whenEmpty?: string;
  /** Settings with the same heading are folded below it. */
  readonly heading?: string;
}

/** The texts that the user has entered, by the flags of their settings. A setting that was not given is absent. */
export type GivenSettings = Readonly<Record<string, string | undefined>>;

export function flagsOf(settings: readonly FormSetting[], given: GivenSettings): string[] {
  return settings.flatMap(({ flag, kind, isOperand }) => {
    const text = given[flag];
    if (text === undefined || isOperand) return [];
    return (kind === 'list' ? wordsOf(text) : [text]).flatMap((word) => [`--${flag}`, word]);
  });
}

function wordsOf(text: string): string[] {
  return text.split(/[\s,]+/).filter(Boolean);
}

/** Splits the text of a field at spaces and commas. */
export function parseWordList<Word extends string = string>(text: string | undefined): Word[] | undefined {
  return text === undefined ? undefined : (wordsOf(text) as Word[]);
}

/**
 * Parses the text of a field as a number.
 * @throws Error if the text is no number, because JSON would send NaN as null, which removes a limit.
 */
export function parseNumberField(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  if (!/^\d{1,15}(\.\d+)?$/.test(text)) throw new Error(`"${text}" is not a number such as 4 or 0.5.`);
  return Number(text);
}

/** Returns a copy of an object without the fields that are undefined. */
export function defined<Fields extends object>(
  fields: Fields,
): { [Name in keyof Fields]?: Exclude<Fields[Name], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never;
}
