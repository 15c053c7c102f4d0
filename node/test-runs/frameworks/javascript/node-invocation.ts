import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { findProgram, type Invocation, shellWords } from '../common/invocation.ts';

/** As in the scripts of a package, the programs of the workspaces above it are found too. */
export const SET_PATH = `folder=$PWD programs=
while [ -n "$folder" ]; do programs=$programs$folder/node_modules/.bin: folder=\${folder%/*}; done
export PATH="$programs$PATH"`;

export interface NodeInvocation {
  /** A script that starts the framework. Its arguments may be appended. */
  readonly start: string;
  readonly args: readonly string[];
  readonly needs: Pick<Framework, 'installed'>;
}

/** Finds a tool of JavaScript in a command. @throws UsageError */
export async function findNodeTool(request: FrameworkRequest, tool: string): Promise<NodeInvocation | null> {
  const { command, folder, name } = request;
  const found = findProgram(command, new RegExp(`^${tool}(\\.[cm]?js|@.+)?$`));
  if (found === null && name !== tool) return null;
  const { program, args } = withSeparator(found ?? { program: command, args: [] });
  if (args.some((word) => /^--shard(=|$)/.test(word)))
    throw new UsageError('--shard cannot be used, because quorate splits the tests itself', 'remove it');
  // npx needs longer to start than many tests need to run.
  const isInstalled = program.join(' ') === `npx ${tool}` && existsSync(join(folder, 'node_modules/.bin', tool));
  const launcher = existsSync(join(folder, '.pnp.cjs')) && program[0] !== 'yarn' ? ['yarn', 'exec'] : [];
  return {
    start: `${SET_PATH}\n${shellWords(isInstalled ? [tool] : [...launcher, ...program])}`,
    args,
    needs: { installed: ['node_modules'] },
  };
}

/** npm keeps all flags before `--` for itself. */
function withSeparator({ program, args }: Invocation): Invocation {
  const isNeeded = program.includes('npm') && !program.includes('--');
  return { program: isNeeded ? [...program, '--'] : program, args: args.filter((word) => word !== '--') };
}
