import { parseEnv } from 'node:util';
import { z } from 'zod';
import { MASKED_BYTES_MIN, maskedLines } from '../../../../src/access/secret.ts';
import type { PipelineSettingsView } from '../../api/pipeline-view.ts';
import type { PipelineSettingsChange } from '../../../../src/client/resources/pipelines-client.ts';
import { storedAt } from '../../rules/job/stored-values.ts';
import type { CiVariable } from '../../rules/job/variables.ts';
import { ALL_ENVIRONMENTS } from '../../rules/pipelines/pipeline-settings.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { yamlDocument } from '../../../../node/client/yaml-document.ts';

// This module reads the variables of a project from files or stored settings. Its messages never quote the files, which
// contain secrets.

export interface ProjectVariable extends CiVariable {
  /** Whether only pipelines of protected refs get the variable. */
  readonly protected?: true;
}

export interface VariablesFile {
  readonly path: string;
  readonly variables: readonly ProjectVariable[];
}

const NAME_RULE = 'a name may contain only letters, digits and _';
const key = z.string().regex(/^\w+$/, NAME_RULE);
const flag = z.union([z.boolean(), z.stringbool()]).nullish();
const attributes = { masked: flag, hidden: flag, protected: flag, raw: flag };

/** A variable as GitLab's API and `glab variable export` write it. */
const exported = z.object({
  key,
  value: z.string('is missing: GitLab does not export hidden variables, so add the value or remove the entry'),
  variable_type: z.string().optional(),
  environment_scope: z.string().optional(),
  ...attributes,
});

/** A variable as gitlab-ci-local reads it. `values` has one value for each environment scope. */
const described = z.strictObject({
  value: z.string().optional(),
  values: z.record(z.string(), z.string()).optional(),
  type: z.enum(['variable', 'file']).optional(),
  ...attributes,
});
const byName = z.record(key, z.union([z.string(), described], 'must be a value, or a map with value or values'));

