import { readFileSync } from 'node:fs';
import type { Test } from '../../../../../src/testing/test.ts';
import type { FrameworkRequest } from '../common/framework.ts';
import { findFramework, type ProgramInvocation } from '../common/invocation.ts';

/** The file that each plugin for Ruby requires. */
export const STEP_MODULE = {
  'quorate_step.rb': readFileSync(new URL('../plugins/ruby/quorate_step.rb', import.meta.url), 'utf8'),
};

/** Finds a program in a command that may start it through `bundle exec` or `ruby`. */
export function findRubyProgram(
  { command, name }: Pick<FrameworkRequest, 'command' | 'name'>,
  program: RegExp,
): ProgramInvocation | null {
  const isBundleExec = (at: number): boolean => /(^|\/)bundle$/.test(command[at] ?? '') && command[at + 1] === 'exec';
  const isLauncher = (word: string, at: number): boolean => word === 'ruby' || isBundleExec(at) || isBundleExec(at - 1);
  return findFramework({ command: command.filter((word, at) => !isLauncher(word, at)), name }, program);
}

/** Returns the input that names the files of a batch. */
export function batchFile(tests: readonly Test[]): { readonly batch: string } {
  return { batch: tests.map(({ id }) => id).join('\n') };
}
