import { readFileSync } from 'node:fs';
import { UsageError } from '../../client/usage-error.ts';
import type { Framework, FrameworkRequest } from './common/framework.ts';
import { findProgram } from './common/invocation.ts';
import { pythonFramework } from './common/python-plugin.ts';

const MODULES = {
  'quorate_unittest.py': readFileSync(new URL('./plugins/python/quorate_unittest.py', import.meta.url), 'utf8'),
};

/** unittest has no plugins, so our module takes its place in the command and starts it. */
export async function detectUnittest({ command, name, split }: FrameworkRequest): Promise<Framework | null> {
  const found = findProgram(command, /^(-m)?unittest$/);
  const isModule = found !== null && /(^| )-[a-zA-Z]*m ?unittest$/.test(found.program.slice(-2).join(' '));
  // With these flags, Python would not find our module.
  const isIsolated = found?.program.some((word) => /^-[a-zA-Z]*[IE][a-zA-Z]*$/.test(word));
  if (!isModule || isIsolated) {
    if (name !== 'unittest') return null;
    const next = 'remove --framework to run the command whole';
    throw new UsageError('the command must contain `-m unittest`, without -I or -E for Python', next);
  }
  const { program, args } = found;
  const own = program.with(-1, program.at(-1)?.replace('unittest', 'quorate_unittest') ?? '');
  const plugin = { program, command: [...own, ...args], setup: [], modules: MODULES };
  const { concludeWith: _, notices, ...python } = pythonFramework(plugin, split);
  const stops = args.some((word) => /^(-[vqcb]*f[vqcb]*|--failfast)$/.test(word));
  return {
    ...python,
    name: 'unittest',
    startupMs: 200,
    notices: stops ? [...notices, 'all tests run, also after the first failure'] : notices,
  };
}
