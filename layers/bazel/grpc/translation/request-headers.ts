import { Rejection } from '../../../../src/base/errors.ts';

export interface Qualifier {
  readonly name: string;
  readonly value: string;
}

/** Qualifiers that need nothing beyond the checksum. */
const KNOWN = new Set(['checksum.sri', 'bazel.canonical_id']);
/** The qualifier in which Bazel before version 7 sends a JSON object with the headers of each URI. */
const AUTH_HEADERS = 'bazel.auth_headers';
/** `http_header:NAME` is for all URIs, `http_header_url:INDEX:NAME` for one. */
const HEADER = /^http_header:(?<name>.+)$/;
const HEADER_OF_URI = /^http_header_url:(?<index>\d+):(?<name>.+)$/;

/**
 * Returns the HTTP headers that the client wants to be sent to each of the URIs, with their names in lower case. A
 * header for one URI replaces the header for all URIs, and the values of a repeated header are joined.
 * @throws Rejection `invalidRequest` for a qualifier that is not supported
 */
export function requestHeaders(
  uris: readonly string[],
  qualifiers: readonly Qualifier[],
): readonly Readonly<Record<string, string>>[] {
  const common = new Headers();
  const own = uris.map(() => new Headers());
  for (const { name, value } of qualifiers) {
    const header = HEADER.exec(name)?.groups?.['name'];
    const single = HEADER_OF_URI.exec(name)?.groups;
    if (header !== undefined) append(common, header, value);
    else if (single !== undefined) append(own[Number(single['index'])], single['name'] ?? '', value);
    else if (name === AUTH_HEADERS) {
      const byUri = parseAuthHeaders(value);
      for (const [index, uri] of uris.entries()) {
        for (const [key, text] of Object.entries(byUri[uri] ?? {})) append(own[index], key, text);
      }
    } else if (!KNOWN.has(name)) {
      throw unsupported(`${JSON.stringify(name.slice(0, 100))} not supported`);
    }
  }
  return own.map((headers) => Object.fromEntries([...common, ...headers]));
}

function append(headers: Headers | undefined, name: string, value: unknown): void {
  try {
    headers?.append(name, String(value));
  } catch {
    throw unsupported(`the header ${JSON.stringify(name.slice(0, 100))} is not valid`);
  }
}

function parseAuthHeaders(text: string): Readonly<Record<string, Readonly<Record<string, unknown>> | undefined>> {
  try {
    return JSON.parse(text) ?? {};
  } catch {
    throw unsupported(`${AUTH_HEADERS} is not valid JSON`);
  }
}

function unsupported(detail: string): Rejection {
  return new Rejection('invalidRequest', detail, { field: 'qualifiers.name' });
}
