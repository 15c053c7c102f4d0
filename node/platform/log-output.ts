import { type DestinationStream, pino } from 'pino';

/** Lines that cannot be written wait in memory up to this size; further ones are lost. */
const WAITING_BYTES_MAX = 1024 * 1024;

/**
 * Returns standard error as the destination for the log of a process. A log that cannot be written, for example because
 * its disk is full, does not end the process.
 */
export function logOutput(): DestinationStream {
  const output = pino.destination({ dest: 2, sync: true, maxLength: WAITING_BYTES_MAX });
  // A failed write cannot be reported anywhere. Writing the next line writes the waiting ones first.
  output.on('error', () => {});
  // A dropped line does not make pino write the waiting ones, so they are flushed here.
  output.on('drop', () => {
    try {
      output.flushSync();
    } catch {
      // The lines keep waiting, and the failure cannot be reported anywhere.
      return;
    }
  });
  return output;
}
