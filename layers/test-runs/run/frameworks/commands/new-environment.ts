import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { quote } from '../../../../../src/base/text.ts';
import type { Framework } from '../common/framework.ts';

/**
 * The marker file that sitecustomize.py writes if the step has created a virtual environment for the framework.
 * If the framework runs outside of that environment, the file names the framework's interpreter.
 */
const MARK = 'new-environment';
const NOTICE =
  'the command creates a new virtual environment on each worker, which may lack packages that yours has; to use yours, activate it and start the framework directly';
const OUTSIDE = 'that environment lacks the framework, so the tests run with';

/** A script that prints the notices at the end of a command that runs whole, whose output the user sees. */
export const PRINT_NEW_ENVIRONMENT = `quorate_mark=$QUORATE_TEST_OUT/${MARK}
[ ! -f "$quorate_mark" ] || echo ${quote(`quorate: ${NOTICE}`)}
[ ! -s "$quorate_mark" ] || echo "quorate: ${OUTSIDE} $(cat "$quorate_mark")"`;

/** Adds a notice if the listing has shown that workers do not run the tests in the user's environment. */
export function noticingNewEnvironment(framework: Framework): Framework {
  let added: readonly string[] = [];
  return {
    ...framework,
    readList(result) {
      added = noticesOf(join(result.folder, MARK));
      return framework.readList(result);
    },
    configured() {
      const configured = framework.configured?.() ?? {};
      return added.length > 0 ? { ...configured, notices: [...(configured.notices ?? []), ...added] } : configured;
    },
  };
}

function noticesOf(mark: string): readonly string[] {
  if (!existsSync(mark)) return [];
  const interpreter = readFileSync(mark, 'utf8');
  return interpreter === '' ? [NOTICE] : [NOTICE, `${OUTSIDE} ${interpreter}`];
}
