import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { split } from 'shlex';
import { z } from 'zod';
import { UsageError } from '../../../client/usage-error.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { findProgram, type Invocation, shellWords } from '../common/invocation.ts';

const PACKAGE_MANAGER = /^(npm|pnpm|yarn)$/;
const QUOTED = /'[^']*'|"[^"$`]*"/g;
const SHELL_SYNTAX = /[;&|<>()$`*?#\n'"]/;
const Manifest = z.object({ scripts: z.record(z.string(), z.string()) });

/** As in the scripts of a package, the programs of the workspaces above it are found too. */
const SET_PATH = `folder=$PWD programs=
while [ -n "$folder" ]; do programs=$programs$folder/node_modules/.bin: folder=\${folder%/*}; done
export PATH="$programs$PATH"`;

export interface NodeInvocation {
  /** A script that starts the framework. Its arguments may be appended. */
  readonly start: string;
  readonly args: readonly string[];
  readonly needs: Pick<Framework, 'installed' | 'build'>;
}

interface Expanded {
  readonly command: readonly string[];
  /** Scripts such as `pretest`. */
  readonly before: readonly string[];
  /** The script that the command runs, if only a shell can interpret it. */
  readonly opaque?: string;
}

/** Finds a tool of JavaScript in a command, or in the script of package.json that it runs. @throws UsageError */
export async function findNodeTool(request: FrameworkRequest, tool: string): Promise<NodeInvocation | null> {
  const { folder, name } = request;
  const { command, before, opaque } = expand({ command: request.command, before: [] }, await readScripts(folder));
  if (name === null && opaque?.split(/\s+/).includes(tool)) {
    throw new UsageError(
      `the script \`${opaque}\` does more than call ${tool}`,
      `call ${tool} directly, or add --framework ${tool} to run the whole script for each batch`,
    );
  }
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
    needs: { installed: ['node_modules'], ...(before.length > 0 && { build: { script: before.join(' && ') } }) },
  };
}

/** npm keeps all flags before `--` for itself. */
function withSeparator({ program, args }: Invocation): Invocation {
  const isNeeded = program.includes('npm') && !program.includes('--');
  return { program: isNeeded ? [...program, '--'] : program, args: args.filter((word) => word !== '--') };
}

async function readScripts(folder: string): Promise<ReadonlyMap<string, string>> {
  try {
    const { scripts } = Manifest.parse(JSON.parse(await readFile(join(folder, 'package.json'), 'utf8')));
    return new Map(Object.entries(scripts));
  } catch {
    return new Map();
  }
}

/** Replaces `npm test` by its script, whose flags can then be changed. */
function expand(call: Expanded, scripts: ReadonlyMap<string, string>): Expanded {
  const manager = findProgram(call.command, PACKAGE_MANAGER);
  if (manager === null) return call;
  const { program, args } = manager;
  const [name = '', ...rest] = /^run(-script)?$/.test(args[0] ?? '') ? args.slice(1) : args;
  const script = scripts.get(name);
  const hasOwnFlags = program.includes('npm') && (rest.find((word) => word.startsWith('-')) ?? '--') !== '--';
  if (script === undefined || hasOwnFlags) return call;
  if (SHELL_SYNTAX.test(script.replace(QUOTED, ''))) return { ...call, opaque: script };
  const command = [...program.slice(0, -1), ...(/^\w+=/.test(script) ? ['env'] : []), ...split(script), ...rest];
  const before = scripts.has(`pre${name}`) ? [shellWords([...program, 'run', `pre${name}`])] : [];
  const others = new Map(scripts.entries().filter(([other]) => other !== name));
  return expand({ command, before: [...call.before, ...before] }, others);
}
