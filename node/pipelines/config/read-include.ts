import type { JsonMap } from './config.ts';
import { type Include, INCLUDE_KINDS } from './find-included.ts';
import { expandVariables } from './interpolate.ts';
import { normalizeKeywords } from './normalize.ts';
import { fail, failOn } from './report.ts';
import { childOf, entriesOf, itemsOf, mapTree, stringOf, textOf, toJsonMap, type Tree } from './tree.ts';
import { validate } from './validate.ts';

/** The published schema does not allow for variables in locations, and it lacks the includes of child pipelines. */
const SCHEMA = {
  type: ['string', 'object'],
  additionalProperties: false,
  properties: {
    ...Object.fromEntries([...INCLUDE_KINDS, 'job', 'integrity'].map((key) => [key, { type: 'string' }])),
    ref: { type: ['string', 'number'] },
    file: { $ref: '#/definitions/string_file_list' },
    cache: { $ref: '#/definitions/include_cache' },
    rules: { $ref: '#/definitions/includeRules' },
    inputs: { $ref: '#/definitions/inputs' },
  },
};

interface IncludeEntry extends Include {
  readonly rules: readonly JsonMap[] | null;
  readonly inputs: ReadonlyMap<string, Tree>;
}

/** Validates an entry of `include` and expands the variables in its location. */
export function readInclude(written: Tree, variables: ReadonlyMap<string, string>): IncludeEntry {
  const expand = (tree: Tree): string => expandVariables(textOf(tree), tree.at, (key) => variables.get(key) ?? '');
  const entry =
    stringOf(written) === undefined
      ? normalizeKeywords(written)
      : mapTree([[/^https?:\/\//.test(expand(written)) ? 'remote' : 'local', written]], written.at);
  failOn(validate(SCHEMA, entry, 'include'));
  const [kind, ...more] = INCLUDE_KINDS.filter((key) => childOf(entry, key) !== undefined);
  if (kind === undefined || more.length > 0)
    fail(entry.at, `each include must use exactly one of: ${INCLUDE_KINDS.join(', ')}`);
  const all = (key: string): readonly string[] => itemsOf(childOf(entry, key)).map(expand);
  const one = (key: string): string | null => all(key)[0] || null;
  const rules = childOf(entry, 'rules');
  return {
    kind,
    location: one(kind) ?? '',
    files: all('file'),
    ref: one('ref'),
    job: one('job'),
    integrity: one('integrity'),
    rules: rules === undefined ? null : itemsOf(rules).map(toJsonMap),
    inputs: entriesOf(childOf(entry, 'inputs')),
  };
}
