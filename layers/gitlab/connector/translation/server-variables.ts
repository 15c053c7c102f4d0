import { Rejection } from '../../../../src/base/errors.ts';
import { LIMITS } from '../../../../src/base/limits.ts';
import { shorten } from '../../../../src/base/text.ts';
import { storedAt, UNMASKED_LINE } from '../../rules/job/stored-values.ts';
import type { ValuePart, CiVariable, Variables } from '../../rules/job/variables.ts';
import type { ReceivedVariable } from './received-job.ts';

/**
 * The shortest private value that is looked for in other texts. GitLab masks no shorter values, and short ones, such as
 * a port or the name of a branch, occur in other texts by chance.
 */
const HIDDEN_LENGTH_MIN = 8;

/** A character of a value takes at most this many bytes in a secret. */
const CHARACTER_MAX_BYTES = 4;

/** A secret that holds the lines of several private values. */
interface PackedSecret {
  readonly name: string;
  readonly lines: string[];
  /** The size of the lines, with a line break after each. */
  bytes: number;
}

/** The variables of a server's job, with the private values moved to secrets. */
export class ServerVariables {
  readonly variables: CiVariable[] = [];
  /** The private variables that GitLab would show in a log, with their values. */
  readonly unmasked: CiVariable[] = [];
  /** The keys of the variables that GitLab calls public. Some of them may still contain a private value. */
  readonly publicKeys: readonly string[];
  readonly #secret: string;
  /** The secrets so far. Each becomes one variable of the job's process, whose size Linux limits. */
  readonly #packed: PackedSecret[] = [];
  readonly #private: readonly string[];
  readonly #masked: readonly string[];
  /** All variables with their real values, from which references are resolved. */
  readonly #readable: Variables;
  /** The number of variables of services that were made private, which numbers their keys. */
  #serviceVariableCount = 0;

  /**
   * @param secret The name of the first secret, with which the names of the others begin.
   * @param complete Adds the variables of the runner, to which values may refer.
   */
  constructor(received: readonly ReceivedVariable[], secret: string, complete: (given: CiVariable[]) => Variables) {
    this.#secret = secret;
    const hidden = received.filter((one) => !isPublic(one) && one.value.length >= HIDDEN_LENGTH_MIN);
    this.#private = hidden.map(({ value }) => value);
    this.#masked = hidden.filter(({ masked }) => masked).map(({ value }) => value);
    this.#readable = complete(received.map(variableOf));
    const latest = [...new Map(received.map((last) => [last.key, last])).values()];
    this.publicKeys = latest.filter(isPublic).map(({ key }) => key);
    for (const one of latest) {
      // Check the value too: GitLab still calls a variable public after it has expanded a private value into it.
      if (isPublic(one) && !this.isPrivate(one.value)) this.variables.push(variableOf(one));
      else this.#addPrivate(one);
    }
  }

  /**
   * Returns a variable of a service. If its value is private, the result refers to variables that are added to the job.
   */
  addOfService(received: ReceivedVariable): CiVariable {
    if (!received.masked && !this.isPrivate(received.value)) return variableOf(received);
    this.#serviceVariableCount += 1;
    return this.#withReferences(received, `QUORATE_SERVICE_${this.#serviceVariableCount}`);
  }

