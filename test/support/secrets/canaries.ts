import { randomBytes } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { listFilesInUse } from '../files-in-use.ts';

/** Longer values are searched for by their beginning and their end, so that a part of one is found too. */
const PART_LENGTH = 20;
/** Every form of every secret is within such a word. Keeping only these makes the search fast. */
const WORDS = /[\w+/-]{8,}/g;

/** The files of a node or worker that exist to hold a secret, and the folders of jobs, which get variables of the type file. */
const HOLDS_SECRETS =
  /\/(?:data|work)\/(?:admin\.token|join\.token|cluster\.key|worker\.json|runner\/(?:removed|attempts\/[^/]+\/(?:work|tmp))\/.*)$/;
/** Reserved space, and the copy of the program for jobs. */
const LARGE_AND_CONSTANT = /\/(?:data|work)\/(?:reserve$|runner\/command-line\/)/;
/** The token of a job on a worker ends with the id of that worker, which is public. */
const WORKER_ID = /_w-[0-9a-f]{20}$/;

/** Secrets that a test has planted, and where they were seen. It shares no code with the masking that it checks. */
export class Canaries {
  readonly #forms = new Map<string, readonly string[]>();
  /** What was seen, by its place. It is searched last, because some tokens are known only after they were used. */
  readonly #seen: (readonly [place: string, words: string])[] = [];
  readonly #commandLines = new Set<string>();

  /** A new value for an entrance. */
  plant(entrance: string): string {
    return this.add(entrance, `c${randomBytes(16).toString('hex')}`);
  }

  add(entrance: string, value: string): string {
    const parts = new Set([value.slice(0, PART_LENGTH), value.slice(-PART_LENGTH)]);
    for (const part of parts) expect(part.match(WORDS)).toEqual([part]);
    this.#forms.set(entrance, [...parts].flatMap(formsOf));
    return value;
  }

  /** A token that the cluster made. Only its end is secret. */
  addToken(entrance: string, token: string): string {
    this.add(entrance, token.trim().replace(WORKER_ID, '').slice(-PART_LENGTH));
    return token.trim();
  }

  see(place: string, content: string | Uint8Array): void {
    const words = new Set(Buffer.from(content).toString('latin1').match(WORDS));
    this.#seen.push([place, [...words].join(' ')]);
  }

  async seeFiles(folder: string): Promise<void> {
    for (const path of listFilesInUse(folder)) {
      if (HOLDS_SECRETS.test(path) || LARGE_AND_CONSTANT.test(path)) continue;
      // A running node replaces and removes files.
      this.see(path, await readFile(path).catch(() => ''));
    }
  }

  /** The arguments of the processes that run now. */
  async seeProcesses(): Promise<void> {
    for (const pid of (await readdir('/proc')).filter((name) => /^\d+$/.test(name))) {
      const line = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
      if (this.#commandLines.has(line)) continue;
      this.see(`the arguments of ${line.replaceAll('\0', ' ').slice(0, 200)}`, line);
      this.#commandLines.add(line);
    }
  }

  placesOf(text: string): readonly string[] {
    return this.#seen.filter(([, words]) => words.includes(text)).map(([place]) => place);
  }

  leaks(): readonly string[] {
    const leaks = [...this.#forms].flatMap(([entrance, forms]) =>
      forms.flatMap((form) => this.placesOf(form)).map((place) => `${entrance} in ${place}`),
    );
    return [...new Set(leaks)];
  }
}

/** As it is, and in base64 at each position of a longer text, without the characters that depend on its neighbours. */
function formsOf(text: string): readonly string[] {
  const encoded = [0, 1, 2].flatMap((skipped) => {
    const groups = Buffer.from(text.slice(skipped, text.length - ((text.length - skipped) % 3)));
    return [groups.toString('base64'), groups.toString('base64url')];
  });
  return [...new Set([text, ...encoded])];
}
