import { existsSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { numberRepeated } from '../../../../src/testing/verdicts.ts';
import { hashFile } from '../../../../node/client/stored-content.ts';
import { UsageError } from '../../../../node/client/usage-error.ts';
import { type JunitFile, readJunit } from '../results/read-junit.ts';
import { BranchHistory, caseKey } from './branch-history.ts';
import { toSamples } from './open-history.ts';
import { buildSegment, samplesIn, type HistorySegment } from './segment.ts';
import type { StoredHistory } from './stored-history.ts';

/** What an import has added to a history. */
export interface Imported {
  readonly files: number;
  readonly cases: number;
  /** The number of files that the history already had. */
  readonly duplicates: number;
  /** The reason for each file that was skipped. */
  readonly problems: readonly string[];
}

/**
 * Adds JUnit XML files, or folders of them, to a history. Folders of reports also contain other XML, which is skipped.
 * Nothing of a damaged file is used, because its cases would count again when the complete file is imported.
 * @throws UsageError if a file in `paths` is damaged, or if no file is readable
 */
export async function importResults(history: StoredHistory, paths: readonly string[]): Promise<Imported> {
  const known = (await history.read()).runIds;
  const segments = new Map<string, HistorySegment>();
  const problems: string[] = [];
  let duplicates = 0;
  for (const file of (await Promise.all(paths.map(filesAt))).flat()) {
    if (!existsSync(file)) {
      problems.push(`${file} is a link to a missing file`);
      continue;
    }
    const id = await hashFile(file);
    if (known.has(id) || segments.has(id)) {
      duplicates += 1;
      continue;
    }
    const junit = await readJunit(file);
    if (junit.problem === null) segments.set(id, await segmentOfFile(file, id, junit));
    else if (paths.includes(file)) throw new UsageError(junit.problem, 'nothing was imported; omit this file');
    else problems.push(junit.problem);
  }
  if (segments.size + duplicates === 0)
    throw new UsageError(problems[0] ?? `there are no .xml files in ${paths.join(', ')}`, 'specify JUnit XML files');
  const kept = new BranchHistory([...segments.values()]).toSegment();
  await history.append(kept);
  return { files: segments.size, cases: countResults(kept), duplicates, problems };
}

/** Counts the results in a segment. The attempts of a case in one file are one result. */
function countResults(segment: HistorySegment): number {
  const runsOf = (key: string): number => new Set(samplesIn(segment, key).map(({ run }) => run.id)).size;
  return segment.series.keys().reduce((sum, key) => sum + runsOf(key), 0);
}

async function filesAt(path: string): Promise<readonly string[]> {
  const found = await stat(path);
  if (found.isFile()) return [path];
  if (!found.isDirectory()) throw new UsageError(`${path} is neither a file nor a folder`, 'save it as a file first');
  const entries = await readdir(path, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => !entry.isDirectory() && /\.xml$/i.test(entry.name));
  return files.map(({ parentPath, name }) => join(parentPath, name)).toSorted();
}

async function segmentOfFile(file: string, id: string, { cases, at }: JunitFile): Promise<HistorySegment> {
  // The time is capped, because a result from the future would count as the latest one until then.
  const run = { id, at: Math.min(at ?? (await stat(file)).mtime.getTime(), Date.now()), pool: '' };
  return buildSegment(
    numberRepeated(cases).map((one) => [caseKey(one), toSamples(run, [...(one.earlier ?? []), one])]),
  );
}
