import { VERSION } from '../../../platform/version.ts';
import type { Action } from '../../flags/define-command.ts';
import type { Result } from '../../terminal/result.ts';
import type { SHOW_VERSION } from './program-commands.ts';

export const version: Action<typeof SHOW_VERSION> = async () => versionResult();

export function versionResult(): Result {
  const value = { version: VERSION, node: process.versions.node, platform: `${process.platform}-${process.arch}` };
  return { value, text: `quorate ${value.version} (Node ${value.node}, ${value.platform})` };
}
