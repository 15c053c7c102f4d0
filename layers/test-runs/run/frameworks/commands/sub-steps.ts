import { readFileSync } from 'node:fs';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import type { TestStep } from '../common/framework.ts';

const FUNCTIONS = shellCode(readFileSync(new URL('./sub-steps.sh', import.meta.url), 'utf8'));

/**
 * Returns a step that runs all the steps, even after a failure, and ends with the first exit code that is not 0. The
 * folders of each are the subfolders `part-INDEX` of its own.
 */
export function joinSteps(steps: readonly TestStep[]): TestStep {
  const files = steps.flatMap((step, key) =>
    Object.entries(step.files ?? {}).map(([name, text]) => [`${key}-${name}`, text] as const),
  );
  const script = [FUNCTIONS, ...steps.map(scriptOf), 'exit $quorate_first'].join('\n');
  const writesReports = steps.some((step) => step.writesReports);
  return { script, files: Object.fromEntries(files), ...(writesReports && { writesReports }) };
}

function scriptOf(step: TestStep, key: number): string {
  const part = `part-${key}`;
  const moves = Object.keys(step.files ?? {}).map(
    (name) => `mv "$QUORATE_TEST_IN"/${quote(`${key}-${name}`)} "$QUORATE_TEST_IN"/${part}/${quote(name)} || exit`,
  );
  return [
    `quorate_create_part ${key}`,
    ...moves,
    `(quorate_enter_part ${key}; eval ${quote(step.script)})`,
    `quorate_end_part ${key} $?`,
  ].join('\n');
}
