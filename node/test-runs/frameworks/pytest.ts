import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { quote } from '../../../src/base/quote.ts';
import type { Test } from '../../../src/testing/test.ts';
import { UsageError } from '../../client/usage-error.ts';
import type { Framework, FrameworkRequest, Step } from './common/framework.ts';
import { findProgram } from './common/invocation.ts';
import { readList, readResults, requestFile } from './common/plugin-events.ts';

const PYTEST_PLUGIN = readFileSync(new URL('./plugins/quorate_plugin.py', import.meta.url), 'utf8');

const HASH_SEEDS = 2 ** 32;
/** Rewriting the assertions would take two thirds of the time of a listing, during which all other workers wait. */
const PLAIN_ASSERTS = 'export PYTEST_ADDOPTS="$PYTEST_ADDOPTS --assert=plain"';

/** The plugin is loaded through the environment, which also reaches a pytest that `make` or a script starts. */
export async function detectPytest({ command, name, split }: FrameworkRequest): Promise<Framework | null> {
  const found = findProgram(command, /^(-m)?py\.?test(-3)?$/);
  if (found === null && name !== 'pytest') return null;
  if (found !== null && findProgram(found.program, /^coverage$/) !== null)
    throw new UsageError('the results of `coverage run` cannot be merged', 'use `pytest --cov` of pytest-cov');
  const script = [
    'export PYTHONPATH="${PYTHONPATH:+$PYTHONPATH:}$QUORATE_TEST_IN"',
    'export PYTEST_PLUGINS="${PYTEST_PLUGINS:+$PYTEST_PLUGINS,}quorate_plugin"',
    // Parameters that come from a set must have the same order in all batches.
    `export PYTHONHASHSEED="\${PYTHONHASHSEED:-${randomInt(HASH_SEEDS)}}"`,
    command.map((word) => quote(word) + (word.startsWith('PYTHONPATH=') ? ':"$QUORATE_TEST_IN"' : '')).join(' '),
  ].join('\n');
  const step = (tests: readonly Test[] | null): Step => ({
    script: tests === null ? `${PLAIN_ASSERTS}\n${script}` : script,
    files: { 'quorate_plugin.py': PYTEST_PLUGIN, ...requestFile(tests, split) },
  });
  const installed = (found?.program ?? []).flatMap((word) => /^(?:\.\/)?(\.?\w[\w.-]*)\/bin\//.exec(word)?.[1] ?? []);
  return { name: 'pytest', startupMs: 500, installed, list: step(null), readList, run: step, readResults };
}
