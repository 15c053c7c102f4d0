import { describe, expect, it } from 'vitest';
import { uploadFolder } from '../../../node/client/files.ts';
import { QuorateClient } from '../../../src/client/client.ts';
import { tempFolder } from '../server/storage/temp-folder.ts';

describe('uploading a folder', () => {
  it('ignores fields of the program in its options', async () => {
    const fetch = async () => Response.json({ missing: [] });
    const client = new QuorateClient({ urls: ['http://127.0.0.1:1'], fetch });
    const options = { ignore: 'git', verbose: true } as const;
    const folder = await tempFolder();
    expect(await uploadFolder(client, folder, options)).toBe(await uploadFolder(client, folder));
  });
});
