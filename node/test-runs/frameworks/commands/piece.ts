import { quote } from '../../../../src/base/text.ts';
import type { Framework } from '../common/framework.ts';
import { NotDivided } from '../common/not-divided.ts';
import { type Word } from './shell-chain.ts';

/** The variables of a command that another one runs. */
export interface Scope {
  /** The folder of the user's command on this machine. */
  readonly folder: string;
  /** The variables, as far as they are known. */
  readonly env: NodeJS.ProcessEnv;
  /** Lines for a shell that set these variables. */
  readonly prelude: readonly string[];
  /** The scripts and targets that have led here. */
  readonly callers: readonly string[];
}

/** One of the commands that the user's command runs. */
export type Piece = { readonly scope: Scope; readonly text: string } & (
  | { readonly role: 'tests'; readonly framework: Framework; readonly hasPatterns: boolean }
  /** Both need nothing from the tests. A `check` only reads files, and a `build` also writes them. */
  | { readonly role: 'check' | 'build' }
);

/** Reads a script for a shell. @throws NotDivided */
export type Divide = (script: string, scope: Scope) => Promise<readonly Piece[]>;

/** Replaces a command by those that it runs. Null: it starts another program. @throws NotDivided */
export type Reader = (words: readonly Word[], scope: Scope, divide: Divide) => Promise<readonly Piece[] | null>;

/** Scripts and targets with these names are not read: they are left to the tool that runs them. */
export function roleOfName(name: string): 'check' | 'build' | null {
  if (/^(test[:_-])?((es)?lint|vet|type-?check|types)([:_-]|$)/.test(name) && !name.includes('fix')) return 'check';
  return /^(build|compile|clean|generate|format|fmt)([:_-]|$)/.test(name) ? 'build' : null;
}

export function withVariables(scope: Scope, variables: Readonly<Record<string, string>>): Scope {
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${quote(value)}`);
  return { ...scope, env: { ...scope.env, ...variables }, prelude: [...scope.prelude, ...lines] };
}

/** @throws NotDivided for a cycle */
export function calledBy(scope: Scope, name: string): Scope {
  if (scope.callers.includes(name)) throw new NotDivided(`${name} calls itself`);
  return { ...scope, callers: [...scope.callers, name] };
}

export function scriptIn({ prelude }: Scope, script: string): string {
  return [...prelude, script].join('\n');
}
