import { RE2JS, RE2JSException } from 're2js';
import { isSecretOfVariable } from '../../../../src/access/secret.ts';
import { Rejection } from '../../../../src/base/errors.ts';
import type { Variables, CiVariable } from '../../rules/job/variables.ts';

/** The condition of an `if`. Like GitLab, it compares values without expanding the references in them. */
export type Expression = (variables: Variables) => boolean;

/** A value in an expression. A `CiVariable` is a placeholder for an unknown value that is stored in a secret. */
type Value = string | boolean | null | RE2JS | CiVariable;
type Term = (variables: Variables) => Value;

const MAX_TOKENS = 200;
/** Matches one token. GitLab accepts neither `${NAME}` nor a pattern of one character. */
const TOKEN = /\s*(\$\w+|"[^"\n]*"|'[^'\n]*'|\/(?:[^/]|\\\/)+[^\\]\/[ismU]*|null|true|false|[=!][=~]|&&|\|\||[()!])/gy;
const CONSTANTS: Readonly<Record<string, Value>> = { null: null, true: true, false: false };

/** The binary operators, from the lowest precedence to the highest. */
const OPERATORS: readonly Readonly<Record<string, (left: Value, right: () => Value) => Value>>[] = [
  { '||': (left, right) => (isSet(left) ? left : right()) },
  { '&&': (left, right) => (isSet(left) ? right() : left) },
  {
    '==': (left, right) => equals(left, right()),
    '!=': (left, right) => !equals(left, right()),
    '=~': (left, right) => matches(known(left), known(right())),
    '!~': (left, right) => !matches(known(left), known(right())),
  },
];

/** The error for an expression that needs the value of a variable that is in a secret. */
export class UnknownValue extends Rejection {
  readonly variable: CiVariable;

  constructor(variable: CiVariable) {
    const advice = isSecretOfVariable(variable.value)
      ? 'make it public in the pipeline settings, or pass it with --variables-file'
      : 'pass it with --variables-file instead of --secret, also for play and resume';
    super('invalidRequest', `needs the value of ${variable.key}, which is in a secret: ${advice}`);
    this.variable = variable;
  }
}

/**
 * Compiles the condition of an `if`.
 * @throws Rejection `invalidRequest`
 */
export function parseExpression(text: string): Expression {
  const tokens = tokenize(text);
  const term = parseOperation(tokens, 0);
  if (tokens.length > 0) throw unexpected(tokens[0]);
  return (variables) => isTrue(term(variables));
}

/** Compiles `/pattern/flags`. Returns null if the text has another form, or if RE2 rejects the pattern. */
export function parsePattern(text: string): RE2JS | null {
  const [, source, flags] = /^\/(.*)\/([ismU]*)$/.exec(text) ?? [];
  if (source === undefined) return null;
  try {
    return RE2JS.compile(flags ? `(?${flags})${source}` : source);
  } catch (error) {
    if (error instanceof RE2JSException) return null;
    throw error;
  }
}

function tokenize(text: string): string[] {
  const tokens: string[] = [];
  let end = 0;
  for (const [found] of text.matchAll(TOKEN)) {
    if (tokens.push(found.trimStart()) > MAX_TOKENS) throw invalid(`more than ${MAX_TOKENS} tokens`);
    end += found.length;
  }
  const rest = text.slice(end).trim();
  if (rest !== '') throw unexpected(rest.split(/\s/, 1)[0]);
  return tokens;
}

function parseOperation(tokens: string[], level: number): Term {
  const operators = OPERATORS[level];
  if (operators === undefined) return parseOperand(tokens);
  let term = parseOperation(tokens, level + 1);
  for (;;) {
    const operate = operators[tokens[0] ?? ''];
    if (operate === undefined) return term;
    tokens.shift();
    const left = term;
    const right = parseOperation(tokens, level + 1);
    term = (variables) => operate(left(variables), () => right(variables));
  }
}

function parseOperand(tokens: string[]): Term {
  const token = tokens.shift();
  if (token === undefined) throw unexpected(token);
  if (token.startsWith('$')) return (variables) => valueOf(variables.get(token.slice(1)));
  if (token === '!') {
    const negated = parseOperand(tokens);
    return (variables) => !isTrue(negated(variables));
  }
  if (token === '(') {
    const inner = parseOperation(tokens, 0);
    const closing = tokens.shift();
    if (closing !== ')') throw unexpected(closing);
    return inner;
  }
  const value = parseLiteral(token);
  return () => value;
}

function parseLiteral(token: string): Value {
  if (/^["']/.test(token)) return token.slice(1, -1);
  const constant = CONSTANTS[token];
  if (constant !== undefined) return constant;
  if (!token.startsWith('/')) throw unexpected(token);
  const pattern = parsePattern(token);
  if (pattern === null) throw invalid(`${token} is not a valid RE2 pattern`);
  return pattern;
}

function valueOf(variable: CiVariable | undefined): Value {
  return variable?.stored ? variable : (variable?.value ?? null);
}

/**
 * Returns the value unless it is in a secret.
 * @throws UnknownValue otherwise, because a guess could start a job that the rule is meant to prevent
 */
function known(value: Value): Value {
  if (value === null || typeof value !== 'object' || value instanceof RE2JS) return value;
  throw new UnknownValue(value);
}

function equals(left: Value, right: Value): boolean {
  const hasEmpty = [left, right].some((value) => value === null || value === '');
  return hasEmpty ? left === right : known(left) === known(right);
}

/**
 * Returns whether a value is true for `&&` and `||`. These work as in Ruby: an empty string is true, and they return
 * one of their operands.
 */
function isSet(value: Value): boolean {
  return value !== null && value !== false;
}

/** Returns whether a value is true for `!` and for the whole condition, where a blank string is false. */
function isTrue(value: Value): boolean {
  return typeof value === 'string' ? value.trim() !== '' : Boolean(value);
}

function matches(left: Value, right: Value): boolean {
  const text = typeof left === 'object' ? '' : String(left);
  if (right instanceof RE2JS) return right.matcher(text).find();
  if (typeof right !== 'string') return false;
  // If the right side is not a pattern, GitLab searches it for the left side.
  return parsePattern(right)?.matcher(text).find() ?? right.includes(text);
}

function unexpected(token: string | undefined): Rejection {
  return invalid(`unexpected ${token ?? 'end'}`);
}

function invalid(detail: string): Rejection {
  return new Rejection('invalidRequest', `invalid expression syntax: ${detail}`);
}
