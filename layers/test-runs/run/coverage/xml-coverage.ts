import { basename, dirname, isAbsolute, join } from 'node:path/posix';
import { element, startTag, XML_DECLARATION } from '../results/markup.ts';
import { type XmlAttributes, readXml, type XmlReader } from '../results/read-xml.ts';
import {
  addHits,
  type FileCoverage,
  fileIn,
  type LineCoverage,
  parseCount,
  sortedByKey,
  tally,
  type Tally,
} from './line-coverage.ts';

/** Each branch becomes a record of LCOV, so without this limit a damaged count could fill the memory. */
const BRANCHES_PER_LINE_MAX = 65_536;

interface Totals {
  readonly lines: Tally;
  readonly branches: Tally;
}

/**
 * Reads Cobertura or JaCoCo XML.
 * @throws Error if the file is damaged or has another format
 */
export async function readXmlCoverage(file: string): Promise<LineCoverage> {
  const coverage: LineCoverage = new Map();
  let reader: XmlReader | undefined;
  await readXml(file, {
    open: (name, attributes) => (reader ??= readerFor(name, attributes, coverage)).open(name, attributes),
    text: (piece) => reader?.text?.(piece),
    close: (name) => reader?.close?.(name),
  });
  return coverage;
}

function readerFor(root: string, { generated }: XmlAttributes, coverage: LineCoverage): XmlReader {
  if (root === 'report') return jacocoReader(coverage);
  // Clover's root element has the same name, but only it has the attribute `generated`.
  if (root === 'coverage' && generated === undefined) return coberturaReader(coverage);
  throw new Error('it is neither Cobertura nor JaCoCo XML');
}

function coberturaReader(coverage: LineCoverage): XmlReader {
  const open: string[] = [];
  const sources: string[] = [];
  let file: FileCoverage | undefined;
  return {
    open(name, { filename = '', number, hits, 'condition-coverage': conditions = '' }) {
      open.push(name);
      if (name === 'source') sources.push('');
      if (name === 'class') file = fileIn(coverage, pathIn(sources, filename));
      // Lines inside a method are skipped, because its class lists them too.
      if (name !== 'line' || file === undefined || open.includes('method')) return;
      const [, covered = 0, total = 0] = /\((\d+)\/(\d+)\)/.exec(conditions)?.map(Number) ?? [];
      addHits(file.lines, parseCount(number), parseCount(hits));
      file.addBranchCount(parseCount(number), checkedBranches(covered, total));
    },
    text(piece) {
      if (open.at(-1) === 'source') sources.push(`${sources.pop()}${piece}`);
    },
    close: () => open.pop(),
  };
}

/**
 * Returns the path of a source file. With several source folders the name stays as it is, because the format does not
 * say which of them has the file.
 */
function pathIn([source = '', ...others]: readonly string[], filename: string): string {
  return others.length > 0 || isAbsolute(filename) ? filename : join(source.trim(), filename);
}

/**
 * Returns a reader of JaCoCo XML, which counts covered (`c`) and missed (`m`) instructions (`i`) and branches (`b`),
 * but no hits.
 */
function jacocoReader(coverage: LineCoverage): XmlReader {
  let folder = '';
  let file: FileCoverage | undefined;
  return {
    open(element, { name = '', nr, ci = '0', cb = '0', mb = '0' }) {
      if (element === 'package') folder = name;
      if (element === 'sourcefile') file = fileIn(coverage, join(folder, name));
      if (element !== 'line' || file === undefined) return;
      addHits(file.lines, parseCount(nr), Math.min(parseCount(ci), 1));
      file.addBranchCount(parseCount(nr), checkedBranches(parseCount(cb), parseCount(cb) + parseCount(mb)));
    },
  };
}

function checkedBranches(covered: number, total: number): Tally {
  if (total > BRANCHES_PER_LINE_MAX) throw new Error(`a line has more than ${BRANCHES_PER_LINE_MAX} branches`);
  return { covered, total };
}

/** Yields the coverage as Cobertura XML, in which each folder is a package and each file a class. */
export function* coberturaXml(coverage: LineCoverage): Generator<string, void> {
  const totals = sumCoverage([...coverage.values()]);
  const root = startTag('coverage', {
    ...rateAttributes(totals),
    'lines-covered': totals.lines.covered,
    'lines-valid': totals.lines.total,
    'branches-covered': totals.branches.covered,
    'branches-valid': totals.branches.total,
    version: 'quorate',
    timestamp: Date.now(),
  });
  yield `${XML_DECLARATION}${root.source}\n<sources><source>.</source></sources>\n<packages>\n`;
  for (const [name, files] of Map.groupBy(sortedByKey(coverage), ([path]) => dirname(path))) {
    yield `${startTag('package', { name, ...rateAttributes(sumCoverage(files.map(([, file]) => file))) }).source}<classes>\n`;
    for (const [path, file] of files) yield* classXml(path, file);
    yield '</classes></package>\n';
  }
  yield '</packages>\n</coverage>\n';
}

function* classXml(filename: string, file: FileCoverage): Generator<string, void> {
  const branchesByLine = Map.groupBy(file.branches(), ([key]) => Number.parseInt(key));
  const tag = startTag('class', { name: basename(filename), filename, ...rateAttributes(sumCoverage([file])) });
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

function sumCoverage(files: readonly FileCoverage[]): Totals {
  return { lines: tally(files.map(({ lines }) => lines)), branches: tally(files.map((file) => file.branches())) };
}

function rateAttributes({ lines, branches }: Totals): Readonly<Record<string, string>> {
  const rateOf = ({ covered, total }: Tally): string => (total === 0 ? 1 : covered / total).toFixed(4);
  return { 'line-rate': rateOf(lines), 'branch-rate': rateOf(branches), complexity: '0' };
}
