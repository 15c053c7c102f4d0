import { execFileSync } from 'node:child_process';
import type { DoctorReport } from '../../node/cli/commands/doctor/doctor.ts';
import type { CheckName, Finding } from '../../node/doctor/report/finding.ts';

/** The doctor listens on the addresses of a node, so tests give it some that no other program has. */
export const ANY_PORTS = ['--http', '127.0.0.1:0', '--p2p', '127.0.0.1:0', '--grpc', '127.0.0.1:0'] as const;

/** A finding as one line: `STATUS: DETAIL`, ` $ COMMAND` for each step of its repair, and ` OR` before an alternative. */
export function lineOf(finding: Finding): string {
  const repairs = 'repair' in finding ? [finding.repair, ...(finding.repair.alternatives ?? [])] : [];
  const steps = repairs.map(({ commands }) => commands.map((command) => ` $ ${command}`).join(''));
  return `${finding.status}: ${finding.detail}${steps.join(' OR')}`;
}

/** @param output of `quorate doctor --json` @returns the lines of one check */
export function linesOf(output: string, check: CheckName): string {
  const { machine, cluster } = JSON.parse(output) as DoctorReport;
  return [...machine, ...cluster]
    .filter((finding) => finding.check === check)
    .map(lineOf)
    .join('\n');
}

/** Runs the commands that these lines print, without the alternatives. */
export function runRepairs(lines: string): void {
  const commands = lines.split('\n').flatMap((line) =>
    line
      .replace(/ OR \$ .*/, '')
      .split(' $ ')
      .slice(1),
  );
  execFileSync('sh', ['-ec', commands.join('\n')]);
}
