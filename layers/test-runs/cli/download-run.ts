import { mkdir, open } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { TestRunView } from '../api/test-run-view.ts';
import { ApiError } from '../../../src/client/http/client-error.ts';
import type { TestRunsClient } from '../../../src/client/resources/result-clients.ts';
import type { Attachment } from '../../../src/testing/test.ts';
import { writeFileAtomically } from '../../../node/client/write-whole.ts';
import { REPORT_FILES, safeAttachments } from '../run/results/report-files.ts';

/** Matches a `path` field in the JSON report. The output of a test cannot match, because its quotes are escaped. */
const PATH_IN_JSON = /"path":("(?:[^"\\]|\\.)*")/g;

/**
 * Writes the reports of a run into a folder, with the attachments that they link to.
 * @returns the paths of the attachments that the cluster does not have
 */
export async function downloadRun(
  testRuns: Pick<TestRunsClient, 'file'>,
  { id, reports }: Pick<TestRunView, 'id' | 'reports'>,
  folder: string,
): Promise<readonly string[]> {
  async function download(name: string): Promise<void> {
    const path = join(folder, name);
    await mkdir(dirname(path), { recursive: true });
    await writeFileAtomically(path, await testRuns.file(id, name));
  }
  for (const name of reports) await download(name);
  if (!reports.includes(REPORT_FILES.json)) return [];
  const missing: string[] = [];
  for (const path of await readAttachmentPaths(join(folder, REPORT_FILES.json))) {
    await download(path).catch((error: unknown) => {
      if (!(error instanceof ApiError) || error.code !== 'notFound') throw error;
      missing.push(path);
    });
  }
  return missing;
}

/**
 * Returns the paths of the attachments that a JSON report names. The report is used instead of the recorded cases,
 * because it also names the attachments of whole test batches. It is read line by line, because it may be too large to
 * parse at once.
 */
async function readAttachmentPaths(report: string): Promise<ReadonlySet<string>> {
  await using file = await open(report);
  const attachments: Attachment[] = [];
  for await (const line of file.readLines()) {
    for (const [, quoted = ''] of line.matchAll(PATH_IN_JSON))
      attachments.push({ name: '', path: JSON.parse(quoted) as string });
  }
  const paths = safeAttachments({ attachments }).map(({ path }) => path);
  return new Set(paths.filter((path) => path.startsWith(`${REPORT_FILES.attachments}/`)));
}
