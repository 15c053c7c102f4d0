import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { findSharedTypeNames, findStyleProblems } from './style-rules.ts';

const ROOT = join(import.meta.dirname, '../..');
/** Generated code, the interfaces of released versions, and the repositories that pipelines run in. */
const NOT_OURS = /\/gen\/|\/surface\/|^test\/pipelines\/.*\//;

/** The names that may be declared twice. `raft/` imports nothing, so it has its own types for the same things. */
const SHARED_WITH_RAFT = ['AssertionError', 'NodeId', 'Refusal'];
/** Released clients export these names, which therefore cannot change. */
const RELEASED = ['DownloadOptions', 'JobSpec', 'TestHistoryPage'];

function readFiles(folders: string): Map<string, string> {
  const paths = globSync(`{${folders}}/**/*.{ts,tsx}`, { cwd: ROOT }).filter((path) => !NOT_OURS.test(path));
  return new Map(paths.map((path) => [path, readFileSync(join(ROOT, path), 'utf8')]));
}

function messagesFor(text: string, path = 'src/sample.ts'): string[] {
  return findStyleProblems(path, text).map(({ message }) => message);
}

describe('the project', () => {
  const sources = readFiles('raft,src,node,layers,console,scripts');

  it('follows the style rules', () => {
    const problems = [...sources, ...readFiles('test,examples')].flatMap(([path, text]) =>
      findStyleProblems(path, text).map(({ line, message }) => `${path}:${line} ${message}`),
    );
    expect(problems).toEqual([]);
  });

  it('gives each exported type a name of its own', () => {
    const written = new Map([...sources].filter(([path]) => !path.includes('/generated-')));
    const shared = findSharedTypeNames(written).keys();
    expect(new Set(shared)).toEqual(new Set([...SHARED_WITH_RAFT, ...RELEASED]));
  });
});

describe('the style rules', () => {
  it.each([
    ['const [job, now] = [find(), 1];', /a declaration or an assignment of its own/],
    ['[busy, count] = [true, 0];', /a declaration or an assignment of its own/],
    ['expect([code, stderr]).toEqual([0, ""]);', /an assertion of its own/],
    ['await close().catch(() => {});', /why the error can be ignored/],
    ['const text = await read().catch(() => null);', /why the error can be ignored/],
    ['function f() { try { g(); } catch { return false; } }', /why the error can be ignored/],
    ['// The reason for something else.\nf();\nawait close().catch(() => {});', /why the error can be ignored/],
    ['/** Of the project. */\nlet name;', /its subject/],
    ['/**\n * It may be empty.\n */\nlet name;', /its subject/],
  ])('refuse %j', (text, message) => {
    expect(messagesFor(text)).toEqual([expect.stringMatching(message)]);
  });

  it.each([
    '[left, right] = [right, left];',
    'const [first, second] = [...names, ""];',
    'expect([...names]).toEqual(["a", "b"]);',
    '// The peer may have closed the socket.\nawait close().catch(() => {});',
    'try { g(); } catch {\n// The next call tries again.\n}',
    'await close().catch((error) => report(error));',
    '// The lease ends first.\n// It is shorter than the timeout.\nf();',
    '// Items are sorted.\nf();',
  ])('accept %j', (text) => {
    expect(messagesFor(text)).toEqual([]);
  });

  it('let tests ignore errors', () => {
    expect(messagesFor('await close().catch(() => {});', 'test/sample.test.ts')).toEqual([]);
  });

  it('name the line of a problem', () => {
    expect(findStyleProblems('src/sample.ts', 'f();\n\n// It is.\n')).toMatchObject([{ line: 3 }]);
  });
});
