import { hash } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { download } from '../../../node/client/stored-content.ts';
import { UnreachableError } from '../../../src/client/http/client-error.ts';

/** Each response is a list of chunks, where `!` breaks the connection. The last one is repeated. */
function downloadFrom(...responses: string[]): Promise<string> {
  async function* respond(): AsyncGenerator<Uint8Array, void> {
    for (const chunk of (responses.length > 1 ? responses.shift() : responses[0])!.split(' ')) {
      if (chunk === '!') throw new UnreachableError([]);
      yield Buffer.from(chunk);
    }
  }
  return text(download(hash('sha256', 'abcdef'), async () => respond()));
}

it('continues a broken download without a gap or a repetition', async () => {
  expect(await downloadFrom('abc !', 'a !', 'ab cd ef')).toBe('abcdef');
});

it('does not complete damaged bytes with those of another node', async () => {
  await expect(downloadFrom('aXc !', 'abcdef')).rejects.toMatchObject({ code: 'hashMismatch' });
});

it('gives up when every connection breaks', async () => {
  await expect(downloadFrom('a !')).rejects.toBeInstanceOf(UnreachableError);
});
