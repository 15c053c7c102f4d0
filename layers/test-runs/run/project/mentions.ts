import { runTool } from '../../../../node/platform/run-tool.ts';

/** How long a search may delay a run. */
const SEARCH_MS = 2000;
/** These files are not run, and lock files name thousands of packages. */
const NOT_SEARCHED = ['*.md', '*.lock', '*-lock.json', '*-lock.yaml'].map((pattern) => `:(exclude)${pattern}`);

/** Returns those of the words that the text files of a project contain, or all if git cannot search them in time. */
export async function mentionedIn(
  root: string,
  words: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<ReadonlySet<string>> {
  if (words.length === 0) return new Set();
  const patterns = words.flatMap((word) => ['-e', word]);
  const flags = ['--no-index', '--exclude-standard', '--no-color', '--no-line-number', '--no-column', '-IFhow'];
  const search = ['git', 'grep', ...flags, ...patterns, '--', ...NOT_SEARCHED];
  const { end, stdout } = await runTool(search, { cwd: root, env, timeoutMs: SEARCH_MS });
  const hasSearched = end.kind === 'exited' && end.exitCode <= 1;
  return new Set(hasSearched ? stdout.toString().split('\n').filter(Boolean) : words);
}
