import { Fault } from '../../../src/base/errors.ts';
import type { JobId } from '../../../src/base/ids.ts';
import type { EndedAttempt } from '../../../src/jobs/job.ts';
import type { AttemptKey } from '../../platform/attempts/attempt-layout.ts';
import type { LogOffsets, LogReader } from '../../runner/index.ts';

type RecordedEnd = Pick<EndedAttempt, 'attempt' | 'outcome' | 'logBytes'>;

/**
 * Whether files of these sizes hold the whole log that the end recorded. For a lost attempt, any part counts as whole.
 */
export function isLogWhole({ outcome, logBytes = 0 }: RecordedEnd, { stdout, stderr }: LogOffsets): boolean {
  return outcome === 'lost' || stdout + stderr >= logBytes;
}

/**
 * Returns a reader that refuses log files which are shorter than the size recorded at the end of their attempt, so that
 * the archive is read instead. Log files are not synced, so a power failure can leave recent ones empty or truncated.
 */
export function wholeLogs(
  reader: LogReader,
  jobs: { find(id: JobId): Promise<{ readonly past: readonly RecordedEnd[] } | null> },
): LogReader {
  async function expectWhole(key: AttemptKey): Promise<void> {
    const end = (await jobs.find(key.job))?.past.find(({ attempt }) => attempt === key.attempt);
    const { stdout, stderr } = reader.sizes(key);
    if (end === undefined || isLogWhole(end, { stdout, stderr })) return;
    throw new Fault(
      'logUnavailable',
      `its machine has only ${stdout + stderr} of the ${end.logBytes} bytes of this log`,
    );
  }
  return {
    async *read(key, query, signal) {
      await expectWhole(key);
      yield* reader.read(key, query, signal);
    },
    sizes: (key) => reader.sizes(key),
    async tail(key, lines) {
      await expectWhole(key);
      return await reader.tail(key, lines);
    },
  };
}
