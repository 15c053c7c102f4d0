import { RE2JS } from 're2js';
import { Rejection } from '../../../../src/base/errors.ts';
import { Variables, type CiVariable } from '../../rules/job/variables.ts';
import { parseExpression } from '../variables/expression.ts';
import type { Json } from './config.ts';
import { INTERPOLATION_BLOCK } from './interpolate.ts';
import { fail, failOn, mapAll, type Position } from './problem.ts';
import { schemaAt } from './schema.ts';
import {
  childOf,
  entriesOf,
  fromJson,
  isNull,
  itemsOf,
  mapTree,
  type MapTree,
  scalarTree,
  stringOf,
  formatTree,
  type Tree,
} from './tree.ts';
import { validate } from './validate.ts';

export interface GivenInputs {
  readonly values: ReadonlyMap<string, Tree>;
  /**
   * How the values are written. With `text` they come from a command line, where types other than strings are written
   * as JSON.
   */
  readonly form: 'typed' | 'text';
  /** The position at which the file is included. */
  readonly at: Position;
}

/** Returns the validated value of each input that `spec:inputs` declares. */
export function resolveInputs(declared: ReadonlyMap<string, Tree>, given: GivenInputs): MapTree {
  mapAll(given.values, ([name, { at }]) => declared.has(name) || fail(at, `unknown input arguments: ${name}`));
  const schema = schemaAt('#/definitions/baseInput');
  const specs = [...declared];
  failOn(specs.flatMap(([name, spec]) => (isNull(spec) ? [] : validate(schema, spec, `header:spec:inputs:${name}`))));
  const { plain = [], conditional = [] } = Object.groupBy(specs, ([, spec]) =>
    childOf(spec, 'rules') === undefined ? 'plain' : 'conditional',
  );
  const values = new Map(mapAll(plain, ([name, spec]) => [name, resolveInput(name, spec, given)] as const));
  for (const [name, spec] of conditional) values.set(name, resolveInput(name, applyRules(spec, values), given));
  return mapTree(values, given.at);
}

/**
 * Returns the spec of an input with the `default` and `options` of its first matching rule. If no rule matches, the
 * input is optional.
 */
function applyRules(spec: Tree, values: ReadonlyMap<string, Tree>): Tree {
  const rule = itemsOf(childOf(spec, 'rules')).find((candidate) => holds(childOf(candidate, 'if'), values));
  return mapTree([...entriesOf(spec), ...entriesOf(rule ?? fromJson({ default: null }, spec.at))], spec.at);
}

function holds(condition: Tree | undefined, values: ReadonlyMap<string, Tree>): boolean {
  if (condition === undefined) return true;
  // The inputs are passed as variables, because a string literal in a condition cannot contain every character.
  const variables: CiVariable[] = [];
  const expression = formatTree(condition).replaceAll(INTERPOLATION_BLOCK, (_block, access: string) => {
    const name = access.trim().replace(/^inputs\./, '');
    const input = values.get(name) ?? fail(condition.at, `rule references undefined inputs: ${name}`);
    if (input.kind === 'scalar' && (input.value === null || typeof input.value === 'boolean'))
      return String(input.value);
    const key = `INPUT_${variables.length}`;
    variables.push({ key, value: formatTree(input), raw: true });
    return `$${key}`;
  });
  try {
    return parseExpression(expression)(new Variables(variables));
  } catch (error) {
    if (error instanceof Rejection) fail(condition.at, error.message);
    throw error;
  }
}

function resolveInput(name: string, spec: Tree, { values, form, at }: GivenInputs): Tree {
  const type = stringOf(childOf(spec, 'type')) ?? 'string';
  const given = values.get(name);
  const isGiven = given !== undefined && !isNull(given);
  const written = isGiven ? given : entriesOf(spec).get('default');
  if (written === undefined) fail(at, `\`${name}\` input: required value has not been provided`);
  if (isNull(written)) return written;
  const value = convert(written, type, isGiven ? form : 'typed');
  const violation = findViolation(value, type, spec);
  if (violation !== null) fail(value.at, `\`${name}\` input: ${isGiven ? 'provided' : 'default'} value ${violation}`);
  return value;
}

function convert(value: Tree, type: string, form: GivenInputs['form']): Tree {
  if (value.kind !== 'scalar') return value;
  if (type === 'string') return scalarTree(value.text, value.at);
  if (form === 'typed') return value;
  try {
    return fromJson(JSON.parse(value.text) as Json, value.at);
  } catch {
    // The value stays text, which the type check then reports.
    return value;
  }
}

function findViolation(value: Tree, type: string, spec: Tree): string | null {
  const hasType = value.kind === 'scalar' ? typeof value.value === type : value.kind === 'list' && type === 'array';
  if (!hasType) return `is not ${type === 'array' ? 'an' : 'a'} ${type}`;
  const options = itemsOf(childOf(spec, 'options')).map(formatTree);
  if (options.length > 0 && itemsOf(value).some((item) => !options.includes(formatTree(item)))) {
    return `\`${formatTree(value)}\` cannot be used because it is not in the list of allowed options: ${options.join(', ')}`;
  }
  const regex = childOf(spec, 'regex');
  if (regex === undefined) return null;
  if (type !== 'string') fail(regex.at, 'RegEx validation can only be used with string inputs');
  return compile(regex).matcher(formatTree(value)).find()
    ? null
    : `does not match required RegEx pattern ${formatTree(regex)}`;
}

function compile(regex: Tree): RE2JS {
  try {
    return RE2JS.compile(formatTree(regex));
  } catch {
    fail(regex.at, `invalid regular expression: ${formatTree(regex)}`);
  }
}
