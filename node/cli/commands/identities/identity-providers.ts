import type { IdentityProviderView } from '../../../../src/api/views/identity-provider-view.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { connect } from '../../flags/connect.ts';
import { EXIT } from '../../../client/exit-codes.ts';
import { formatCount } from '../../../client/format.ts';
import type { ConnectionOptions } from '../../flags/options.ts';
import { printPage } from '../../terminal/print-page.ts';
import { readJson } from '../../flags/read-spec.ts';

/** The node checks the settings, and names the field that is wrong. */
export async function identityProviderSet(
  context: CommandContext,
  [name, file]: readonly [name: string, file: string],
  options: ConnectionOptions,
): Promise<number> {
  const body = (await readJson(context, file, 'bodyBytes')) as never;
  const client = connect(context, options);
  const provider = await client.call('PUT /v1/identity-providers/:name', { params: { name }, body });
  if (options.json === true) await context.stdout.json(provider);
  else await context.stdout.line(`${name} set with ${formatCount(provider.rules.length, 'rule')}`);
  return EXIT.done;
}

export async function identityProviderList(
  context: CommandContext,
  _operands: readonly [],
  options: ConnectionOptions,
): Promise<number> {
  const page = await connect(context, options).call('GET /v1/identity-providers', {});
  const heading = ['NAME', 'ISSUER', 'AUDIENCE', 'RULES'];
  return printPage(context, options, page, { heading, rowOf });
}

function rowOf({ name, issuer, audience, rules }: IdentityProviderView): readonly string[] {
  const described = rules.map(({ claims, scopes, grants }) => {
    const who = Object.entries(claims).map(([claim, pattern]) => `${claim}=${pattern}`);
    const what = [...scopes, ...grants.map(({ projects }) => `in ${projects.join(', ')}`)];
    return `${who.join(' ')}: ${what.join(' ')}`;
  });
  return [name, issuer, audience, described.join('; ')];
}

export async function identityProviderRemove(
  context: CommandContext,
  [name]: readonly [name: string],
  options: ConnectionOptions,
): Promise<number> {
  await connect(context, options).call('DELETE /v1/identity-providers/:name', { params: { name } });
  if (options.json === true) await context.stdout.json({ name, removed: true });
  else await context.stdout.line(`${name} removed; the tokens that it led to are revoked`);
  return EXIT.done;
}
