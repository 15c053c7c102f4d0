import { stripVTControlCharacters } from 'node:util';
import type { CaseResult } from '../../../../../src/testing/test.ts';

/** The lines with which tox 4, tox 3 and nox name an environment that they cannot create. */
const SKIPS = [
  /^ {2}(\S+): SKIP \(.*seconds\)/,
  /^SKIPPED: {2}(\S+): (?:InterpreterNotFound|platform mismatch)/,
  /^nox > Session (.+) skipped: Python interpreter .* not found/,
];
const REASON = "the worker lacks the environment's interpreter, or is of another platform";

/**
 * Returns a skipped case for each environment that tox or nox could not create. Both tools pass without such an
 * environment, so the user would otherwise not see it.
 */
export async function readSkippedEnvironments(
  output: AsyncIterable<string>,
  suite: string,
): Promise<readonly CaseResult[]> {
  const names = new Set<string>();
  for await (const line of output) {
    const text = stripVTControlCharacters(line);
    const name = SKIPS.map((pattern) => pattern.exec(text)?.[1]).find(Boolean);
    if (name !== undefined) names.add(name);
  }
  return Array.from(names, (name) => ({ suite, name, status: 'skipped', ms: 0, message: REASON, selector: [] }));
}
