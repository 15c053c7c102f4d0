import { splitLines } from '../../base/line-splitter.ts';
import { ProtocolError } from '../http/client-error.ts';

/** One server-sent event. */
export interface StreamEvent {
  /** The name of the event, or `message` if the server named none. */
  readonly event: string;
  readonly data: string;
  /** The last id that the server sent, with this event or an earlier one. */
  readonly id: string;
}

/** The maximum length of one event. No node sends larger ones. */
const EVENT_MAX_CHARACTERS = 16 * 1024 * 1024;

/**
 * Reads server-sent events (WHATWG HTML, 9.2.6) from bytes that may be cut anywhere. An unfinished event at the end is
 * dropped, as the standard says.
 * @throws ProtocolError when an event is larger than a node would send
 */
export async function* readEvents(bytes: AsyncIterable<Uint8Array>): AsyncGenerator<StreamEvent, void> {
  let event = '';
  let data: string[] = [];
  let id = '';
  for await (const line of readLines(bytes, EVENT_MAX_CHARACTERS, 'sse')) {
    if (line === '') {
      if (data.length > 0) yield { event: event === '' ? 'message' : event, data: data.join('\n'), id };
      event = '';
      data = [];
      continue;
    }
    const colon = line.indexOf(':');
    if (colon === 0) continue;
    const field = colon === -1 ? line : line.slice(0, colon);
    const value = colon === -1 ? '' : line.slice(line[colon + 1] === ' ' ? colon + 2 : colon + 1);
    if (field === 'data') data.push(value);
    else if (field === 'event') event = value;
    else if (field === 'id' && !value.includes('\0')) id = value;
  }
}

/**
 * Splits bytes into lines of text without their line ends. `sse` accepts CR, LF and CRLF, `ndjson` only LF.
 * @throws ProtocolError when a line is longer than `maxCharacters`
 */
export function readLines(
  bytes: AsyncIterable<Uint8Array>,
  maxCharacters: number,
  format: 'sse' | 'ndjson',
): AsyncGenerator<string, void> {
  const onOverflow = (): never => {
    throw new ProtocolError(`a line is longer than ${maxCharacters} characters`);
  };
  return splitLines(bytes, { endings: format === 'sse' ? 'any' : 'lf', maxLength: maxCharacters, onOverflow });
}
