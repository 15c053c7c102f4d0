import { readFile } from 'node:fs/promises';
import type { z } from 'zod';
import { decodeText } from '../../../src/base/decode-text.ts';
import { errorCode, Rejection } from '../../../src/base/errors.ts';
import { parseJson } from '../../../src/base/parse-json.ts';
import { plainValue } from '../../../src/base/plain-value.ts';
import {
  FLAG_OF,
  type RawSettings,
  SETTING_NAMES,
  type SettingName,
  type NodeSettings,
  settingsSchema,
  variableOf,
} from './settings.ts';

const CONFIG_MAX_BYTES = 1024 * 1024;
const TOKEN_FILE_MAX_BYTES = 16 * 1024;

/** Settings as they were given, in the form of a configuration file, and their validated values. */
export interface SettingsSource {
  readonly raw: RawSettings;
  readonly settings: NodeSettings;
}

/** Merges sources. A setting of a later source replaces the whole value of an earlier one. */
export function mergeSources(...sources: readonly SettingsSource[]): SettingsSource {
  return {
    raw: Object.assign({}, ...sources.map(({ raw }) => raw)) as RawSettings,
    settings: Object.assign({}, ...sources.map(({ settings }) => settings)) as NodeSettings,
  };
}

/** Validates parsed command-line flags. Their values are text, lists of text, or true. */
export function checkFlags(flags: RawSettings): Promise<SettingsSource> {
  return checkSource(flags, (name) => FLAG_OF[name]);
}

/**
 * Validates environment variables. Empty variables count as not set. Lists are separated by commas, devices by
 * semicolons. QUORATE_NO_RUNNER turns the runner off.
 */
export function checkEnvironment(env: Readonly<Record<string, string | undefined>>): Promise<SettingsSource> {
  const raw: Partial<Record<SettingName, unknown>> = {};
  for (const name of SETTING_NAMES) {
    const text = plainValue(env[variableOf(name)] ?? '');
    if (text !== '') raw[name] = fromText(name, text);
  }
  return checkSource(raw, variableOf);
}

/**
 * Reads and validates a configuration file.
 * @throws Rejection `invalidRequest` if the file cannot be read, is not JSON, or contains unknown or invalid settings
 */
export async function checkFile(path: string): Promise<SettingsSource> {
  const text = await readSmallFile(path, CONFIG_MAX_BYTES, 'the configuration file');
  let value: unknown;
  try {
    value = parseJson(text);
  } catch (error) {
    const why = error instanceof Error ? error.message : 'malformed';
    throw new Rejection('invalidRequest', `the configuration file ${path} is not JSON: ${why}`, { field: '--config' });
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    throw new Rejection('invalidRequest', `the configuration file ${path} must contain a JSON object`, {
      field: '--config',
    });
  }
  return checkSource(value, (name) => `${name} in ${path}`);
}

async function checkSource(raw: object, fieldOf: (name: SettingName) => string): Promise<SettingsSource> {
  const result = settingsSchema.safeParse(await withTokensOfFiles(raw));
  if (result.success) return { raw, settings: result.data };
  const issue = result.error.issues[0];
  if (issue === undefined) throw new Rejection('invalidRequest', 'the configuration is not valid');
  const field = fieldOfIssue(issue, fieldOf);
  throw new Rejection('invalidRequest', `${field} ${messageOf(issue)}`, { field });
}

function fieldOfIssue(issue: z.core.$ZodIssue, fieldOf: (name: SettingName) => string): string {
  if (issue.code === 'unrecognized_keys') return fieldOf((issue.keys[0] ?? '') as SettingName);
  const [name, ...rest] = issue.path;
  const inner = rest.length === 0 || typeof rest[0] === 'number' ? '' : ` ${rest.map(String).join('.')}`;
  return `${fieldOf(String(name) as SettingName)}${inner}`;
}

function messageOf(issue: z.core.$ZodIssue): string {
  if (issue.code === 'unrecognized_keys') return 'is not a setting';
  return issue.message.startsWith('must ') ? issue.message : `is not valid: ${issue.message}`;
}

function fromText(name: SettingName, text: string): unknown {
  switch (name) {
    case 'join':
    case 'isolation':
    case 'sandboxPath':
    case 'advertise':
    case 'allowHosts':
    case 'allowOrigins':
    case 'allowFetch':
    case 'mirror':
    case 'engine':
    case 'cacheProperty':
    case 'allowClientEnv':
      return splitList(text);
    case 'devices':
      return splitList(text, ';');
    case 'resources':
    case 'labels':
      return splitLabels(splitList(text), variableOf(name));
    case 'runner':
    case 'exec':
    case 'printTokens':
      return NEGATED[text] ?? text;
    default:
      return text;
  }
}

/** The opposite of each boolean text, for variables such as QUORATE_NO_RUNNER that negate their setting. */
const NEGATED: Readonly<Record<string, string>> = { 1: '0', true: '0', yes: '0', 0: '1', false: '1', no: '1' };

/**
 * Parses pairs of the form NAME=VALUE.
 * @throws Rejection `invalidRequest`
 */
export function splitLabels(pairs: readonly string[], field: string): Record<string, string> {
  const labels: Record<string, string> = {};
  for (const pair of pairs) {
    const at = pair.indexOf('=');
    if (at <= 0) throw new Rejection('invalidRequest', `${field} must be NAME=VALUE, not ${pair}`, { field });
    labels[pair.slice(0, at)] = pair.slice(at + 1);
  }
  return labels;
}

function splitList(text: string, separator = ','): readonly string[] {
  return text
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== '');
}

/**
 * Replaces each `@FILE` in `join` with the content of the file. A file keeps the token secret, whereas every user of
 * the machine can read command-line arguments.
 */
async function withTokensOfFiles(raw: object): Promise<object> {
  if (!('join' in raw) || !Array.isArray(raw.join)) return raw;
  const join = await Promise.all(raw.join.map((item: unknown) => tokenOf(item)));
  return { ...raw, join };
}

async function tokenOf(item: unknown): Promise<unknown> {
  return typeof item === 'string' ? await readJoinToken(item) : item;
}

/**
 * Returns the token itself, or for `@FILE` the content of the file.
 * @throws Rejection `invalidRequest`, `tooLarge` if the file cannot be read
 */
export async function readJoinToken(item: string): Promise<string> {
  if (!item.startsWith('@')) return plainValue(item);
  return (await readSmallFile(item.slice(1), TOKEN_FILE_MAX_BYTES, 'the join token file')).trim();
}

/** @throws Rejection `invalidRequest`, `tooLarge` */
export async function readSmallFile(path: string, maxBytes: number, what: string): Promise<string> {
  let bytes: Buffer;
  try {
    bytes = await readFile(path);
  } catch (error) {
    const why = errorCode(error) === 'ENOENT' ? 'does not exist' : String(error);
    throw new Rejection('invalidRequest', `${what} ${path} ${why}`);
  }
  if (bytes.length > maxBytes) throw new Rejection('tooLarge', `${what} ${path} is larger than ${maxBytes} bytes`);
  return decodeText(bytes, `${what} ${path}`);
}
