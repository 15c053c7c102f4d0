import type { LazyCommand, LeafDeclaration } from './define-command.ts';

/**
 * Returns the commands with a hidden copy added for each alias.
 * @param aliases maps the words of each alias to the words of its command
 */
export function withAliases(
  commands: readonly LazyCommand[],
  aliases: Readonly<Record<string, string>>,
): readonly LazyCommand[] {
  const byName = new Map(commands.map((command) => [command.declaration.name, command]));
  for (const [alias, aliasOf] of Object.entries(aliases)) {
    const [name = '', verb] = alias.split(' ');
    const [targetName = '', targetVerb] = aliasOf.split(' ');
    const target = byName.get(targetName);
    if (target === undefined) throw new Error(`there is no command ${aliasOf}`);
    const { declaration, load } = target;
    if (targetVerb === undefined) {
      byName.set(name, { declaration: { ...declaration, name, aliasOf }, load });
      continue;
    }
    const verbs = 'subcommands' in declaration ? declaration.subcommands : {};
    const original = verbs[targetVerb];
    if (original === undefined) throw new Error(`there is no command ${aliasOf}`);
    const leaf: LeafDeclaration = { ...original, isDefault: false, aliasOf };
    byName.set(name, {
      declaration: verb === undefined ? { ...leaf, name } : { ...declaration, subcommands: { ...verbs, [verb]: leaf } },
      load: (typed) => load(typed === verb ? targetVerb : typed),
    });
  }
  return [...byName.values()];
}
