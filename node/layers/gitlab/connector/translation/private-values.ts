import { quote } from '../../../../../src/base/quote.ts';
import type { Part } from './variables.ts';

/** Begins the lines that are not masked in logs, so that the line as a whole occurs nowhere else. */
const MARK = '\u0001';

/** Collects private texts in one secret of the job, and the shell words that stand for them. */
export class PrivateValues {
  readonly #name: string;
  readonly #lines: string[] = [];
  readonly #reads: string[] = [];

  /** @param name of the secret */
  constructor(name: string) {
    this.#name = name;
  }

  /** One word of a shell. */
  wordOf(parts: readonly Part[]): string {
    return parts.length === 0 ? "''" : parts.map((part) => this.#partOf(part)).join('');
  }

  #partOf(part: Part): string {
    switch (part.kind) {
      case 'text':
        return quote(part.text);
      case 'folder':
        return '"$CI_PROJECT_DIR"';
      case 'file':
        return `"$_files/${part.key}"`;
      case 'private': {
        const lines = part.text.split('\n');
        const name = `_p${this.#reads.length}`;
        this.#reads.push(`_take ${lines.length}; ${name}=$_v`);
        this.#lines.push(...(part.masked ? lines : lines.map((line) => MARK + line)));
        return `"$${name}"`;
      }
    }
  }

  /** The value of the secret; null: nothing is private. */
  get secret(): string | null {
    return this.#reads.length === 0 ? null : this.#lines.join('\n');
  }

  /** Reads the secret. It must run before the words are used. */
  get script(): string {
    if (this.#reads.length === 0) return '';
    return `_mark=$(printf '\\001')
_take() {
  IFS= read -r _v || :
  _v=\${_v#"$_mark"}
  _n=$1
  while [ "$_n" -gt 1 ]; do
    IFS= read -r _l || :
    _v="$_v
\${_l#"$_mark"}"
    _n=$((_n - 1))
  done
}
{
${this.#reads.join('\n')}
} <<_END_
$${this.#name}
_END_
unset ${this.#name}`;
  }
}
