import type { SchemaObject } from 'ajv';
import type { Config, PipelineConfigRequest } from './config.ts';
import { normalize, normalizeKeywords } from './normalize.ts';
import { failOn, mapAll, type ConfigProblem } from './problem.ts';
import { resolveIncludes } from './resolve-includes.ts';
import { resolveExtends, resolveReferences } from './reuse.ts';
import { schemaAt } from './schema.ts';
import { childOf, entriesOf, isNull, mapTree, positionIn, toJsonMap, type Tree } from './tree.ts';
import { validate } from './validate.ts';

const GLOBALS = new Set([
  'default',
  'stages',
  'variables',
  'workflow',
  'image',
  'services',
  'cache',
  'before_script',
  'after_script',
]);
const JOB_KEYWORDS = new Map<string, SchemaObject>(Object.entries(schemaAt('#/definitions/job_template/properties')));

interface Entry {
  readonly name: string;
  readonly tree: Tree;
  readonly problems: readonly ConfigProblem[];
}

/**
 * Reads a configuration in the same steps as GitLab: inputs and includes, `extends`, `!reference`, validation.
 * @throws InvalidConfig with all problems of the first step that has any
 */
export async function loadConfig(request: PipelineConfigRequest): Promise<Config> {
  const root = resolveReferences(resolveExtends(await resolveIncludes(request)));
  const visible = [...entriesOf(root)].filter(([name, tree]) =>
    isGlobal(name, tree) ? !isNull(tree) : !name.startsWith('.'),
  );
  const entries = mapAll(visible, ([name, tree]) => (isGlobal(name, tree) ? readGlobal : readJob)(name, tree));
  failOn(withoutInherited(entries));
  const pairs = entries.map(({ name, tree }) => [name, tree] as const);
  const globals = pairs.filter((pair) => isGlobal(...pair));
  const jobs = pairs.filter((pair) => !isGlobal(...pair));
  const whole = mapTree(pairs, root.at);
  return {
    globals: toJsonMap(mapTree(globals, root.at)),
    jobs: new Map(jobs.map(([name, tree]) => [name, toJsonMap(tree)])),
    positionOf: (path) => positionIn(whole, path),
  };
}

/**
 * Returns whether a top-level key is a global keyword instead of a job. GitLab does not reserve `default` and
 * `workflow`, because jobs with these names existed before the keywords.
 */
function isGlobal(name: string, tree: Tree): boolean {
  if (name !== 'default' && name !== 'workflow') return GLOBALS.has(name);
  return ['script', 'run', 'trigger'].every((key) => childOf(tree, key) === undefined);
}

function readGlobal(name: string, written: Tree): Entry {
  const tree = normalize(name, written);
  return { name, tree, problems: validate(schemaAt(`#/properties/${name}`), tree, name) };
}

/** Normalizes a job and validates each keyword separately, so that the schemas of unused keywords are not compiled. */
function readJob(name: string, written: Tree): Entry {
  const tree = normalizeKeywords(written);
  if (written.kind !== 'map') {
    const message = `jobs:${name} config should implement the script:, run:, or trigger: keyword`;
    return { name, tree, problems: [{ ...tree.at, message }] };
  }
  const problems = [...written.entries].flatMap(([keyword, { at }]) => {
    const schema = JOB_KEYWORDS.get(keyword);
    if (schema === undefined) return [{ ...at, message: `jobs:${name} config contains unknown keys: ${keyword}` }];
    const value = childOf(tree, keyword);
    return value === undefined ? [] : validate(schema, value, `jobs:${name}:${keyword}`);
  });
  return { name, tree, problems };
}

/** Returns the problems of all entries. An error in a template is reported only for the first job that uses it. */
function withoutInherited(entries: readonly Entry[]): readonly ConfigProblem[] {
  const reported = new Set<string>();
  const positionKey = ({ file, line, column }: ConfigProblem): string => `${file}:${line}:${column}`;
  return entries.flatMap(({ problems }) => {
    const own = problems.filter((problem) => !reported.has(positionKey(problem)));
    for (const problem of own) reported.add(positionKey(problem));
    return own;
  });
}
