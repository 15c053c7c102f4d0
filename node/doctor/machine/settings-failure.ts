import { type Finding, problemFinding, repair, skippedFinding, shellWord } from '../report/finding.ts';
import type { RepairContext } from '../report/job-repairs.ts';
import { JOB_CHECKS } from './check-machine.ts';
import { otherUserFinding, otherUserOf } from './data-folder.ts';

const NEED_SETTINGS = ['space', 'sync', 'clock', ...JOB_CHECKS, 'certificate', 'address'] as const;

/** Returns the findings for a machine whose node or worker would refuse its settings with this error. */
export function settingsFailure(
  error: Error,
  dataDir: string | null,
  start: RepairContext['start'],
): readonly Finding[] {
  return [
    causeOf(error, dataDir, start),
    ...NEED_SETTINGS.map((check) => skippedFinding(check, 'it needs valid settings')),
  ];
}

function causeOf({ message }: Error, dataDir: string | null, start: RepairContext['start']): Finding {
  const other = dataDir === null ? null : otherUserOf(dataDir);
  // The settings of the last start are stored in the data folder, so a folder of another user can be the cause.
  if (dataDir !== null && other !== null) return otherUserFinding(dataDir, other, start);
  if (message.includes('are not a certificate and its key')) {
    const how = 'use the key that belongs to the certificate, so that these print the same';
    const remedy = repair(how, 'openssl x509 -noout -pubkey -in CERTIFICATE', 'openssl pkey -pubout -in KEY');
    return problemFinding('certificate', message, remedy);
  }
  if (dataDir !== null && /^reading .*\b(?:ENOTDIR|EACCES|EIO)\b/.test(message)) {
    return problemFinding('data', message, repair('use a folder that this user can read', `${start} … --data FOLDER`));
  }
  const damaged = /^(.*\/node\.json) cannot be read\./.exec(message)?.[1];
  if (damaged !== undefined) {
    const how = 'remove it, and give the addresses of the node at its next start';
    return problemFinding('data', `${damaged} cannot be read`, repair(how, `rm ${shellWord(damaged)}`));
  }
  return problemFinding('settings', message, repair('correct the setting; this lists them', `${start} --help`));
}
