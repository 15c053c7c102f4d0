/**
 * Returns a copy of a JSON value that may stay in memory for long. The strings of a decoded message are slices that
 * keep the whole message alive, whereas a copy through JSON has strings of its own.
 */
export function ownCopy<Json>(value: Json): Json {
  return JSON.parse(JSON.stringify(value)) as Json;
}
