import { join, relative, resolve } from 'node:path';
import { quote } from '../../../../src/base/text.ts';
import type { Framework } from '../common/framework.ts';
import { NotDivided } from '../common/not-divided.ts';
import { type Word } from './shell-chain.ts';

/** The folder and the variables of a command that another one runs. */
export interface Scope {
  /** The folder of the user's command on this machine. */
  readonly root: string;
  /** Relative to the root. */
  readonly folder: string;
  /** The variables, as far as they are known. */
  readonly env: NodeJS.ProcessEnv;
  /** Lines for a shell in the root, which lead to this folder and these variables. */
  readonly prelude: readonly string[];
  /** The scripts and targets that have led here. */
  readonly callers: readonly string[];
  /** Collects the files that make builds, relative to the root. All scopes of a command share it. */
  readonly generated: Set<string>;
}

/** One of the commands that the user's command runs. */
export type Piece = {
  readonly scope: Scope;
  readonly text: string;
  /** It is in a workspace and precedes the tests of its own package, and so may run before all tests. */
  readonly isHoisted?: true;
} & (
  | { readonly role: 'tests'; readonly framework: Framework }
  /** Both need nothing from the tests. A `check` only reads files, and a `build` also writes them. */
  | { readonly role: 'check' | 'build' }
  /** `reason` says why it is not divided further. */
  | { readonly role: 'other'; readonly reason: string }
);

/** Reads a script for a shell. @throws NotDivided */
export type Divide = (script: string, scope: Scope) => Promise<readonly Piece[]>;

/** Replaces a command by those that it runs. Null: it starts another program. @throws NotDivided */
export type Reader = (words: readonly Word[], scope: Scope, divide: Divide) => Promise<readonly Piece[] | null>;

export function pathOf({ root, folder }: Scope, name = ''): string {
  return join(root, folder, name);
}

/** @param path relative to the folder of the scope */
export function inFolder(scope: Scope, path: string): Scope {
  if (path.startsWith('/')) throw new NotDivided(`it changes to the folder ${path}`);
  const folder = relative(scope.root, resolve(pathOf(scope), path)) || '.';
  return folder === scope.folder
    ? scope
    : { ...scope, folder, prelude: [...scope.prelude, `cd ./${quote(path)} || exit`] };
}

export function withVariables(scope: Scope, variables: Readonly<Record<string, string>>): Scope {
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${quote(value)}`);
  return { ...scope, env: { ...scope.env, ...variables }, prelude: [...scope.prelude, ...lines] };
}

/** @throws NotDivided for a cycle */
export function calledBy(scope: Scope, name: string): Scope {
  const caller = `${name} in ${scope.folder}`;
  if (scope.callers.includes(caller)) throw new NotDivided(`${name} calls itself`);
  return { ...scope, callers: [...scope.callers, caller] };
}

export function scriptIn({ prelude }: Scope, script: string): string {
  return [...prelude, script].join('\n');
}

/** A command that is not understood stays as it is. */
export async function dividedOrKept(
  scope: Scope,
  text: string,
  divide: () => Promise<readonly Piece[]>,
): Promise<readonly Piece[]> {
  try {
    return await divide();
  } catch (error) {
    if (!(error instanceof NotDivided)) throw error;
    return [{ scope, text, role: 'other', reason: error.message }];
  }
}