const ASSIGNMENT = /^[ \t]*(?:export[ \t]+)?\w+[ \t]*=[ \t]*(?:"[^"]*"|'[^']*'|(?![ \t"'])).*$/gm;
const HAS_CONTENT = /^\s*[^#\s]/;

/**
 * Parses dotenv, a map in YAML or JSON, or an export of GitLab.
 * @throws UsageError
 */
export function parseVariablesFile(written: string, file: string): readonly ProjectVariable[] {
  const text = written.replaceAll(/\r\n?/g, '\n');
  const first = text.split('\n').find((line) => HAS_CONTENT.test(line));
  if (first === undefined) return [];
  if (/^\s*(?:export\s+)?\w+\s*=/.test(first)) return parseDotenv(text, file);
  const data = parseData(text, file);
  if (Array.isArray(data)) return check(z.array(exported), data, file).map((entry) => toVariable(entry, file));
  return Object.entries(check(byName, data, file)).flatMap(([name, entry]) => {
    if (typeof entry === 'string') return [{ key: name, value: entry }];
    return Object.entries(entry.values ?? { '*': entry.value ?? '' }).map(([scope, value]) =>
      toVariable({ ...entry, key: name, value, variable_type: entry.type, environment_scope: scope }, file),
    );
  });
}

function parseDotenv(text: string, file: string): readonly CiVariable[] {
  // Node's `parseEnv` skips what it does not understand, so such lines are rejected first.
  const rest = text.replaceAll(ASSIGNMENT, (found) => found.replaceAll(/./g, '')).split('\n');
  const wrong = rest.findIndex((line) => HAS_CONTENT.test(line));
  if (wrong !== -1) throw new UsageError(`${file}:${wrong + 1}: expected KEY=VALUE, with all quotes closed`);
  const unclear = text
    .split('\n')
    .findIndex((line) => /^[\w \t]+=\s*(?:[^"'\s#][^#]*)?(?<!\s)#|^[\w \t]+=\s*"[^"]*\\"/.test(line));
  if (unclear !== -1) throw new UsageError(`${file}:${unclear + 1}: put a value with # or " in single quotes`);
  return Object.entries(parseEnv(text)).map(([name, value = '']) => ({ key: name, value }));
}

function parseData(text: string, file: string): unknown {
  const { document, lineCounter } = yamlDocument(text, file, /^\s*\[/.test(text) ? ['null'] : []);
  const [error] = document.errors;
  if (error !== undefined) {
    const { line, col } = lineCounter.linePos(error.pos[0]);
    throw new UsageError(`${file}:${line}:${col}: not dotenv, YAML or JSON (${error.code})`);
  }
  try {
    return document.toJS();
  } catch {
    throw new UsageError(`${file}: an alias cannot be resolved`, 'put values that begin with * in quotes');
  }
}

function check<Value>(schema: z.ZodType<Value>, data: unknown, file: string): Value {
  const result = schema.safeParse(data);
  if (result.success) return result.data;
  const [issue] = result.error.issues;
  if (issue === undefined || issue.path.length === 0)
    throw new UsageError(`${file}: expected lines of KEY=VALUE or KEY: VALUE`);
  // The message omits the invalid key, because it may be a part of a secret value that lacks its quotes.
  if (issue.code === 'invalid_key') throw new UsageError(`${file}: ${NAME_RULE}`);
  const message =
    issue.code === 'unrecognized_keys'
      ? `has an unknown key; the valid keys are ${Object.keys(described.shape).join(', ')}`
      : issue.message;
  throw new UsageError(`${file}: ${z.core.toDotPath(issue.path)}: ${message}`);
}

/**
 * Converts an entry of a file to a variable. GitLab cannot mask values of several lines, such as keys, so files and
 * protected variables count as private too.
 */
function toVariable(entry: z.infer<typeof exported>, file: string): ProjectVariable {
  if ((entry.masked || entry.hidden) && entry.value !== '' && maskedLines(entry.value).length === 0) {
    throw new UsageError(
      `${file}: ${entry.key} cannot be masked: it has no line of at least ${MASKED_BYTES_MIN} bytes`,
    );
  }
  const { environment_scope: scope = '*' } = entry;
  const isFile = entry.variable_type === 'file';
  return {
    key: entry.key,
    value: entry.value,
    ...(entry.raw && { raw: true }),
    ...(isFile && { file: true }),
    ...((entry.masked || entry.hidden || entry.protected || isFile) && entry.value !== '' && { private: true }),
    ...(entry.protected && { protected: true }),
    ...(scope !== '*' && { scope }),
  };
}

/** Returns the variables in the settings that the cluster stores for a project. Private ones refer to their secrets. */
export function variablesOfSettings({
  variables,
}: Pick<PipelineSettingsView, 'variables'>): readonly ProjectVariable[] {
  return variables.map(({ key, value, secret, scope, ...flags }) => {
    const variable: ProjectVariable = {
      key,
      value: value ?? '',
      ...(flags.raw && { raw: true }),
      ...(flags.file && { file: true }),
      ...(flags.protected && { protected: true }),
      ...(scope !== ALL_ENVIRONMENTS && { scope }),
    };
    return secret === null ? variable : storedAt(variable, { secret, lines: null });
  });
}

/**
 * Converts variables for a change of the stored settings. If several have the same key and scope, the last one counts.
 */
export function variablesToStore(given: readonly ProjectVariable[]): PipelineSettingsChange['setVariables'] {
  const last = new Map(given.map((variable) => [JSON.stringify([variable.key, variable.scope]), variable]));
  return [...last.values()].map((variable) => ({
    key: variable.key,
    value: variable.value,
    scope: variable.scope ?? ALL_ENVIRONMENTS,
    private: variable.private === true,
    protected: variable.protected === true,
    file: variable.file === true,
    raw: variable.raw === true,
  }));
}
