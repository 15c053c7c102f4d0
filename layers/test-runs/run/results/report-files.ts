import type { Attachment } from '../../../../src/testing/test.ts';
import { writeFileAtomically } from '../../../../node/client/write-whole.ts';

const CHUNK_LENGTH = 256 * 1024;

/** Everything that a run writes into the folder of its reports. */
export const REPORT_FILES = {
  page: 'report.html',
  junit: 'junit.xml',
  json: 'results.json',
  allure: 'allure-results',
  attachments: 'attachments',
  lcov: 'lcov.info',
  cobertura: 'cobertura.xml',
  goProfile: 'coverage.out',
  ofFramework: 'framework-reports',
  ofDevices: 'device-files',
} as const;

/** Writes the file completely or not at all. Together the pieces may be longer than any string can be. */
export async function writePieces(path: string, pieces: Iterable<string>): Promise<void> {
  await writeFileAtomically(path, joinIntoChunks(pieces));
}

async function* joinIntoChunks(pieces: Iterable<string>): AsyncGenerator<Uint8Array, void> {
  let chunk = '';
  for (const piece of pieces) {
    chunk += piece;
    if (chunk.length < CHUNK_LENGTH) continue;
    yield Buffer.from(chunk);
    chunk = '';
  }
  yield Buffer.from(chunk);
}

/** Returns the attachments whose paths stay in the folder of the reports. This is checked because tests choose them. */
export function safeAttachments(
  owner: { readonly attachments?: readonly Attachment[] } | undefined,
): readonly Attachment[] {
  return (owner?.attachments ?? []).filter(({ path }) => path.split('/').every((name) => name !== '' && name !== '..'));
}
