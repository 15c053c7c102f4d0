import { Rejection } from '../base/errors.ts';

/**
 * One line of `constraints` in a spec, parsed: `os == linux`, `pool != spot`, `arch in (amd64, arm64)`,
 * `zone not in (a)`.
 */
export interface Constraint {
  readonly label: string;
  readonly operator: 'in' | 'notIn';
  readonly values: readonly string[];
}

/** The label that holds the id of a member's runner. */
export const RUNNER_LABEL = 'runner.id';

/** The label that holds the highest cluster level that a worker of an earlier version supports. */
export const LEVEL_LABEL = 'quorate.level';

/** The labels that say what a machine is, with other common names for their values. */
const PLATFORM_NAMES: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  os: { darwin: ['macos', 'osx'], win32: ['windows'] },
  arch: { amd64: ['x86-64', 'x86_64', 'x64'], ia32: ['x86-32'], arm64: ['arm-a64', 'aarch64'], arm: ['arm-a32'] },
};
export const PLATFORM_LABELS: readonly string[] = Object.keys(PLATFORM_NAMES);

/** Returns a value of one of the `PLATFORM_LABELS` as a runner reports it: `amd64` for `x86_64`. */
export function platformName(label: string, value: string): string {
  const lower = value.toLowerCase();
  return Object.entries(PLATFORM_NAMES[label] ?? {}).find(([, others]) => others.includes(lower))?.[0] ?? lower;
}

const MAX_LENGTH = 1024;
const LABEL = /[A-Za-z0-9][A-Za-z0-9._/-]*/y;
const VALUE = /"[^"]*"|[A-Za-z0-9._/:+@-]+/y;
const OPERATOR = /==|!=|in(?![A-Za-z0-9._/-])|not\s+in(?![A-Za-z0-9._/-])/y;
const SPACE = /\s*/y;

/**
 * Parses a constraint. Values with characters other than letters, digits and `._/:+@-` must be in double quotes.
 * @throws Rejection `invalidRequest` with the column of the error
 */
export function parseConstraint(text: string): Constraint {
  if (text.length > MAX_LENGTH) throw new Rejection('invalidRequest', `longer than ${MAX_LENGTH} characters`);
  const scanner = new Scanner(text);
  const label = scanner.take(LABEL, 'the name of a label');
  const operator = scanner.take(OPERATOR, 'one of ==, !=, in, not in');
  const isList = operator.endsWith('in');
  const values = isList ? takeList(scanner) : [takeValue(scanner)];
  scanner.expectEnd();
  return { label, operator: operator === '==' || operator === 'in' ? 'in' : 'notIn', values };
}

/** Whether the labels meet the constraint. A missing label is not equal to any value. */
export function matches(constraint: Constraint, labels: Readonly<Record<string, string>>): boolean {
  const value = Object.hasOwn(labels, constraint.label) ? labels[constraint.label] : undefined;
  const isListed = value !== undefined && constraint.values.includes(value);
  return constraint.operator === 'in' ? isListed : !isListed;
}

export function formatConstraint({ label, operator, values }: Constraint): string {
  const [only] = values;
  if (values.length === 1 && only !== undefined)
    return `${label} ${operator === 'in' ? '==' : '!='} ${formatValue(only)}`;
  return `${label} ${operator === 'in' ? 'in' : 'not in'} (${values.map(formatValue).join(', ')})`;
}

function takeList(scanner: Scanner): string[] {
  scanner.take(/\(/y, '"("');
  const values = [takeValue(scanner)];
  while (scanner.take(/,|\)/y, '"," or ")"') === ',') values.push(takeValue(scanner));
  return values;
}

function takeValue(scanner: Scanner): string {
  const value = scanner.take(VALUE, 'a value');
  return value.startsWith('"') ? value.slice(1, -1) : value;
}

function formatValue(value: string): string {
  VALUE.lastIndex = 0;
  return VALUE.exec(value)?.[0] === value ? value : `"${value}"`;
}

class Scanner {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /**
   * Consumes and returns the next token.
   * @param pattern a sticky regular expression
   * @param wanted the description of the token for the error message
   */
  take(pattern: RegExp, wanted: string): string {
    this.#skipSpace();
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    if (found === undefined) this.#fail(wanted);
    this.#at += found.length;
    return found;
  }

  expectEnd(): void {
    this.#skipSpace();
    if (this.#at < this.#text.length) this.#fail('the end');
  }

  #skipSpace(): void {
    SPACE.lastIndex = this.#at;
    this.#at += SPACE.exec(this.#text)?.[0].length ?? 0;
  }

  #fail(wanted: string): never {
    throw new Rejection(
      'invalidRequest',
      `expected ${wanted} at column ${this.#at + 1} of ${JSON.stringify(this.#text)}`,
    );
  }
}
