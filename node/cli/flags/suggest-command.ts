import { areSimilar } from '../../../src/base/are-similar.ts';
import type { Declaration } from './define-command.ts';
import type { UnknownCommand } from './select-command.ts';

/**
 * The words that other programs use for the same operation. They are only suggested and never run, so that a guess
 * cannot change anything.
 */
const SYNONYMS: readonly (readonly string[])[] = [
  ['list', 'ls', 'ps'],
  ['show', 'status', 'view', 'describe', 'inspect', 'info', 'get'],
  ['create', 'add', 'new', 'set', 'put', 'submit', 'connect'],
  ['set', 'edit', 'update', 'apply'],
  ['delete', 'remove', 'rm', 'del', 'destroy', 'revoke', 'disconnect', 'prune'],
  ['cancel', 'stop', 'kill', 'abort'],
  ['retry', 'rerun', 'restart'],
  ['drain', 'pause', 'cordon'],
  ['undrain', 'resume', 'uncordon', 'unpause'],
  ['runner', 'machine', 'machines', 'workers'],
  ['cluster', 'node', 'nodes', 'member', 'members'],
];

/** Returns the commands that the user may have meant, in the form that the help shows. */
export function suggestCommands(declarations: readonly Declaration[], unknown: UnknownCommand): readonly string[] {
  const { word, following, noun } = unknown;
  if (noun !== null) return closest(word, verbsOf(noun)).map((verb) => `${noun.name} ${verb}`);
  const listed = declarations.filter(({ aliasOf }) => aliasOf === undefined);
  const asVerbOf = (name: string): readonly string[] =>
    listed
      .filter((declaration) => name === declaration.name || name === `${declaration.name}s`)
      .flatMap((declaration) => suggestCommands(declarations, { ...unknown, noun: declaration }));
  const names = closest(
    word,
    declarations.map(({ name }) => name),
  );
  const similar = declarations.filter(({ name }) => names.includes(name)).map(({ name, aliasOf }) => aliasOf ?? name);
  const isVerb = SYNONYMS.some((words) => words.includes(word));
  const guesses = [asVerbOf(following ?? ''), isVerb ? asVerbOf('job') : [], similar];
  return [...new Set(guesses.find((guess) => guess.length > 0))];
}

export function describeUnknownCommand({ word, noun }: UnknownCommand, meant: readonly string[]): string {
  const what = `unknown command '${noun === null ? word : `${noun.name} ${word}`}'`;
  if (meant.length > 0) return `${what}; did you mean ${meant.join(' or ')}?`;
  return noun === null ? what : `${what}; use one of: ${verbsOf(noun).join(', ')}`;
}

function verbsOf(noun: Declaration): readonly string[] {
  const verbs = 'subcommands' in noun ? Object.entries(noun.subcommands) : [];
  return verbs.filter(([, { aliasOf }]) => aliasOf === undefined).map(([verb]) => verb);
}

/**
 * Returns the names that resemble the word. The comparisons are tried from the strictest to the loosest, and the first
 * one that matches any name decides.
 */
function closest(word: string, names: readonly string[]): readonly string[] {
  const comparisons: readonly ((name: string) => boolean)[] = [
    (name) => `${name}s` === word || lettersOf(name) === lettersOf(word),
    (name) => SYNONYMS.some((words) => words.includes(word) && words.find((one) => names.includes(one)) === name),
    (name) => word.length > 1 && name.startsWith(word),
    (name) => name[0] === word[0] && areSimilar(name, word),
    (name) => name.slice(1) === word || name.slice(1) === word.slice(1),
  ];
  return comparisons.map((matches) => names.filter(matches)).find((found) => found.length > 0) ?? [];
}

function lettersOf(word: string): string {
  return word.toLowerCase().split('').toSorted().join('');
}
