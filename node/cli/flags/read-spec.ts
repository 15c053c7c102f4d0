import { isObject } from '../../../src/base/checks.ts';
import { Rejection } from '../../../src/base/errors.ts';
import type { LimitName } from '../../../src/base/limits.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import type { CommandContext } from '../terminal/command-context.ts';
import { nameOf, readText } from '../../client/read-input.ts';
import { UsageError } from '../../client/usage-error.ts';

/** One job spec as JSON, which the node checks; `-` reads standard input. @throws UsageError */
export async function readSpec(context: CommandContext, file: string): Promise<object> {
  const value = await readJson(context, file, 'specBytes');
  if (isObject(value)) return value;
  throw new UsageError(`${nameOf(file)} must contain one job spec`, `to submit several: quorate batch ${file}`);
}

/** Parses a JSON file; `-` reads standard input. @throws UsageError when it is not JSON */
export async function readJson(context: CommandContext, file: string, limit: LimitName): Promise<unknown> {
  const text = await readText(file, context.stdin, limit);
  try {
    return parseJson(text);
  } catch (error) {
    if (!(error instanceof Rejection)) throw error;
    throw new UsageError(`${nameOf(file)} is not JSON: ${error.message}`);
  }
}
