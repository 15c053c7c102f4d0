import { basename } from 'node:path';
import { NotDivided } from '../common/not-divided.ts';
import { textOf, type Word } from './shell-chain.ts';

/** `berry` is Yarn from version 2. */
export type Manager = 'npm' | 'pnpm' | 'yarn' | 'berry';

/** A command line of a package manager that runs a script. */
export interface PackageCall {
  readonly script: string;
  /** For the script. */
  readonly args: readonly Word[];
  /** Where the manager starts, relative to the folder of the call. */
  readonly folder: string;
  /** The filters that select packages of the workspace; none for all. Null: only the package of the folder. */
  readonly filters: readonly string[] | null;
  readonly ifMissing: 'fail' | 'skip';
  /** False: the name may also be a program of a dependency. */
  readonly isScript: boolean;
}

type Meaning = 'ignored' | 'ignoredValue' | 'all' | 'filter' | 'folder' | 'ifPresent';
const meaning = (is: Meaning, ...flags: string[]) => flags.map((flag) => [flag, is] as const);

const FLAGS: Readonly<Record<Manager, ReadonlyMap<string, Meaning>>> = {
  npm: new Map([
    ...meaning('ignored', '-s', '--silent', '-q', '--quiet'),
    ...meaning('all', '--workspaces', '-ws', '--ws'),
    ...meaning('filter', '--workspace', '-w'),
    ...meaning('folder', '--prefix'),
    ...meaning('ifPresent', '--if-present'),
  ]),
  pnpm: new Map([
    ...meaning('ignored', '-s', '--silent', '--stream', '--no-bail', '--aggregate-output'),
    ...meaning('ignoredValue', '--workspace-concurrency', '--reporter'),
    ...meaning('all', '-r', '--recursive', '--parallel'),
    ...meaning('filter', '--filter', '-F'),
    ...meaning('folder', '-C', '--dir'),
    ...meaning('ifPresent', '--if-present'),
  ]),
  yarn: new Map([...meaning('ignored', '-s', '--silent'), ...meaning('folder', '--cwd')]),
  berry: new Map([
    ...meaning('ignored', '--parallel', '--topological', '--topological-dev', '--verbose', '--interlaced'),
    ...meaning('ignoredValue', '-j', '--jobs'),
    ...meaning('all', '--all'),
  ]),
};

/** Commands of pnpm or Yarn that hide a script with the same name. */
const BUILT_IN =
  /^(add|audit|bin|cache|check|ci|config|create|dedupe|deploy|dlx|doctor|env|exec|fetch|i|import|info|init|install|licenses|link|list|node|outdated|pack|patch|prune|publish|rebuild|remove|root|setup|store|up|update|upgrade|version|why)$/;

export function managerOf([first]: readonly Word[]): 'npm' | 'pnpm' | 'yarn' | undefined {
  return (['npm', 'pnpm', 'yarn'] as const).find((name) => name === basename(first?.value ?? ''));
}

/** Null: it runs no script. @throws NotDivided */
export function readPackageCall(manager: Manager, command: readonly Word[]): PackageCall | null {
  const words = command.slice(1);
  const call = { folder: '.', filters: null as readonly string[] | null, ifMissing: 'fail' as 'fail' | 'skip' };
  const unknown: string[] = [];
  const take = (): string => {
    const word = words.shift();
    if (word?.expands === 'variable') unknown.push(word.text);
    return word?.value ?? '';
  };
  const takeFlags = (): void => {
    while (/^-(?!-$)/.test(words[0]?.value ?? '')) {
      const [flag = '', value] = take().split(/=(.*)/s);
      const short =
        manager === 'berry' && /^-[Aptvi]+$/.test(flag) ? (flag.includes('A') ? 'all' : 'ignored') : undefined;
      const is = FLAGS[manager].get(flag) ?? short;
      if (is === 'filter') call.filters = [...(call.filters ?? []), value ?? take()];
      else if (is === 'folder') call.folder = value ?? take();
      else if (is === 'ignoredValue') void (value ?? take());
      else if (is === undefined || value !== undefined) unknown.push(flag);
      else if (is === 'all') call.filters ??= [];
      else if (is === 'ifPresent') call.ifMissing = 'skip';
    }
  };
  const takeName = (): string => (takeFlags(), take());
  let name = takeName();
  if (manager === 'yarn' || manager === 'berry') {
    if (name === 'workspace') [call.filters, name] = [[take()], takeName()];
    else if (name === 'workspaces' && manager === 'yarn') [call.filters, name] = [[], take()];
    else if (name === 'workspaces') {
      if (take() !== 'foreach') return null;
      [name, call.ifMissing] = [takeName(), 'skip'];
      if (call.filters === null) unknown.push('foreach without --all');
    }
  }
  const isRun = /^run(-script)?$/.test(name);
  const isTest = name === 'test' || (/^(t|tst)$/.test(name) && manager.endsWith('npm'));
  if (!isRun && !isTest && (manager === 'npm' || BUILT_IN.test(name))) {
    if (call.filters === null) return null;
    unknown.push(name);
  }
  const script = isRun ? takeName() : isTest ? 'test' : name;
  const args: Word[] = [];
  // npm reads all flags before `--`.
  if (manager === 'npm')
    for (takeFlags(); words.length > 0 && words[0]?.value !== '--'; takeFlags()) args.push(...words.splice(0, 1));
  if (words[0]?.value === '--' && manager !== 'npm' && manager !== 'yarn')
    throw new NotDivided('this package manager passes `--` on to the script; remove it to divide the tests');
  // The versions of pnpm differ in who gets these after the name of a script.
  if (manager === 'pnpm')
    unknown.push(
      ...words.map(({ value }) => value).filter((flag) => /^(-r|--recursive|-F|--filter(=.*)?)$/.test(flag)),
    );
  args.push(...words.slice(words[0]?.value === '--' ? 1 : 0));
  if (unknown.length === 0) return { ...call, script, args, isScript: isRun || isTest || call.filters !== null };
  if (!isRun && !isTest && call.filters === null) return null;
  throw new NotDivided(`${unknown.join(', ')} in \`${textOf(command)}\` is not understood`);
}
