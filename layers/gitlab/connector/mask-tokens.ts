/** The prefixes with which GitLab's tokens begin. A server may name further ones. */
const TOKEN_PREFIXES = [
  ...['pat', 'oas', 'dt', 'rt', 'rtr', 'cbt', 'ptt', 'ft', 'imt', 'agent', 'soat', 'ffct', 'tok'].map(
    (kind) => `gl${kind}-`,
  ),
  '_gitlab_session=',
];

const SECRET_PARAMETERS = [
  'private_token',
  'authenticity_token',
  'rss_token',
  'x-amz-signature',
  'x-amz-credential',
  'x-amz-security-token',
].flatMap((name) => [`?${name}=`, `&${name}=`]);

const TOKEN = String.raw`[\w.=-]+`;

const PARAMETER = String.raw`[^&\x00-\x20]+`;

const MASK = '[MASKED]';

/**
 * Masks secrets by their form, as gitlab-runner does: words with the prefix of a token, and secret URL parameters. The
 * result does not depend on where the chunks end, so another node can continue a log at the same offset.
 */
export async function* maskTokens(
  chunks: AsyncIterable<Uint8Array>,
  furtherPrefixes: readonly string[],
): AsyncGenerator<Uint8Array, void> {
  const prefixes = [...TOKEN_PREFIXES, ...furtherPrefixes.filter((prefix) => prefix !== '')];
  const anyOf = (texts: readonly string[]): string => texts.map(RegExp.escape).join('|');
  const secrets = new RegExp(`(${anyOf(prefixes)})${TOKEN}|(${anyOf(SECRET_PARAMETERS)})${PARAMETER}`, 'gi');
  const markers = [...prefixes, ...SECRET_PARAMETERS].map((marker) => marker.toLowerCase());
  let buffered = '';
  /** Matches the rest of a secret with which the last chunk ended. */
  let rest: RegExp | null = null;
  for await (const chunk of chunks) {
    let text: string = buffered + Buffer.from(chunk).toString('latin1');
    if (rest !== null) text = text.replace(rest, '');
    if (text === '') continue;
    rest = null;
    let shown = '';
    let end = 0;
    for (const { 0: whole, 1: prefix, 2: parameter, index } of text.matchAll(secrets)) {
      shown += `${text.slice(end, index)}${prefix ?? parameter}${MASK}`;
      end = index + whole.length;
      if (end === text.length) rest = new RegExp(`^${prefix === undefined ? PARAMETER : TOKEN}`);
    }
    buffered = beginningOfMarker(text.slice(end), markers);
    yield Buffer.from(shown + text.slice(end, text.length - buffered.length), 'latin1');
  }
  yield Buffer.from(buffered, 'latin1');
}

/** Returns the longest suffix of the text that is a prefix of one of the `markers`, which introduce secrets. */
function beginningOfMarker(text: string, markers: readonly string[]): string {
  const longest = Math.max(...markers.map(({ length }) => length));
  for (let end = text.slice(-longest); end !== ''; end = end.slice(1)) {
    const lower = end.toLowerCase();
    if (markers.some((marker) => marker.startsWith(lower))) return end;
  }
  return '';
}
