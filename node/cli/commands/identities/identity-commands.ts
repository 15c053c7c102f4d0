import { clientCommand, type Declare, setAction } from '../../flags/declare.ts';
import { connectionOptions } from '../../flags/options.ts';

export function declareIdentities(declare: Declare): void {
  const login = clientCommand(declare, 'login', 'log in with an identity provider of the cluster')
    .option('--provider <NAME>', 'the provider, if there are several')
    .option('--identity-token-file <FILE>', 'in pipelines: a file with an identity token; - for what comes in here')
    .option('--audience <NAME>', 'for which GitHub is to sign it (quorate)');
  login.addHelpText('after', LOGIN_HELP);
  setAction(declare, login, async () => (await import('./login.ts')).login);
  const logout = clientCommand(declare, 'logout', 'revoke the token that login got, and forget it');
  setAction(declare, logout, async () => (await import('./login.ts')).logout);
  const provider = declare.program
    .command('identity-provider')
    .description('let identities of other systems use the cluster, such as people and pipelines');
  const set = connectionOptions(
    provider.command('set').description('accept the tokens of a provider, or replace its settings'),
  )
    .argument('<NAME>', 'a name for it, as gitlab')
    .argument('<FILE>', 'its settings and rules in JSON; - for what comes in here');
  set.addHelpText('after', SET_HELP);
  setAction(declare, set, async () => (await import('./identity-providers.ts')).identityProviderSet);
  const list = connectionOptions(provider.command('list').description('list the providers with their rules'));
  setAction(declare, list, async () => (await import('./identity-providers.ts')).identityProviderList);
  const remove = connectionOptions(
    provider.command('remove').description('accept its tokens no longer, and revoke what they led to'),
  ).argument('<NAME>');
  setAction(declare, remove, async () => (await import('./identity-providers.ts')).identityProviderRemove);
  const token = clientCommand(
    declare,
    'identity-token',
    'in a job: print a token that proves to others which job it is',
  );
  token.requiredOption('--audience <NAME>', 'the system that it is for, as vault');
  setAction(declare, token, async () => (await import('./identity-token.ts')).identityToken);
}

const SET_HELP = `
  {
    "issuer": "https://gitlab.example",
    "audience": "quorate",
    "rules": [
      { "claims": { "project_path": "team-a/*" }, "grants": [{ "projects": ["team-a"], "role": "submitter" }] }
    ]
  }`;

const LOGIN_HELP = `
The commands that follow use the token until it expires, unless QUORATE_TOKEN is set. Pipelines need no FILE if
QUORATE_IDENTITY_TOKEN is set, or on GitHub with the permission "id-token: write". QUORATE_LOGIN_FILE names the file
that keeps the token, for pipelines that share a home folder.`;
