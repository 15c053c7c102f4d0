import type { CaseReport } from '../../../src/testing/report.ts';
import type { RunSecrets } from '../project/run-secrets.ts';
import type { RunReport } from '../results/run-report.ts';

type Secrets = Pick<RunSecrets, 'mask' | 'areIn'>;

/** Masks what does not come from the output of batches, which is masked as it arrives. */
export function maskReport(report: RunReport, secrets: Secrets): RunReport {
  const mask = (text: string): string => secrets.mask(text);
  return {
    ...report,
    command: report.command.map(mask),
    cases: report.cases.map((one) => maskNames(one, secrets)),
    ...(report.notices && { notices: report.notices.map(mask) }),
  };
}

/** The id of a test may contain its parameters. */
export function maskNames(one: CaseReport, secrets: Secrets): CaseReport {
  const { test, suite, name, file, selector } = one;
  if (!secrets.areIn([test, suite, name, file, ...(selector ?? [])].join(' '))) return one;
  const mask = (text: string): string => secrets.mask(text);
  return {
    ...one,
    test: test && mask(test),
    suite: mask(suite),
    name: mask(name),
    ...(file && { file: mask(file) }),
    ...(selector && { selector: selector.map(mask) }),
  };
}
