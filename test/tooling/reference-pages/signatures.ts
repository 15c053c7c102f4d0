import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { markdownTable } from './markdown-table.ts';

/** The tables of the clients' methods. The formatters give the sources the layout on which these patterns rely. */

const ROOT = join(import.meta.dirname, '../../..');
const COLUMNS = ['method', 'returns'];

const TYPESCRIPT_METHOD =
  /^ {2}(?:async )?\*?(?!constructor)(\w+)(?:<.*?>)?\((.*?|\n[^]*?\n {2})\): (.+|.+<\n[^]*?\n {2}>) \{$/gm;
const PYTHON_METHOD = /(?<!@property\n)^ {4}def ([a-z]\w*)\(\s*self,?([^]*?)\) -> (.+):$/gm;

function readAll(pattern: string): string {
  return globSync(pattern, { cwd: ROOT })
    .map((file) => readFileSync(join(ROOT, file), 'utf8'))
    .join('\n');
}

export function javaScriptTables(): Record<string, string> {
  const sources = readAll('src/client/**/*.ts').replaceAll(/\/\*\*[^]*?\*\//g, '');
  const bodyOf = (name: string): string => find(sources, new RegExp(`^export class ${name} \\{$[^]*?^\\}$`, 'm'));
  const parts = [...bodyOf('QuorateClient').matchAll(/^ {2}readonly (\w+): (\w+);$/gm)];
  const rows = parts.flatMap(([, part, type = '']) =>
    [...bodyOf(type).matchAll(TYPESCRIPT_METHOD)].map(([, name, parameters = '', result = '']) =>
      row(`${part}.${name}`, withoutImplementation(oneLine(parameters)), oneLine(result)),
    ),
  );
  return { methods: markdownTable(COLUMNS, rows) };
}

export function pythonTables(): Record<string, string> {
  const sources = readAll('clients/python/quorate/*.py');
  const prefixes = { Jobs: 'jobs.', Groups: 'groups.', Files: 'files.', Client: '' };
  const rows = Object.entries(prefixes).flatMap(([type, prefix]) => {
    const body = find(sources, new RegExp(`^class ${type}:\\n(?:(?: .*)?\\n)+`, 'm'));
    return [...body.matchAll(PYTHON_METHOD)].map(([, name, parameters = '', result = '']) =>
      row(`${prefix}${name}`, oneLine(parameters), result),
    );
  });
  return { methods: markdownTable(COLUMNS, rows) };
}

/** Options that a method destructures are shown by their names. A parameter with a default is optional. */
function withoutImplementation(parameters: string): string {
  return parameters
    .replaceAll(/\{ [^{}]*\.\.\.(?!others\b)\w+ \}: (\w+)/g, (_, type: string) =>
      type.endsWith('Query') ? `query: ${type}` : `options: ${type}`,
    )
    .replaceAll(/, \.\.\.others,?| = \w+\(\)/g, '')
    .replaceAll(/\}: (?:[\w &]|\{ readonly [^}]*\})+ = \{\}/g, '}?')
    .replaceAll(/(\w+): ((?:[^,=]|, ')+?) = \{\}/g, '$1?: $2')
    .replaceAll('readonly ', '');
}

function oneLine(text: string): string {
  return text
    .replaceAll(/\s+/g, ' ')
    .replace(/^(\w+<) (.*) >$/, '$1$2>')
    .trim()
    .replace(/,$/, '');
}

function row(name: string, parameters: string, result: string): readonly string[] {
  return [`\`${name}(${parameters})\``, `\`${result}\``];
}

function find(text: string, pattern: RegExp): string {
  const [found] = pattern.exec(text) ?? [];
  if (found === undefined) throw new Error(`the sources of the client do not match ${pattern}`);
  return found;
}
