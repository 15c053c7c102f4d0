import { ProtocolError } from './client-error.ts';

/** What the client uses of a `Response`. */
export interface FetchedResponse extends Pick<
  Response,
  'url' | 'ok' | 'status' | 'statusText' | 'text' | 'arrayBuffer'
> {
  readonly headers: Pick<Headers, 'get'>;
  readonly body: { getReader(): BodyReader } | null;
}

/** What the client uses of the reader of a `ReadableStream`. */
export interface BodyReader {
  read(): Promise<
    { readonly done: false; readonly value: Uint8Array } | { readonly done: true; readonly value?: unknown }
  >;
  cancel(): Promise<void>;
}

/**
 * Reads the body of a response as JSON.
 * @throws ProtocolError if it is not JSON
 */
export async function readJson<Value>(response: FetchedResponse): Promise<Value> {
  const text = await response.text();
  try {
    return JSON.parse(text) as Value;
  } catch (error) {
    throw new ProtocolError(`the response of ${response.url} is not JSON`, { cause: error });
  }
}

/** Reads and drops an answer without content, so that its connection can be used again. */
export async function readNothing(response: FetchedResponse): Promise<void> {
  await response.arrayBuffer();
}

/** Yields the bytes of a response as they arrive. Leaving the loop ends the request. */
export async function* readChunks(response: FetchedResponse): AsyncGenerator<Uint8Array, void> {
  if (response.body === null) return;
  const reader = response.body.getReader();
  let ended = false;
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) {
        ended = true;
        return;
      }
      yield value;
    }
  } finally {
    // Cancelling a stream that has failed rejects with the error that is already being thrown.
    if (!ended) await reader.cancel().catch(() => undefined);
  }
}
