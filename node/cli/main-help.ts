import { listSections } from './command-list.ts';
import type { LeafDeclaration } from './flags/define-command.ts';
import type { CommandLayer } from './layer.ts';

/** Returns the text of `quorate --help`. */
export function mainHelp(layers: readonly CommandLayer[]): string {
  const sections = listSections(layers);
  const main = Object.entries(sections.main).map(([heading, commands]) =>
    [`${heading}:`, ...commands.map(({ declaration }) => row(declaration.name, summaryOf(declaration)))].join('\n'),
  );
  const more = Object.entries(sections.more).map(([heading, commands]) =>
    row(`${heading}:`, commands.map(({ declaration }) => declaration.name).join(', ')),
  );
  return `Usage: quorate COMMAND [OPTIONS]

Run commands, tests and pipelines on a cluster of your machines.
Try it:  quorate dev   then, in another terminal:   quorate run -- echo hi

${main.join('\n\n')}

More commands:
${more.join('\n')}

Nouns share the verbs list, show, create, set and delete: quorate job list

Options:
  --url <URL>      a node's address (QUORATE_URL; default http://127.0.0.1:8750)
  --token <TOKEN>  access token; prefer QUORATE_TOKEN, which others cannot see
  --json           print the output as JSON
  --version        print the version
  -h, --help       show this help, or that of a command: quorate run --help

Exit codes: 0 success, 1 failure, 2 wrong usage, 3 no node reachable, 4 refused
`;
}

function summaryOf({ summary, description }: LeafDeclaration): string {
  return summary ?? description;
}

function row(name: string, text: string): string {
  return `  ${name.padEnd(10)} ${text}`;
}
