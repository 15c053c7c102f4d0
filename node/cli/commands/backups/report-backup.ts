import { BACKUP_ERROR_LENGTH, type BackupAttempt } from '../../../../src/backups/backups.ts';
import { errorMessage } from '../../../../src/base/errors.ts';
import { shorten } from '../../../../src/base/text.ts';
import type { QuorateClient } from '../../../../src/client/client.ts';
import { ApiError } from '../../../../src/client/http/client-error.ts';
import { plain } from '../../terminal/plain-text.ts';
import type { ActionContext } from '../../terminal/result.ts';

const REPORT_MS = 10_000;
/** The timeout for reporting a failure. It is short, because the cause may be that the cluster is unreachable. */
const FAILURE_REPORT_MS = 2000;

interface Outcome {
  readonly id?: string;
  readonly error?: string | undefined;
}

/** Makes a backup, and reports to the cluster how it ended. */
export async function withBackupReport<Made>(
  { context, client }: { readonly context: Pick<ActionContext, 'print'>; readonly client: Pick<QuorateClient, 'call'> },
  { scope, target }: BackupAttempt,
  make: () => Promise<Made>,
  outcomeOf: (made: Made) => Outcome = () => ({}),
): Promise<Made> {
  const report = async ({ error, ...outcome }: Outcome, ms: number): Promise<void> => {
    const text = error?.slice(0, BACKUP_ERROR_LENGTH).replaceAll('\0', '').toWellFormed();
    const body = { scope, target: shorten(target), ...outcome, ...(text !== undefined && { error: text }) };
    await client.call('POST /v1/cluster/backup-results', { body, repeat: 'always', signal: AbortSignal.timeout(ms) });
  };
  const made = await make().catch(async (error: unknown) => {
    // A failure of the report must not hide the error of the backup.
    await report({ error: errorMessage(error) }, FAILURE_REPORT_MS).catch(() => {});
    throw error;
  });
  await report(outcomeOf(made), REPORT_MS).catch(async (error: unknown) => {
    // Clusters below level 3 do not record the results of backups, so their refusal needs no warning.
    if (error instanceof ApiError && (error.status === 404 || error.code === 'needsUpgrade')) return;
    const why = plain(errorMessage(error));
    await context.print({
      note: `quorate: warning: the backup is complete, but the cluster has not recorded it: ${why}`,
    });
  });
  return made;
}
