import type { IdentityProviderView } from '../../../../src/api/views/identity-provider-view.ts';
import { formatCount } from '../../../../src/api/wording/format.ts';
import { isObject } from '../../../../src/base/checks.ts';
import { inputName } from '../../../client/read-input.ts';
import { UsageError } from '../../../client/usage-error.ts';
import { connect } from '../../flags/connect.ts';
import type { Action } from '../../flags/define-command.ts';
import { readDocuments } from '../../flags/read-spec.ts';
import type { CommandContext } from '../../terminal/command-context.ts';
import { pageResult } from '../../terminal/table.ts';
import type { IDENTITY_PROVIDER, IDENTITY_TOKEN } from './access-commands.ts';

export const identityProvider: Action<typeof IDENTITY_PROVIDER> = {
  async set(context, { name, file }, options) {
    // The cast is safe, because the node validates the settings.
    const body = (await readSettings(context, file)) as never;
    const client = connect(context, options);
    const provider = await client.call('PUT /v1/identity-providers/:name', { params: { name }, body });
    const warning =
      'quorate: warning: anyone who reaches a node can read clientSecret, so it must grant nothing itself';
    return {
      value: provider,
      text: `${name} set with ${formatCount(provider.rules.length, 'rule')}`,
      note: provider.login?.clientSecret === undefined ? undefined : warning,
    };
  },
  async list(context, _, options) {
    const page = await connect(context, options).call('GET /v1/identity-providers', {});
    return pageResult(page, { heading: ['NAME', 'ISSUER', 'AUDIENCE', 'RULES'], rowOf: providerRow });
  },
  async delete(context, { name }, options) {
    await connect(context, options).call('DELETE /v1/identity-providers/:name', { params: { name } });
    return { value: { name, removed: true }, text: `${name} removed; the tokens issued through it are revoked` };
  },
};

export const identityToken: Action<typeof IDENTITY_TOKEN> = async (context, _, { audience, ...options }) => {
  const created = await connect(context, options).call('POST /v1/identity-tokens', { body: { audience } });
  return { value: created, text: created.token };
};

/** @throws UsageError */
async function readSettings(context: CommandContext, file: string): Promise<object> {
  const loadSchema = async () =>
    (await import('../../../../src/api/views/identity-provider-view.ts')).identityProviderSettings;
  const [settings, ...others] = await readDocuments(context, file, 'bodyBytes', loadSchema);
  if (isObject(settings) && others.length === 0) return settings;
  throw new UsageError(`${inputName(file)} must contain the settings of one identity provider`);
}

function providerRow({ name, issuer, audience, rules }: IdentityProviderView): readonly string[] {
  const described = rules.map(({ claims, scopes, grants }) => {
    const who = Object.entries(claims).map(([claim, pattern]) => `${claim}=${pattern}`);
    const what = [...scopes, ...grants.map(({ projects }) => `in ${projects.join(', ')}`)];
    return `${who.join(' ')}: ${what.join(' ')}`;
  });
  return [name, issuer, audience, described.join('; ')];
}
