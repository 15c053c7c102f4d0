import { defineCommand } from '../../flags/define-command.ts';

const operands = { '<NAME>': 'name of the environment variable' };
const flags = { '--project <NAME>': 'project whose jobs may use the secret (default: that of your token)' };

export const SECRET = defineCommand({
  name: 'secret',
  description: 'manage secrets that jobs receive as environment variables',
  subcommands: {
    set: {
      description: 'set a secret; prompts for the value, or reads it from standard input',
      operands,
      flags,
      epilog: `
  quorate secret set NPM_TOKEN < token.txt
  quorate run --secret NPM_TOKEN -- npm publish`,
    },
    list: {
      description: 'list the names of secrets; only jobs can read the values',
      flags: { '--project <NAME>': 'filter by project' },
    },
    remove: { description: 'remove a secret; jobs that need it and have not started will fail', operands, flags },
  },
});
