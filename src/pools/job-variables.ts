type Environment = Readonly<Record<string, string | undefined>>;

/** The variable by which a driver passes `VariableSources` to its worker. */
export const SOURCES_VARIABLE = 'QUORATE_VARIABLE_SOURCES';
/** The variable in which an operator lists further variables for jobs. */
const LIST_VARIABLE = 'QUORATE_JOB_VARIABLES';

/** What a driver knows about the variables of a machine. A worker sees only names and values. */
export interface VariableSources {
  /** The variables that the operator has set as plain configuration. */
  readonly plain?: readonly string[];
  /** The variables that come from a store of secrets, or are built from such a variable. */
  readonly secret?: readonly string[];
  /**
   * With `image`, all other variables come from the machine's image and its engine. By default they may come from
   * anywhere.
   */
  readonly others?: 'image' | 'unknown';
}

const IMAGE = '@image';
/**
 * Matches `NAME=VALUE` for the variables of installed software. An engine or a command of `setup` may add credentials,
 * so their variables are passed to jobs only if they match.
 */
const OF_SOFTWARE =
  /^(?:(?:TZ|LANG|LANGUAGE|LC_\w+|CC|CXX|FC|(?:C|CPP|CXX|F|LD)FLAGS|\w*_VERSION)=|(?:VIRTUAL_ENV|\w*(?:PATH|HOME|ROOT|_PREFIX))=[.:]*(?:\/|$))/;
/** Matches the variables that describe the worker's own process. Each job has its own values for them, or none. */
const OF_WORKER =
  /^(?:QUORATE_.*|PATH|HOME|TMPDIR|USER|LOGNAME|SHELL|(?:OLD)?PWD|SHLVL|_|XDG_RUNTIME_DIR|NODE_COMPILE_CACHE|\w+_VISIBLE_DEVICES)$/;

const CREDENTIAL_NAME =
  /SECRET|PASSW|PASSPHRASE|CREDENTIAL|WEBHOOK|(?:TOKEN|KEYS?|(?<!BY|COM|ASK)PASS|JWT|AUTH|AUTHORIZATION|COOKIE)(?![A-Z])|(?<![A-Z])(?:PWD|PAT|CREDS)(?![A-Z])/i;
/** Matches a user in a URL, a password in an address without a scheme or in options, a private key, or a JWT. */
const CREDENTIAL_VALUE =
  /:\/\/[^\s/@]+@|^(?:\w+:\/\/)?[^\s:/]+:(?!\d*\/)\S+@|(?:password|pwd|secret|token|key|authorization|sig)"?[=:]|(?:--password|--token|\bBearer) |PRIVATE KEY|\beyJ[\w-]{8,200}\.eyJ/i;
/** The minimum length of a secret that is searched for in other values. A shorter one would occur in them by chance. */
const CREDENTIAL_LENGTH_MIN = 8;

/**
 * Returns the value of `SOURCES_VARIABLE`, which is a list of words separated by commas. Appending `,NAME` adds a plain
 * variable, and `,?NAME` one whose value was computed on the machine.
 */
export function formatSources({ plain = [], secret = [], others }: VariableSources): string {
  const names = plain.filter((name) => /^\w[\w.-]*$/.test(name));
  return [...names, ...secret.map((name) => `!${name}`), ...(others === 'image' ? [IMAGE] : [])].join();
}

/**
 * Returns the variables of a worker that are meant for its jobs, and the names of the others. The source of a variable
 * decides. As a second check, nothing passes that looks like a credential or contains one.
 */
export function jobVariables(
  env: Environment,
  token: string | null,
): { passed: Record<string, string>; withheld: string[] } {
  const passed: Record<string, string> = {};
  const withheld: string[] = [];
  if ((env[SOURCES_VARIABLE] ?? env[LIST_VARIABLE]) === undefined) return { passed, withheld };
  const wordsIn = (name: string): ReadonlySet<string> => new Set(env[name]?.split(/[\s,]+/));
  const words = wordsIn(SOURCES_VARIABLE);
  const listed = wordsIn(LIST_VARIABLE);
  const variables = Object.entries(env).flatMap(([name, value]) =>
    value === undefined || OF_WORKER.test(name) ? [] : [{ name, value }],
  );
  const isSecret = (name: string): boolean => words.has(`!${name}`) || CREDENTIAL_NAME.test(name);
  const secrets = variables
    .filter(({ name, value }) => isSecret(name) && value.length >= CREDENTIAL_LENGTH_MIN)
    .map(({ value }) => value)
    .concat(token ?? []);
  for (const { name, value } of variables) {
    const isComputed = words.has(`?${name}`);
    const isOfSoftware = (isComputed || words.has(IMAGE)) && OF_SOFTWARE.test(`${name}=${value}`);
    const isMeant = listed.has(name) || (words.has(name) && !isComputed) || isOfSoftware;
    const hasSecret = CREDENTIAL_VALUE.test(value) || secrets.some((secret) => value.includes(secret));
    if (isMeant && !isSecret(name) && !hasSecret) passed[name] = value;
    else withheld.push(name);
  }
  return { passed: withDirectApi(passed), withheld };
}

/**
 * Exempts the loopback address from a configured proxy. Jobs reach the API at a local port, and must not send their
 * tokens to a proxy.
 */
function withDirectApi(env: Record<string, string>): Record<string, string> {
  if (!Object.keys(env).some((name) => /^(?:http|all)_proxy$/i.test(name))) return env;
  const given = env['no_proxy'] ?? env['NO_PROXY'];
  const direct = given === '*' ? given : `${given ? `${given},` : ''}127.0.0.1`;
  return { ...env, no_proxy: direct, NO_PROXY: direct };
}