  /**
   * Returns the values of the secrets by their names.
   * @throws Rejection `tooLarge`
   */
  secrets(): Map<string, string> {
    if (this.#packed.reduce((sum, { bytes }) => sum + bytes, 0) <= LIMITS.gitlabJobBytes)
      return new Map(this.#packed.map(({ name, lines }) => [name, lines.join('\n')]));
    const limit = `${LIMITS.gitlabJobBytes} bytes (gitlabJobBytes)`;
    throw new Rejection('tooLarge', `the variables that are not public have more than ${limit}`);
  }

  /** Returns whether a text contains the value of a private variable. */
  isPrivate(text: string): boolean {
    return this.#private.some((value) => text.includes(value));
  }

  #addPrivate(received: ReceivedVariable): void {
    const variable = variableOf(received);
    const parts = this.#readable.partsOf(variable);
    const isText = parts.every((part) => typeof part === 'string');
    if (isText && (!variable.file || fitsOneSecret(parts.join('')))) this.#store(variable, parts.join(''), received);
    else this.variables.push(this.#withReferences(received, `QUORATE_${variable.key}`));
  }

  /**
   * Stores a private value in pieces, and returns a variable that refers to them. This is needed for a value that
   * contains a path, which is known only where the job runs, and for a file that is too large for one secret.
   * @param prefix The beginning of the keys of the variables that hold the pieces.
   */
  #withReferences(received: ReceivedVariable, prefix: string): CiVariable {
    const variable = variableOf(received);
    const whole = this.#readable.partsOf(variable);
    const parts = whole.flatMap<ValuePart>((part) =>
      typeof part === 'string' && variable.file ? piecesOf(part) : [part],
    );
    const references = parts.map((part, at) => {
      const key = typeof part === 'string' ? `${prefix}_${at}` : part.key;
      if (typeof part === 'string') this.#store({ key, value: '' }, part, received);
      return `\${${key}}`;
    });
    const { raw: _, ...expanded } = variable;
    return { ...expanded, value: references.join('') };
  }

  #store(variable: CiVariable, value: string, { key, masked, value: written }: ReceivedVariable): void {
    const lines = value.split('\n').map((line) => (masked ? line : UNMASKED_LINE + line));
    const bytes = Buffer.byteLength(lines.join('\n'));
    if (bytes > LIMITS.gitlabVariablesBytes) {
      const limit = `${LIMITS.gitlabVariablesBytes} bytes (gitlabVariablesBytes)`;
      throw new Rejection('tooLarge', `the variable ${shorten(key)} has more than ${limit}: make it a file variable`);
    }
    const secret = this.#secretWithRoom(bytes);
    const place = { secret: secret.name, lines: { first: secret.lines.length, count: lines.length } };
    this.variables.push(storedAt(variable, place));
    for (const line of lines) secret.lines.push(line);
    secret.bytes += bytes + 1;
    const isHidden = masked || this.#masked.some((one) => value.includes(one) || written.includes(one));
    if (!isHidden) this.unmasked.push({ ...variable, value, raw: true });
  }

  #secretWithRoom(needed: number): PackedSecret {
    const found = this.#packed.find(({ bytes }) => bytes + needed <= LIMITS.gitlabVariablesBytes);
    if (found !== undefined) return found;
    const { length } = this.#packed;
    const added = { name: length === 0 ? this.#secret : `${this.#secret}_PART_${length}`, lines: [], bytes: 0 };
    this.#packed.push(added);
    return added;
  }
}

function fitsOneSecret(text: string): boolean {
  return Buffer.byteLength(text) + text.split('\n').length * UNMASKED_LINE.length <= LIMITS.gitlabVariablesBytes;
}

/**
 * Splits a text into pieces that each fit into a secret. The pieces have about the same length, because a short one
 * would be masked wherever it occurs by chance.
 */
function piecesOf(text: string): readonly string[] {
  if (fitsOneSecret(text)) return [text];
  const characters = Array.from(text);
  const count = Math.ceil(
    (characters.length * CHARACTER_MAX_BYTES) /
      (LIMITS.gitlabVariablesBytes - UNMASKED_LINE.length - CHARACTER_MAX_BYTES),
  );
  const size = Math.ceil(characters.length / count);
  return Array.from({ length: count }, (_, at) => characters.slice(at * size, (at + 1) * size).join(''));
}

function variableOf({ key, value, raw, file }: ReceivedVariable): CiVariable {
  return { key, value, ...(raw && { raw }), ...(file && { file }) };
}

function isPublic({ public: isReadable, masked }: ReceivedVariable): boolean {
  return isReadable && !masked;
}
