import { defineCommand } from '../../flags/define-command.ts';
import { JSON_FLAG } from '../../flags/options.ts';

export const COMPLETION = defineCommand({
  name: 'completion',
  description: 'print a shell completion script',
  operands: { '<SHELL>': { help: 'shell to generate the script for', choices: ['bash', 'zsh', 'fish'] } },
  connectionFlags: false,
  flags: { '--ids <KIND>': 'print the IDs and names that the script offers, e.g. for job' },
  epilog: `
  bash   echo 'source <(quorate completion bash)' >> ~/.bashrc
  zsh    quorate completion zsh > "\${fpath[1]}/_quorate"
  fish   quorate completion fish > ~/.config/fish/completions/quorate.fish`,
});

export const SHOW_VERSION = defineCommand({
  name: 'version',
  description: 'print the version',
  connectionFlags: false,
  flags: JSON_FLAG,
});
