import { JOB_STILL_STARTING } from '../../api/views/exec-messages.ts';
import { ApiError } from '../http/client-error.ts';

/**
 * Repeats the start of a command in a job while the job's helper or services are not ready. The machine waits for a
 * while before it refuses, and the job's timeout ends the repetitions.
 */
export async function onceStarted<Result>(start: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await start();
    } catch (error) {
      if (!(error instanceof ApiError) || !error.message.includes(JOB_STILL_STARTING)) throw error;
    }
  }
}
