import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { parseJsonOrNull } from '../../../../../src/base/parse-json.ts';
import type { Framework, FrameworkRequest } from '../common/framework.ts';
import { findFramework } from '../common/invocation.ts';
import { type EnvironmentEnd, textAfter } from './environment-results.ts';
import { environmentsFramework, flagsOf, needsEnvironments, sharesCoverage, sortArguments } from './environments.ts';
import { NotDivided } from '../common/not-divided.ts';
import { textOfFiles } from './whole-command.ts';

const FLAGS = {
  selecting: flagsOf('(-[septk]|--(sessions?|pythons?|tags))( V)+', '--keywords[ =]V', '--(sessions?|pythons?|tags)=V'),
  kept: flagsOf(
    '-[rRNv]',
    '--(no-)?(reuse-existing-virtualenvs|error-on-missing-interpreters|error-on-external-run)',
    '--(no-venv|no-install|verbose|non-interactive)',
    '(-[df]b|--(default|force)-venv-backend|--reuse-venv)[ =]V',
  ),
  dropped: flagsOf('--(no|force)color'),
};
const IMPORT = /(?:^|;)[ \t]*(?:from +([\w.]+) +)?import +(\([^)]*\)|[^\n;#]*)/gm;
/** Matches code that acts when the noxfile is loaded, which listing its sessions does once more. */
const ACTS_WHEN_LOADED = /^(?:(?!nox\.|sys\.path\.)[\w.]+\(|(?:with|try|@atexit)\b)/m;
const Sessions = z.array(z.object({ session: z.string() }));

/**
 * Returns the framework for a command of nox, or null for any other command.
 * @throws NotDivided if the sessions cannot be divided
 */
export function detectNox(request: FrameworkRequest): Framework | null {
  const found = findFramework(request, /^nox$/);
  if (found === null) return null;
  const args = sortArguments(found.args, FLAGS);
  const noxfile = textWithImports(request.folder);
  if (/\.notify\(|\brequires\s*=/.test(noxfile)) throw new NotDivided('its sessions start each other');
  if (/\bstop_on_first_error\s*=(?!\s*False\s*(?:#|$))/m.test(noxfile))
    throw new NotDivided('it stops after a failed session');
  if (!needsEnvironments(request) && ACTS_WHEN_LOADED.test(noxfile))
    throw new NotDivided('its noxfile acts when it is loaded; --workers N divides it');
  // Each session is a top-level function. If any session shares coverage data, all must run on one worker.
  const isOneUnit = noxfile.split(/^(?=def )/m).some(sharesCoverage);
  const nox = (...own: string[]): string[] => [...found.program, '--nocolor', ...args.kept, ...own, ...args.positional];
  return environmentsFramework(request, {
    name: 'nox',
    term: 'session',
    variable: 'NOX_CURRENT_SESSION',
    list: nox(...args.selecting, '--list', '--json'),
    readList(lines) {
      const json = lines.findLast((line) => line.startsWith('[')) ?? '';
      const sessions = Sessions.safeParse(parseJsonOrNull(json)).data ?? [];
      const names = inRequestedOrder(
        sessions.map(({ session }) => session),
        requestedSessions(request, args.selecting, noxfile),
      );
      return names.map((name) => ({ name, ...(isOneUnit && { unit: 'noxfile.py' }) }));
    },
    run: (names) => nox(...(names ? ['-s', ...names] : args.selecting)),
    isStart: (line, name) => line.endsWith(`nox > Running session ${name}`),
    readEnd,
    isSummary: (line) => line.startsWith('nox > * '),
  });
}

function readEnd(line: string, name: string): EnvironmentEnd | undefined {
  // The line may continue one that the last command has left open. The second form is that of the summary.
  const rest = textAfter(line, `nox > Session ${name} `) ?? textAfter(line, `nox > * ${name}: `) ?? '';
  const message = `Session ${name} ${rest}`;
  if (/^(?:was successful|success)/.test(rest)) return { status: 'passed', message };
  if (rest.startsWith('skipped')) return { status: 'skipped', message };
  return /^(?:failed|aborted)/.test(rest) ? { status: 'failed', message } : undefined;
}

/** Returns the text of the noxfile, and of the modules that it imports directly or indirectly and that use nox. */
function textWithImports(folder: string): string {
  const files = new Set(['noxfile.py']);
  // The loop also visits the files that it adds.
  for (const file of files) {
    for (const [, from = '', names = ''] of textOfFiles(folder, [file]).matchAll(IMPORT)) {
      const [, dots = '', module = ''] = /^(\.*)(.*)$/.exec(from) ?? [];
      const base = dots === '' ? '' : join(file, ...Array.from(dots, () => '..'));
      const imported = [module, ...(names.match(/[\w.]+/g) ?? []).map((name) => `${module}.${name}`)];
      // Python also runs the packages above a module.
      const withPackages = (name: string): string[] =>
        name.split('.').map((_, at, all) => join(base, ...all.slice(0, at + 1)));
      for (const path of imported.flatMap(withPackages))
        for (const one of [`${path}.py`, join(path, '__init__.py')]) if (existsSync(join(folder, one))) files.add(one);
    }
  }
  const texts = Array.from(files, (file) => textOfFiles(folder, [file]));
  return texts.filter((text, at) => at === 0 || /\bnox\b/.test(text)).join('\n');
}

/**
 * Returns the sessions that the command, a variable or the noxfile names, in their order.
 * @throws NotDivided if the noxfile computes them
 */
function requestedSessions(
  { env }: FrameworkRequest,
  selecting: readonly string[],
  noxfile: string,
): readonly string[] {
  const named = /(?:^|\0)(?:-[se]|--sessions?)(?:=|\0)(.*?)(?=\0-|$)/gs;
  const ofCommand = [...selecting.join('\0').matchAll(named)].at(-1)?.[1]?.split('\0');
  const requested = ofCommand ?? env?.['NOXSESSION']?.split(',');
  if (requested !== undefined) return requested;
  const assignments = noxfile.match(/\boptions\.sessions\b/g) ?? [];
  if (assignments.length === 0) return [];
  const [, list] =
    /^(?:nox\.)?options\.sessions\s*=\s*[[(]((?:\s|,|#.*|"[^"]*"|'[^']*')*)[\])]\s*$/m.exec(noxfile) ?? [];
  if (list === undefined || assignments.length > 1)
    throw new NotDivided('its noxfile computes the order of its sessions');
  return Array.from(list.replaceAll(/#.*/g, '').matchAll(/(["'])(.*?)\1/g), ([, , name = '']) => name);
}

/**
 * nox lists its sessions in the order of their definitions, but runs them in the requested one.
 * @throws NotDivided if it is not known which request a session belongs to
 */
function inRequestedOrder(listed: readonly string[], requested: readonly string[]): readonly string[] {
  if (requested.length < 2) return listed;
  // The name of a session continues with its version of Python, and with its parameters.
  const belongsTo = (name: string, request: string): boolean =>
    name.startsWith(request) && /^(?:$|\(|-(?:pypy)?\d)/.test(name.slice(request.length));
  const ordered = new Set(requested.flatMap((request) => listed.filter((name) => belongsTo(name, request))));
  if (ordered.size < listed.length) throw new NotDivided('the order of its sessions is not known');
  return [...ordered];
}
