import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { numberRepeated } from '../../../../src/testing/verdicts.ts';
import { hashOf } from '../blobs/blob.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import { plain } from '../../../client/plain-text.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { type JunitFile, readJunit } from '../../../test-runs/results/read-junit.ts';
import { BranchHistory, caseKey } from '../../../test-runs/history/branch-history.ts';
import { chooseHistory, type HistoryOptions } from './choose-history.ts';
import { toSamples } from '../../../test-runs/history/open-history.ts';
import { buildSegment, samplesIn, type Segment } from '../../../test-runs/history/segment.ts';

interface Import {
  /** One for each new file. */
  readonly segments: readonly Segment[];
  readonly duplicates: number;
  readonly problems: readonly string[];
}

/** Folders of reports also contain other XML, so it fails only for a file that was named, or if it can read none. */
export async function importResults(
  context: CommandContext,
  [paths]: readonly [paths: readonly string[]],
  options: HistoryOptions,
): Promise<number> {
  const { stored, suite, branch, description } = await chooseHistory(context, options);
  const { segments, duplicates, problems } = await readFiles(paths, (await stored.read()).runIds);
  const files = segments.length;
  if (files + duplicates === 0)
    throw new UsageError(problems[0] ?? `there are no .xml files in ${paths.join(', ')}`, 'name files of JUnit XML');
  const kept = new BranchHistory(segments).toSegment();
  await stored.append(kept);
  const cases = countResults(kept);
  if (options.json) {
    await context.stdout.json({ suite, branch, files, cases, duplicates, problems });
    return EXIT.done;
  }
  for (const problem of problems) await context.stderr.line(`quorate: skipped: ${plain(problem)}`);
  const added = `${formatCount(cases, 'result')} of ${formatCount(files, 'file')} added to ${plain(description)}`;
  await context.stdout.line(duplicates === 0 ? added : `${added}; ${formatCount(duplicates, 'file')} imported before`);
  return EXIT.done;
}

/** The attempts of a case in one file are one result. */
function countResults(segment: Segment): number {
  const runsOf = (key: string): number => new Set(samplesIn(segment, key).map(({ run }) => run.id)).size;
  return segment.series.keys().reduce((sum, key) => sum + runsOf(key), 0);
}

/** Nothing of a damaged file is used, because its cases would count again when the complete file is imported. */
async function readFiles(paths: readonly string[], known: ReadonlySet<string>): Promise<Import> {
  const segments = new Map<string, Segment>();
  const problems: string[] = [];
  let duplicates = 0;
  for (const file of (await Promise.all(paths.map(filesAt))).flat()) {
    if (!existsSync(file)) {
      problems.push(`${file} is a link to a missing file`);
      continue;
    }
    const id = await hashOf(file);
    if (known.has(id) || segments.has(id)) {
      duplicates += 1;
      continue;
    }
    const junit = await readJunit(file);
    if (junit.problem === null) segments.set(id, await segmentOfFile(file, id, junit));
    else if (paths.includes(file)) throw new UsageError(junit.problem, 'nothing was imported; leave this file out');
    else problems.push(junit.problem);
  }
  return { segments: [...segments.values()], duplicates, problems };
}

async function filesAt(path: string): Promise<readonly string[]> {
  const found = await stat(path);
  if (found.isFile()) return [path];
  if (!found.isDirectory()) throw new UsageError(`${path} is neither a file nor a folder`, 'save it as a file first');
  const entries = await readdir(path, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => !entry.isDirectory() && /\.xml$/i.test(entry.name));
  return files.map(({ parentPath, name }) => join(parentPath, name)).toSorted();
}

async function segmentOfFile(file: string, id: string, { cases, at }: JunitFile): Promise<Segment> {
  // A result from the future would count as the latest one until then.
  const run = { id, at: Math.min(at ?? (await stat(file)).mtime.getTime(), Date.now()), pool: '' };
  return buildSegment(
    numberRepeated(cases).map((one) => [caseKey(one), toSamples(run, [...(one.earlier ?? []), one])]),
  );
}
