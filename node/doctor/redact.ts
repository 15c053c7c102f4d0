import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { parseJson } from '../../src/base/parse-json.ts';
import { MaskedTexts, SecretMask } from '../platform/secret-mask.ts';
import { SECRET_FILE } from './machine/data-folder.ts';

const MASK = '***';
/** Matches the names of variables, settings and fields whose values may be secret. */
const SECRET_NAME = /token|secret|passw|passphrase|key|credential|authoriz|cookie|headers|join/i;
const FIELD = '(?:token|secret|password|passphrase|key|credentials?|authorization|cookie)';

/**
 * Patterns for secrets that are recognised by their form, with their replacements. Each has a fixed or bounded start,
 * so a search takes linear time.
 */
const FORMS: readonly (readonly [RegExp, string])[] = [
  [/-----BEGIN [A-Z ]{0,40}PRIVATE KEY-----[^]*?(?:-----END [A-Z ]{0,40}-----|$)/g, MASK],
  [/(qt_|qj1_|qjob_|qw_|qm_|qkey_|qlent_|gl[a-z]{2,5}-)[\w.-]{16,}/g, `$1${MASK}`],
  [/(?<![\w-])eyJ[\w-]{8,}\.[\w.-]+/g, MASK],
  [/\b(Bearer|Basic) [\w+/=.~-]{8,}/g, `$1 ${MASK}`],
  [/:\/\/[^\s/"]{1,2000}@/g, `://${MASK}@`],
  [/(:\/\/[^\s"?]{1,2000}\?)[^\s"]+/g, `$1${MASK}`],
  [new RegExp(String.raw`(${FIELD}": ?")(?:[^"\\]|\\.)+`, 'gi'), `$1${MASK}`],
  // This pattern matches a field of JSON that is itself inside a JSON string.
  [new RegExp(String.raw`(${FIELD}\\": ?\\")(?:[^"\\]|\\\\\\"|\\[^"])+`, 'gi'), `$1${MASK}`],
  [/((?:token|secret|password|passphrase|key)=)[^\s"]+/gi, `$1${MASK}`],
  // This pattern matches the variables of a device, which the error for an invalid device setting quotes.
  [/\b(env\.[\w.-]{1,200}=)[^"\n]+/g, `$1${MASK}`],
];

/** Matches the words in a secret file or variable that are long enough to be keys. Shorter words count as names. */
const PART = /[\w+/.~-]{16,}/g;
/** Matches the password in an address such as that of a proxy, which may have no scheme. */
const PASSWORD = /^(?:\w+:\/\/)?[^\s:/]*:(?!\/\/)(\S+)@/;

/** The places in which the doctor looks for secrets to remove from a bundle. */
export interface SecretSources {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly dataDir: string | null;
  /** The settings, in the form of a configuration file. */
  readonly settings: Readonly<Record<string, unknown>>;
  /** Tokens from flags. */
  readonly given: readonly string[];
}

/**
 * Returns a function that removes secrets from all texts of a value.
 * @param known values that are removed in each of their encodings
 */
export function createRedact(known: Iterable<string>): (value: unknown) => unknown {
  const texts = new MaskedTexts(known);
  const redactText = (text: string): string => {
    // The patterns are applied first, because they would not recognise a token whose start was already masked.
    const rest = FORMS.reduce((left, [pattern, mask]) => left.replaceAll(pattern, mask), text);
    const mask = new SecretMask(texts);
    return Buffer.concat([mask.push(Buffer.from(rest)), mask.end()]).toString();
  };
  const redact = (value: unknown): unknown => {
    if (typeof value === 'string') return redactText(value);
    if (value instanceof Error) return { error: redactText(value.message) };
    if (Array.isArray(value)) return value.map(redact);
    if (typeof value !== 'object' || value === null) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, inner]) => [redactText(name), redactField(name, inner)]),
    );
  };
  const redactField = (name: string, value: unknown): unknown =>
    typeof value === 'string' && SECRET_NAME.test(name) ? MASK : redact(value);
  return redact;
}

/** Returns the secrets that this process can read, and that a log or the message of another program might quote. */
export async function knownSecrets({ env, dataDir, settings, given }: SecretSources): Promise<readonly string[]> {
  const variables = Object.entries(env).flatMap(([name, value = '']) =>
    SECRET_NAME.test(name) && !existsSync(value) ? [value, ...(value.match(PART) ?? [])] : [],
  );
  const passwords = Object.values(env).flatMap((value = '') => PASSWORD.exec(value)?.[1] ?? []);
  const { engines, devices } = settings;
  const files = dataDir === null ? [] : await secretsInFolder(dataDir);
  return [
    ...given,
    ...variables,
    ...passwords,
    ...files,
    ...secretsInSetting([typeof engines === 'string' ? parseJson(engines) : engines, devices]),
  ];
}

async function secretsInFolder(dataDir: string): Promise<readonly string[]> {
  // A folder that this user cannot list contributes no known secrets, so only the patterns can find its secrets.
  const names = (await readdir(dataDir).catch(() => [])).filter((name) => SECRET_FILE.test(name));
  // An unreadable file likewise contributes no known secrets.
  const texts = await Promise.all(names.map((name) => readFile(join(dataDir, name), 'utf8').catch(() => '')));
  return texts.flatMap((text) => text.match(PART) ?? []);
}

/**
 * Returns the secrets in a setting: the values of variables, and values whose name suggests a secret. It also looks
 * into text of the form `NAME=VALUE`.
 */
function secretsInSetting(value: unknown, name = ''): readonly string[] {
  if (typeof value === 'object' && value !== null) {
    return Object.entries(value).flatMap(([inner, part]) => secretsInSetting(part, `${name}.${inner}`));
  }
  if (typeof value !== 'string') return [];
  if (isSecret(name)) return [value];
  return [...value.matchAll(/([\w.-]{1,100})=([^,]+)/g)].flatMap(([, key = '', text = '']) =>
    isSecret(key) ? [text] : [],
  );
}

function isSecret(name: string): boolean {
  return SECRET_NAME.test(name) || /\benv\./.test(name);
}
