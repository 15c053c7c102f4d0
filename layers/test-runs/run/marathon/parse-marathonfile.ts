import { type Document, isMap, isNode, isScalar, visit } from 'yaml';
import type { z } from 'zod';
import { errorMessage } from '../../../../src/base/errors.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { yamlDocument } from '../../../../node/client/yaml-document.ts';
import { readLines } from '../settings/read-lines.ts';
import { flag } from './fields.ts';

type Path = readonly PropertyKey[];

interface Problem {
  readonly offset: number;
  readonly message: string;
}

/** Matches `${NAME}` or `${NAME:-default}`. A second `$` before it makes it literal text. */
const VARIABLE = /(\$?)\$\{(\w+)(?::-([^}\n]*))?\}/g;
const NULL = /^(~|null|)$/i;

/** Options that cannot affect the verdict, by the reason why they have no effect here. */
const IGNORED_OPTIONS = {
  'failed tests get a screenshot': 'fallbackToScreenshots',
  'the cluster keeps the history': 'analyticsConfiguration analyticsTracking bugsnagReporting',
  'flags choose the output': 'ciConfiguration outputConfiguration debug',
  'the cluster provides the devices':
    'vendor.adbServers vendor.androidSdk vendor.serialStrategy vendor.threadingConfiguration vendor.vendor',
  '--queue-timeout and the timeouts of tests apply':
    'deviceInitializationTimeoutMillis vendor.adbInitTimeoutMillis vendor.waitForDevicesTimeoutMillis vendor.timeoutConfiguration',
};

/**
 * Options that mainly add files to the reports. Version 0.4.0 accepted any value, so an invalid one is only a warning.
 */
const LENIENT_OPTIONS = [
  'isCodeCoverageEnabled',
  'screenRecordingPolicy',
  'vendorConfiguration.screenRecordConfiguration',
  'vendorConfiguration.allureConfiguration',
  'vendorConfiguration.fileSyncConfiguration.pull',
].map((path) => path.split('.'));

/** Options that can affect the verdict, each with what to do instead. */
const UNSUPPORTED_OPTIONS: ReadonlyMap<unknown, string> = new Map([
  ['testClassRegexes', 'use a filter of the type simple-class-name, or --filter'],
]);

const UNSUPPORTED_FILTERS: ReadonlyMap<unknown, string> = new Map([
  ['annotationData', 'use the type annotation, or name the tests in a file for the type fully-qualified-test-name'],
  ['allure', 'write the tests of the plan to a file for the type fully-qualified-test-name'],
]);

interface ParsedFile<Value> {
  readonly read: Value;
  /** The plain content of the file, with its variables replaced. */
  readonly written: unknown;
  readonly notices: readonly string[];
}

/**
 * Reads a Marathonfile, replaces its variables, and checks it against the schema.
 * @throws UsageError with all problems, each with its line
 */
export async function parseMarathonfile<Value>(
  file: string,
  env: NodeJS.ProcessEnv,
  schema: z.ZodType<Value>,
): Promise<ParsedFile<Value>> {
  const { source, unset } = substitute((await readLines(file)).join('\n'), env);
  const { document, lineCounter } = yamlDocument(source, file);
  const errorOf = (problems: readonly Problem[]): UsageError => {
    const lines = problems
      .toSorted((a, b) => a.offset - b.offset)
      .map(({ offset, message }) => `  line ${lineCounter.linePos(offset).line}: ${message}`);
    return new UsageError([`${file} cannot be used:`, ...lines].join('\n'));
  };
  // Only the first syntax error is reported, because the others are mostly its consequences.
  const [error] = document.errors;
  if (error !== undefined) throw errorOf([{ offset: error.pos[0], message: `invalid YAML: ${error.message}` }]);
  const value = toPlainValue(document, file);
  const notices = [...removeIgnored(value)];
  let result = await schema.safeParseAsync(value);
  const invalid = findInvalidEntries(value, result.error?.issues ?? [], unset, document);
  for (const { path, message } of invalid) {
    const { line } = lineCounter.linePos(findOffset(document, path));
    notices.push(`ignoring ${entryName(path)} in line ${line} of the Marathonfile: ${message}`);
  }
  for (const { path } of invalid.toReversed()) removeAt(value, path);
  if (invalid.length > 0) result = await schema.safeParseAsync(value);
  const problems = [
    ...findUnset(document, new Set(unset.values().filter((reference) => JSON.stringify(value).includes(reference)))),
    ...(result.error?.issues ?? []).flatMap((issue) => toProblems(issue, document)),
  ];
  if (!result.success || problems.length > 0) throw errorOf(problems);
  return { read: result.data, written: value, notices };
}

/** Removes the `IGNORED_OPTIONS` from the file, and returns warnings about those that were not switched off. */
function removeIgnored(file: unknown): readonly string[] {
  const remove = (section: unknown, [key = '', ...rest]: readonly string[]): readonly string[] => {
    if (typeof section !== 'object' || section === null || !(key in section)) return [];
    const value: unknown = Reflect.get(section, key);
    if (rest.length > 0) return remove(value, rest);
    Reflect.deleteProperty(section, key);
    return flag.safeParse(value).data === false ? [] : [key];
  };
  return Object.entries(IGNORED_OPTIONS).flatMap(([reason, paths]) => {
    const keys = paths
      .split(' ')
      .flatMap((path) => remove(file, path.replace(/^vendor/, 'vendorConfiguration').split('.')));
    return keys.length === 0 ? [] : `ignoring ${keys.join(', ')} in the Marathonfile: ${reason}`;
  });
}

