import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Framework } from '../common/framework.ts';
import { shellWords } from '../common/invocation.ts';

/**
 * The marker file that sitecustomize.py writes if the step has created a virtual environment for the framework.
 * If the framework runs outside of that environment, the file names the framework's interpreter.
 */
const MARK = 'new-environment';
const NOTICE =
  'the command creates a new virtual environment on each worker, which may lack packages that yours has; to use yours, activate it and start the framework directly';
const OUTSIDE = 'that environment lacks the framework, so the tests run with';

/** The arguments with which a command that runs whole, whose output the user sees, prints the notices at its end. */
export const NEW_ENVIRONMENT_WORDS = shellWords([MARK, NOTICE, OUTSIDE]);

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
