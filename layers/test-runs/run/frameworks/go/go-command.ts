import { readFileSync } from 'node:fs';
import { shellCode } from '../../../../../src/base/shell-code.ts';
import { quote } from '../../../../../src/base/text.ts';
import { shellWords } from '../common/invocation.ts';

const WITH_VALUE =
  /^(?:C|o|p|exec|vet|tags|mod|modfile|overlay|pgo|pkgdir|toolexec|buildmode|compiler|installsuffix|(?:asm|gc|gccgo|ld)flags|covermode|coverpkg|run|skip|list|count|cpu|parallel|shuffle|timeout|outputdir|trace|bench(?:time)?|fuzz(?:time|minimizetime)?|(?:cover|cpu|mem|block|mutex)profile(?:rate|fraction)?)$/;
const SWITCH =
  /^(?:[acnvx]|json|race|[am]san|cover|work|trimpath|buildvcs|modcacherw|linkshared|short|failfast|fullpath|benchmem|artifacts)$/;
/** The flags that decide which packages and files there are, and that `go list` therefore needs too. */
const OF_LISTING = /^(?:tags|race|[am]san|mod|modfile|compiler|buildvcs)$/;

/** A path to the work folder that is the same on all workers. The prelude opens that folder as descriptor 7. */
export const GO_WORK_FOLDER_PATH = '/proc/self/fd/7';

export const FIND_C_FILES = shellCode(readFileSync(new URL('./c-files.sh', import.meta.url), 'utf8'));
const FUNCTIONS = shellCode(readFileSync(new URL('./go-steps.sh', import.meta.url), 'utf8'));

/** The arguments of `go test`, divided as Go divides them. */
export class GoCommand {
  readonly packages: string[] = [];
  /** The last value of each of Go's flags, also from GOFLAGS, by names without `-` and `test.`. */
  readonly flags = new Map<string, string>();
  readonly exports: string;
  readonly #program: string;
  readonly #own: (readonly [name: string, word: string])[] = [];
  readonly #forTests: string[] = [];

  constructor(program: string, args: readonly string[], goFlags: string) {
    this.#program = quote(program);
    this.exports = `[ -n "$GOFLAGS" ] || export GOFLAGS=${quote(goFlags)}`;
    for (const [name, value = 'true'] of goFlags.split(/\s+/).map(nameAndValue)) this.flags.set(name, value);
    const rest = [...args];
    let mayNamePackages = true;
    for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
      const [name, written] = nameAndValue(word);
      if (!word.startsWith('-') && mayNamePackages) this.packages.push(word);
      else if (name === '' || name === 'args') this.#forTests.push(word, ...rest.splice(0));
      else if (WITH_VALUE.test(name) || SWITCH.test(name)) {
        const value = written ?? (SWITCH.test(name) ? 'true' : (rest.shift() ?? ''));
        this.flags.set(name, value);
        this.#own.push([name, `-${name}=${value}`]);
        mayNamePackages &&= this.packages.length === 0;
      } else {
        const hasValue = written === undefined && rest[0]?.startsWith('-') === false;
        this.#forTests.push(word, ...rest.splice(0, hasValue ? 1 : 0));
        mayNamePackages = false;
      }
    }
  }

  /**
   * The script that starts each step. It changes the folder itself, because with `-C` Go would resolve the links in the
   * path.
   */
  get prelude(): string {
    return [
      FIND_C_FILES,
      FUNCTIONS,
      this.exports,
      `quorate_use_stable_paths ${GO_WORK_FOLDER_PATH}`,
      'quorate_use_index',
      'start=$PWD',
      `cd -- ${quote(this.flags.get('C') ?? '.')} || exit`,
    ].join('\n');
  }

  /**
   * Whether the arguments for the tests may include packages. A flag that is unknown here may be one of a later Go,
   * which would then read the words after it as packages.
   */
  get mayHidePackages(): boolean {
    return this.packages.length === 0 && this.#forTests.some((word) => !word.startsWith('-'));
  }

  /** Returns the command `go list` for the user's packages, with the flags that affect the listing. */
  list(mode: '-e -find' | '-deps -test', template: string): string {
    const flags = this.#own.flatMap(([name, word]) => (OF_LISTING.test(name) ? word : []));
    return `${this.#program} list ${mode} ${shellWords([...flags, '-f', template, ...this.packages])}`;
  }

  /**
   * Returns the command `go test` for these packages.
   * @param overrides flags that follow those of the user, quoted for a shell
   */
  test(packages: readonly string[], overrides: readonly string[]): string {
    const flags = shellWords(this.#own.flatMap(([name, word]) => (name === 'C' || name === 'v' ? [] : word)));
    return `${this.#program} test ${flags} ${overrides.join(' ')} ${shellWords([...packages, ...this.#forTests])}`;
  }
}

function nameAndValue(word: string): readonly [string, string | undefined] {
  const [, name = '', value] = /^--?(?:test\.)?([^=]*)(?:=(.*))?/s.exec(word) ?? [];
  return [name, value];
}
