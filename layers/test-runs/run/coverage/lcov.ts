import type { FileCoverage, LineCoverage } from './line-coverage.ts';
import { addHits, fileIn, parseCount, sortedByKey, tally } from './line-coverage.ts';

/** The records of one source file. */
interface Section {
  readonly file: FileCoverage;
  /** The lines of functions by name or index. Functions with equal names get their hits in the same order. */
  readonly declared: Map<string, number[]>;
}

/**
 * Parses the lines of an LCOV file.
 * @throws Error if the file is damaged
 */
export async function readLcov(lines: AsyncIterable<string>): Promise<LineCoverage> {
  const coverage: LineCoverage = new Map();
  let section: Section | null = null;
  for await (const line of lines) {
    const [, kind = '', value = ''] = /^(\w+):?(.*)/.exec(line) ?? [];
    if (kind === 'SF') section = { file: fileIn(coverage, value), declared: new Map() };
    else if (kind === 'end_of_record') section = null;
    else if (section !== null) readRecord(section, kind, value.split(','));
  }
  if (section !== null) throw new Error('it is truncated');
  return coverage;
}

/**
 * Adds one record to its source file. Totals are ignored, because they are computed again. `FNL` and `FNA` replace `FN`
 * and `FNDA` since LCOV 2.2.
 */
function readRecord({ file, declared }: Section, kind: string, [first = '', ...rest]: readonly string[]): void {
  switch (kind) {
    case 'DA':
      return addHits(file.lines, parseCount(first), parseCount(rest[0]));
    case 'BRDA': {
      const taken = rest.pop();
      return addHits(file.namedBranches, [parseCount(first), ...rest].join(), taken === '-' ? 0 : parseCount(taken));
    }
    case 'FN': {
      // The name may follow the number of the last line.
      const name = rest.join().replace(/^\d+,/, '');
      declared.getOrInsert(name, []).push(parseCount(first));
      return addHits(file.functions, `${first},${name}`, 0);
    }
    case 'FNDA': {
      const line = declared.get(rest.join())?.shift();
      if (line !== undefined) addHits(file.functions, [line, ...rest].join(), parseCount(first));
      return;
    }
    case 'FNL':
      declared.set(first, [parseCount(rest[0])]);
      return;
    case 'FNA':
      return addHits(file.functions, [declared.get(first)?.[0] ?? 0, ...rest.slice(1)].join(), parseCount(rest[0]));
  }
}

/** Yields the coverage as an LCOV file, piece by piece. */
export function* lcovText(coverage: LineCoverage): Generator<string, void> {
  for (const [path, file] of sortedByKey(coverage)) {
    const functions = sortedByKey(file.functions);
    const branches = file.branches();
    yield `SF:${path}\n`;
    for (const [key] of functions) yield `FN:${key}\n`;
    for (const [key, hits] of functions) yield `FNDA:${hits}${key.slice(key.indexOf(','))}\n`;
    yield totalsOf('FN', file.functions);
    for (const [key, hits] of sortedByKey(branches)) yield `BRDA:${key},${hits}\n`;
    yield totalsOf('BR', branches);
    for (const [line, hits] of sortedByKey(file.lines)) yield `DA:${line},${hits}\n`;
    yield `${totalsOf('L', file.lines)}end_of_record\n`;
  }
}

function totalsOf(prefix: string, counts: ReadonlyMap<unknown, number>): string {
  const { covered, total } = tally([counts]);
  return total === 0 ? '' : `${prefix}F:${total}\n${prefix}H:${covered}\n`;
}
