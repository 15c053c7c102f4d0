import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve } from 'node:path';
import { readTextOrEmpty } from '../../../../../node/platform/fs/files.ts';
import type { FrameworkRequest } from '../common/framework.ts';
import { findProgram } from '../common/invocation.ts';

const FRAMEWORK_PROGRAM =
  /^(py\.?test|tox|nox|jest|vitest|_?mocha|playwright|c8|nyc|rspec|rails|go|cargo|mvn|gradle)(\.[cm]?js)?$/;
/** A larger file is no script that somebody has written. */
const WRAPPER_BYTES_MAX = 1024 * 1024;

/**
 * Returns whether the command starts a script of the project that is only named like a framework, such as
 * `scripts/pytest`. It may have steps of its own around the tests.
 */
export function startsOwnProgram({
  command,
  folder,
  needsList,
}: Pick<FrameworkRequest, 'command' | 'folder' | 'needsList'>): boolean {
  const [word, before = ''] = findProgram(command, FRAMEWORK_PROGRAM)?.program.toReversed() ?? [];
  if (word === undefined) return false;
  const isInterpreted = /^(node|python[\d.]*)$/.test(basename(before));
  const path = resolve(folder, word);
  const isLocal = isAbsolute(word) ? path.startsWith(resolve(folder)) : word.includes('/') || isInterpreted;
  const file = isLocal ? statSync(path, { throwIfNoEntry: false }) : undefined;
  if (file?.isFile() !== true || file.size > WRAPPER_BYTES_MAX || isInstalled(path)) return false;
  const text = readTextOrEmpty(path);
  // No hook sees a framework that JavaScript calls as a library, so a filter or a quarantine would have no effect.
  if (needsList && /\.[cm]?js$/.test(word) && !/child_process|spawn|execa/.test(text)) return false;
  // Bundler and Spring generate such a file for RSpec and Rails.
  return !/^#!.*\bruby\b/.test(text) && (isInterpreted || text.startsWith('#!'));
}

function isInstalled(path: string): boolean {
  const isOfPackage = [path, realpathSync(path)].some((one) => one.includes('/node_modules/'));
  return isOfPackage || ['python', 'python3'].some((python) => existsSync(join(dirname(path), python)));
}
