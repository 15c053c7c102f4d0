import { formatCount } from '../../../client/format.ts';
import type { Finding, Repair } from '../../../doctor/report/finding.ts';
import { plain } from '../../terminal/plain-text.ts';

export interface Report {
  readonly problems: number;
  readonly warnings: number;
  readonly skipped: number;
  readonly machine: readonly Finding[];
  readonly cluster: readonly Finding[];
}

const STATUS = { ok: 'ok', skipped: 'skipped', warning: 'WARNING', problem: 'PROBLEM' } as const;
const STATUS_WIDTH = 9;
const CHECK_WIDTH = 13;

export function reportOf({ machine, cluster }: Pick<Report, 'machine' | 'cluster'>): Report {
  const count = (status: Finding['status']) => [...machine, ...cluster].filter((one) => one.status === status).length;
  return { problems: count('problem'), warnings: count('warning'), skipped: count('skipped'), machine, cluster };
}

export function reportText({ problems, warnings, skipped, machine, cluster }: Report): string {
  const section = (title: string, findings: readonly Finding[]) =>
    findings.length === 0 ? [] : [[title, ...joinSkipped(findings).flatMap(linesOf)].join('\n')];
  const counts = `${formatCount(problems, 'problem')}, ${formatCount(warnings, 'warning')}`;
  const summary = `${counts}, ${formatCount(skipped, 'check')} skipped`;
  return [...section('This machine', machine), ...section('The cluster', cluster), summary].join('\n\n');
}

/** Checks that were skipped for one reason share a line. */
function joinSkipped(findings: readonly Finding[]): readonly Finding[] {
  const groups = Map.groupBy(findings, (one) => (one.status === 'skipped' ? one.detail : one));
  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined || others.length === 0) return first ?? [];
    return { ...first, detail: `(also ${others.map(({ check }) => check).join(', ')}) ${first.detail}` };
  });
}

function linesOf(finding: Finding): readonly string[] {
  const head = `  ${STATUS[finding.status].padEnd(STATUS_WIDTH)}${finding.check.padEnd(CHECK_WIDTH)}`;
  const line = `${head}${plain(finding.detail)}`;
  if (!('repair' in finding)) return [line];
  const indent = ' '.repeat(head.length);
  return [line, ...repairLines(finding.repair).map((text) => `${indent}${plain(text)}`)];
}

function repairLines({ how, commands, alternatives = [] }: Repair): readonly string[] {
  const others = alternatives.flatMap((other) => repairLines({ ...other, how: `OR ${other.how}` }));
  return [`${how}:`, ...commands.map((command) => `  $ ${command}`), ...others];
}
