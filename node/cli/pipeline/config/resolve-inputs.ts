import { RE2JS } from 're2js';
import type { Json } from './config.ts';
import type { Position } from './problem.ts';
import { fail, failOn, mapAll } from './report.ts';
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
  textOf,
  type Tree,
} from './tree.ts';
import { validate } from './validate.ts';

export interface GivenInputs {
  readonly values: ReadonlyMap<string, Tree>;
  /** `text`: from a command line, where other types are written as JSON. */
  readonly form: 'typed' | 'text';
  /** Where the file is included. */
  readonly at: Position;
}

/** The value of each input of `spec:inputs`. */
export function resolveInputs(declared: ReadonlyMap<string, Tree>, given: GivenInputs): MapTree {
  const values = new Map<string, Tree>();
  mapAll(new Map([...declared, ...given.values]), ([name, { at }]) => {
    const spec = declared.get(name) ?? fail(at, `unknown input arguments: ${name}`);
    if (!isNull(spec)) failOn(validate(schemaAt('#/definitions/baseInput'), spec, `header:spec:inputs:${name}`));
    values.set(name, resolveInput(name, spec, given));
  });
  return mapTree(values, given.at);
}

function resolveInput(name: string, spec: Tree, { values, form, at }: GivenInputs): Tree {
  const type = stringOf(childOf(spec, 'type')) ?? 'string';
  const given = values.get(name);
  const isGiven = given !== undefined && !isNull(given);
  const written = isGiven ? given : entriesOf(spec).get('default');
  if (written === undefined) fail(at, `\`${name}\` input: required value has not been provided`);
  if (isNull(written)) return written;
  const value = convert(written, type, isGiven ? form : 'typed');
  const mistake = findMistake(value, type, spec);
  if (mistake !== null) fail(value.at, `\`${name}\` input: ${isGiven ? 'provided' : 'default'} value ${mistake}`);
  return value;
}

function convert(value: Tree, type: string, form: GivenInputs['form']): Tree {
  if (value.kind !== 'scalar') return value;
  if (type === 'string') return scalarTree(value.text, value.at);
  if (form === 'typed') return value;
  try {
    return fromJson(JSON.parse(value.text) as Json, value.at);
  } catch {
    // The check of its type reports it.
    return value;
  }
}

function findMistake(value: Tree, type: string, spec: Tree): string | null {
  const hasType = value.kind === 'scalar' ? typeof value.value === type : value.kind === 'list' && type === 'array';
  if (!hasType) return `is not ${type === 'array' ? 'an' : 'a'} ${type}`;
  const options = itemsOf(childOf(spec, 'options')).map(textOf);
  if (options.length > 0 && itemsOf(value).some((item) => !options.includes(textOf(item)))) {
    return `\`${textOf(value)}\` cannot be used because it is not in the list of allowed options: ${options.join(', ')}`;
  }
  const regex = childOf(spec, 'regex');
  if (regex === undefined) return null;
  if (type !== 'string') fail(regex.at, 'RegEx validation can only be used with string inputs');
  return compile(regex).matcher(textOf(value)).find() ? null : `does not match required RegEx pattern ${textOf(regex)}`;
}

function compile(regex: Tree): RE2JS {
  try {
    return RE2JS.compile(textOf(regex));
  } catch {
    fail(regex.at, `invalid regular expression: ${textOf(regex)}`);
  }
}
