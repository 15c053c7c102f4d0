import { basename, dirname } from 'node:path/posix';
import { element, startTag, XML_DECLARATION } from '../results/markup.ts';
import { type FileCoverage, type LineCoverage, sortedByKey, type Tally, tally } from './line-coverage.ts';

interface Totals {
  readonly lines: Tally;
  readonly branches: Tally;
}

/** Each folder is a package, and each file a class. */
export function* coberturaXml(coverage: LineCoverage): Generator<string, void> {
  const totals = totalsOf([...coverage.values()]);
  const root = startTag('coverage', {
    ...ratesOf(totals),
    'lines-covered': totals.lines.covered,
    'lines-valid': totals.lines.total,
    'branches-covered': totals.branches.covered,
    'branches-valid': totals.branches.total,
    version: 'quorate',
    timestamp: Date.now(),
  });
  yield `${XML_DECLARATION}${root.source}\n<sources><source>.</source></sources>\n<packages>\n`;
  for (const [name, files] of Map.groupBy(sortedByKey(coverage), ([path]) => dirname(path))) {
    yield `${startTag('package', { name, ...ratesOf(totalsOf(files.map(([, file]) => file))) }).source}<classes>\n`;
    for (const [path, file] of files) yield* classXml(path, file);
    yield '</classes></package>\n';
  }
  yield '</packages>\n</coverage>\n';
}

function* classXml(filename: string, file: FileCoverage): Generator<string, void> {
  const branchesByLine = Map.groupBy(file.branches(), ([key]) => Number.parseInt(key));
  const tag = startTag('class', { name: basename(filename), filename, ...ratesOf(totalsOf([file])) });
  yield `${tag.source}<methods/><lines>\n`;
  for (const [number, hits] of sortedByKey(file.lines)) {
    const { covered, total } = tally([new Map(branchesByLine.get(number))]);
    const conditions = total > 0 && {
      branch: 'true',
      'condition-coverage': `${Math.floor((100 * covered) / total)}% (${covered}/${total})`,
    };
    yield `${element('line', { number, hits, ...conditions }).source}\n`;
  }
  yield '</lines></class>\n';
}

function totalsOf(files: readonly FileCoverage[]): Totals {
  return { lines: tally(files.map(({ lines }) => lines)), branches: tally(files.map((file) => file.branches())) };
}

function ratesOf({ lines, branches }: Totals): Readonly<Record<string, string>> {
  const rateOf = ({ covered, total }: Tally): string => (total === 0 ? 1 : covered / total).toFixed(4);
  return { 'line-rate': rateOf(lines), 'branch-rate': rateOf(branches), complexity: '0' };
}