/** Returns those of the `LENIENT_OPTIONS` that cannot be used. Each item of a list counts by itself. */
function findInvalidEntries(
  file: unknown,
  issues: readonly z.core.$ZodIssue[],
  unset: ReadonlySet<string>,
  document: Document,
): readonly { readonly path: Path; readonly message: string }[] {
  const entries = LENIENT_OPTIONS.flatMap((path): readonly Path[] => {
    const value = valueAt(file, path);
    if (value === undefined) return [];
    return path.at(-1) === 'pull' && Array.isArray(value) ? value.map((_, index) => [...path, index]) : [path];
  });
  return entries.flatMap((path) => {
    const variable = unset.values().find((reference) => JSON.stringify(valueAt(file, path)).includes(reference));
    if (variable !== undefined) return { path, message: `the variable ${variable} is not set` };
    const issue = issues.find((one) => path.every((key, depth) => one.path[depth] === key));
    const [problem] = issue === undefined ? [] : toProblems(issue, document);
    return problem === undefined ? [] : { path, message: problem.message };
  });
}

function entryName(path: Path): string {
  const key = path.at(-1);
  return typeof key === 'number' ? `entry ${key + 1} of ${String(path.at(-2))}` : String(key);
}

function valueAt(value: unknown, [key, ...rest]: Path): unknown {
  if (key === undefined) return value;
  return typeof value === 'object' && value !== null ? valueAt(Reflect.get(value, key), rest) : undefined;
}

function removeAt(file: unknown, path: Path): void {
  const parent = valueAt(file, path.slice(0, -1));
  const key = path.at(-1) ?? '';
  if (Array.isArray(parent)) parent.splice(Number(key), 1);
  else if (typeof parent === 'object' && parent !== null) Reflect.deleteProperty(parent, key);
}

/** Replaces the variables in the text. Marathon does this before it parses, so a variable can hold a whole list. */
function substitute(text: string, env: NodeJS.ProcessEnv): { source: string; unset: ReadonlySet<string> } {
  const unset = new Set<string>();
  const source = text.replaceAll(VARIABLE, (reference, escape: string, name: string, fallback: string | undefined) => {
    const value = escape === '' ? (env[name] ?? fallback) : reference.slice(1);
    if (value === undefined) unset.add(reference);
    return value ?? reference;
  });
  return { source, unset };
}

/** Returns a problem for each use of these unset variables. Variables in comments and ignored options need no value. */
function findUnset(document: Document, unset: ReadonlySet<string>): readonly Problem[] {
  const problems: Problem[] = [];
  visit(document, {
    Scalar(_key, { source = '', range }) {
      for (const reference of unset) {
        if (source.includes(reference))
          problems.push({ offset: range?.[0] ?? 0, message: `the variable ${reference} is not set` });
      }
    },
  });
  return problems;
}

/** Returns the document as plain data, in which a key without a value is absent. */
function toPlainValue(document: Document, file: string): unknown {
  const isNull = (node: unknown): boolean => isScalar(node) && node.type === 'PLAIN' && NULL.test(node.source ?? '');
  visit(document, { Pair: (_key, { value }) => (isNull(value) ? visit.REMOVE : undefined) });
  try {
    // The copy fails for an anchor that contains its own alias.
    return JSON.parse(JSON.stringify(document.toJS())) || {};
  } catch (error) {
    throw new UsageError(`${file} is invalid YAML: ${errorMessage(error)}`);
  }
}

function toProblems(issue: z.core.$ZodIssue, document: Document): readonly Problem[] {
  const problemAt = (path: Path, message: string): Problem => ({
    offset: findOffset(document, path),
    message: `${path.filter((key) => typeof key === 'string').join('.') || 'the file'} ${message}`,
  });
  if (issue.code !== 'unrecognized_keys')
    return [problemAt(issue.path, describeIssue(issue, document.getIn(issue.path)))];
  return issue.keys.map((key) => {
    const instead = UNSUPPORTED_OPTIONS.get(key);
    return problemAt(
      [...issue.path, key],
      instead === undefined ? 'is unknown: check its spelling and indentation' : `is not supported: ${instead}`,
    );
  });
}

function describeIssue(issue: z.core.$ZodIssue, value: unknown): string {
  const instead = UNSUPPORTED_FILTERS.get(value);
  if (instead !== undefined && issue.code === 'invalid_union') return `${String(value)} is not supported: ${instead}`;
  const rule = describeRule(issue);
  return typeof value === 'string' && rule.startsWith('must ') ? `${rule}, not ${JSON.stringify(value)}` : rule;
}

function describeRule(issue: z.core.$ZodIssue): string {
  if (issue.message.startsWith('must ')) return issue.message;
  if (issue.code === 'invalid_type') return `must be a ${issue.expected === 'array' ? 'list' : 'map'}`;
  if (issue.code === 'invalid_value') return `must be one of ${issue.values.join(', ')}`;
  return 'options' in issue ? `must be one of ${issue.options?.join(', ')}` : issue.message;
}

/** Returns the offset at which a key or item is written, or that of its parent if it is missing. */
function findOffset(document: Document, path: Path): number {
  if (path.length === 0) return 0;
  const parent = document.getIn(path.slice(0, -1), true);
  const node = isMap(parent)
    ? parent.items.find(({ key }) => isScalar(key) && key.value === path.at(-1))?.key
    : document.getIn(path, true);
  return (isNode(node) ? node.range?.[0] : undefined) ?? findOffset(document, path.slice(0, -1));
}
