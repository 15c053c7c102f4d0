import type { Attempt } from '../../../../src/testing/report.ts';
import { PROJECT } from '../../project/project-files.ts';
import { textOf } from '../../results/describe-case.ts';

/** What differs between two executions that end in the same way. */
const INCIDENTAL = new RegExp(
  [
    String.raw`\b\d{4}[-/]\d\d[-/]\d\d(?=[T ]\d\d:)`,
    String.raw`(?<!\d)\d\d:\d\d:\d\d(?:[.,]\d+)?`,
    String.raw`(?<![\w.])\d+(?:\.\d+)? ?(?:[nµum]?s|seconds?)\b`,
    String.raw`(?<=duration_ms:? )[\d.]+`,
    String.raw`\b0x[\da-f]{6,}`,
    String.raw`(?<=\w@)[\da-f]{6,8}\b`,
    String.raw`(?<=localhost:|127\.0\.0\.1:|goroutine |\(node:|/pytest-|/batch-)\d+`,
    String.raw`(?<=' )\(\d+\)(?= panicked)`,
  ].join('|'),
  'g',
);
const PATH = /\/[^\s'"():]*/g;
/** Everything up to the copy of the project, in a job or on this machine. */
const WORKER_FOLDER = new RegExp(String.raw`^.*/${PROJECT}(?=/|$)`);

/** `number` counts from 1. */
export interface NumberedAttempt extends Attempt {
  readonly number: number;
}

/** Groups the attempts that are equal but for times, addresses and the folder of the worker. */
export function foldAttempts(attempts: readonly Attempt[]): readonly (readonly NumberedAttempt[])[] {
  const numbered = attempts.map((attempt, at) => ({ ...attempt, number: at + 1 }));
  return [...Map.groupBy(numbered, essenceOf).values()];
}

function essenceOf(attempt: Attempt): string {
  const details = textOf(attempt).details.replaceAll(PATH, (path) => path.replace(WORKER_FOLDER, ''));
  return `${attempt.status} ${details.replaceAll(INCIDENTAL, '\0')}`;
}
