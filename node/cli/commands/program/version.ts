import { VERSION } from '../../../platform/version.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { EXIT } from '../../../client/exit-codes.ts';

export async function version(
  context: CommandContext,
  _operands: readonly [],
  options: { readonly json?: true },
): Promise<number> {
  const versions = { version: VERSION, node: process.versions.node, platform: `${process.platform}-${process.arch}` };
  if (options.json === true) await context.stdout.json(versions);
  else await context.stdout.line(`quorate ${versions.version} (Node ${versions.node}, ${versions.platform})`);
  return EXIT.done;
}
