/**
 * The longest string that is interned. Longer strings are rarely equal, and V8 hashes very long ones only by length.
 */
const SHARED_TEXT_LENGTH = 1024;

const NO_ITEMS: readonly never[] = Object.freeze([]);

/**
 * Returns an equal value that takes about a third of the memory of a decoded one. The decoder builds large objects as
 * hash tables, and its strings are slices that keep their whole message alive. The copy has plain objects, and shares
 * equal strings with all other copies.
 *
 * Unlike `ownCopy`, this function keeps what JSON would lose, so the copy is stored as the same bytes.
 * @param earlier a compact value, whose parts are reused where `value` has the same ones
 */
export function compactValue<Value>(value: Value, earlier?: Value): Value {
  if (value === earlier) return earlier as Value;
  if (typeof value === 'string') return sharedText(value) as Value;
  if (Array.isArray(value)) return (value.length === 0 ? NO_ITEMS : value.map((item) => compactValue(item))) as Value;
  if (!isPlainObject(value)) return value;
  const known = isPlainObject(earlier) ? earlier : undefined;
  const copy: Record<string, unknown> = { ...value };
  for (const name in copy) copy[name] = compactValue(copy[name], known?.[name]);
  return copy as Value;
}

/**
 * Interns a string. V8 keeps one copy of each string that has been a property name, as long as anything refers to it.
 */
function sharedText(text: string): string {
  if (text.length > SHARED_TEXT_LENGTH) return text;
  const holder = Object.create(null) as Record<string, true>;
  holder[text] = true;
  return Object.keys(holder)[0] ?? text;
}

function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
