import { addHits, sortedByKey, type Tally } from './line-coverage.ts';

/** The merged files of `go test -coverprofile`. */
export class GoProfile {
  #mode: string | undefined;
  /** The hit count of each block, by `FILE:FROM,TO STATEMENTS`. */
  readonly #blocks = new Map<string, number>();

  /**
   * Adds the profile of one batch.
   * @throws Error if the profile is damaged; then nothing of it is added
   */
  async add(lines: AsyncIterable<string>, root: string): Promise<void> {
    const blocks = new Map<string, number>();
    let mode: string | undefined;
    for await (const line of lines) {
      const [, path, block, hits] = /^(.+):(\d+\.\d+,\d+\.\d+ \d+) (\d+)$/.exec(line) ?? [];
      if (path !== undefined) addHits(blocks, `${relativeTo(root, path)}:${block}`, Number(hits));
      else if (/^mode: (?:set|count|atomic)$/.test(line)) mode = line.slice('mode: '.length);
      else if (line !== '') throw new Error('a line is incomplete');
    }
    // The mode stays `set` once a profile has it, because that mode records only whether a block ran, not how often.
    if (this.#mode !== 'set') this.#mode = mode;
    for (const [block, hits] of blocks) addHits(this.#blocks, block, hits);
  }

  statements(): Tally {
    const sum = { covered: 0, total: 0 };
    for (const [block, hits] of this.#blocks) {
      const statements = Number(block.slice(block.lastIndexOf(' ')));
      sum.total += statements;
      if (hits > 0) sum.covered += statements;
    }
    return sum;
  }

  *text(): Generator<string, void> {
    yield `mode: ${this.#mode}\n`;
    for (const [block, hits] of sortedByKey(this.#blocks))
      yield `${block} ${this.#mode === 'set' ? Math.min(hits, 1) : hits}\n`;
  }
}

/** Returns a path relative to the root if it is inside. It begins with `./`, or Go would interpret it as a package. */
function relativeTo(root: string, path: string): string {
  return path.startsWith(`${root}/`) ? `.${path.slice(root.length)}` : path;
}
