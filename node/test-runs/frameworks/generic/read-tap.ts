import { Parser, type Result } from 'tap-parser';
import { stringify } from 'yaml';
import type { CaseResult } from '../../../../src/testing/test.ts';
import { clipOutput } from '../../results/clip-output.ts';
import { linesIn } from '../common/lines-in.ts';
import { isFailed } from '../common/plugin-events.ts';

/** A failure counts even without a plan, which a program that ends early may never print. */
const TAP_LINE = /^(TAP version \d+$|1\.\.\d+($| +#)|not ok($| )|Bail out!)/;

export interface ReportedCases {
  readonly cases: readonly CaseResult[];
  /** Why the report is incomplete. */
  readonly problem: string | null;
}

/** Reads the top level of the Test Anything Protocol. Null: the file has another format. */
export async function readTap(path: string): Promise<ReportedCases | null> {
  const parser = new Parser();
  const cases: CaseResult[] = [];
  let isTap = false;
  parser.on('assert', (result: Result) => cases.push(caseOf(result)));
  for await (const line of linesIn(path)) {
    isTap ||= TAP_LINE.test(line);
    parser.write(`${line}\n`);
  }
  parser.end();
  if (!isTap) return null;
  if (parser.bailedOut) return { cases, problem: `it bailed out: ${parser.bailedOut}` };
  if (parser.planEnd !== cases.length) return { cases, problem: 'the TAP output does not match its plan' };
  return { cases, problem: parser.ok || cases.some(isFailed) ? null : 'the TAP output has errors' };
}

function caseOf({ ok, id, name, skip, todo, time, diag }: Result): CaseResult {
  const common = { suite: '', name: name || String(id), ms: time ?? 0 };
  const reason = skip || todo;
  if (reason) return { ...common, status: 'skipped', ...(reason !== true && { message: reason }) };
  if (ok) return { ...common, status: 'passed' };
  return { ...common, status: 'failed', message: 'not ok', ...(diag ? { output: clipOutput(stringify(diag)) } : {}) };
}
