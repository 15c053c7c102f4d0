import { hash } from 'node:crypto';
import { text } from 'node:stream/consumers';
import { expect, it } from 'vitest';
import { downloadBlob } from '../../../node/client/stored-content.ts';
import { UnreachableError } from '../../../src/client/http/client-error.ts';

/** Each response is a list of chunks, where `!` breaks the connection. The last one is repeated. */
function downloadFrom(...responses: string[]): Promise<string> {
  let sent = 0;
  async function* respond(offset: number): AsyncGenerator<Uint8Array, void> {
    expect(offset).toBe(sent);
    for (const chunk of (responses.length > 1 ? responses.shift() : responses[0])!.split(' ')) {
      if (chunk === '!') throw new UnreachableError([]);
      sent += chunk.length;
      yield Buffer.from(chunk);
    }
  }
  return text(downloadBlob(hash('sha256', 'abcdef'), async (offset) => respond(offset)));
}

it('continues a broken download for as long as bytes arrive', async () => {
  expect(await downloadFrom('a !', 'b !', '!', 'c !', 'd !', 'e !', 'f')).toBe('abcdef');
});

it('does not complete damaged bytes with those of another node', async () => {
  await expect(downloadFrom('aXc !', 'def')).rejects.toMatchObject({ code: 'hashMismatch' });
});

it('gives up when nothing more arrives', async () => {
  await expect(downloadFrom('a !', '!')).rejects.toBeInstanceOf(UnreachableError);
});
