import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import type { ConnectionOptions } from '../../flags/options.ts';

/** Prints the token alone, so that a script can pass it on. */
export async function identityToken(
  context: CommandContext,
  _operands: readonly [],
  { audience, ...options }: ConnectionOptions & { readonly audience: string },
): Promise<number> {
  const created = await connect(context, options).call('POST /v1/identity-tokens', { body: { audience } });
  if (options.json === true) await context.stdout.json(created);
  else await context.stdout.line(created.token);
  return EXIT.done;
}
