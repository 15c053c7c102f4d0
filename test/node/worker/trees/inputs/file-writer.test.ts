import { existsSync, lstatSync, mkdtempSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FileWriter, type FileToCreate } from '../../../../../node/worker/trees/inputs/file-writer.ts';
import { makeTempFolder, type TempFolder } from '../../../../support/temp-folder.ts';

const never = new AbortController().signal;
const writer = new FileWriter();
let temp: TempFolder;

beforeAll(async () => void (temp = await makeTempFolder('file-writer')));
afterAll(() => temp.remove());

function newFiles(count = 64): readonly FileToCreate[] {
  const folder = mkdtempSync(join(temp.path, 'job'));
  return Array.from({ length: count }, (_, at) => ({
    path: join(folder, String(at)),
    kind: at % 2 === 0 ? 'executable' : 'private',
    bytes: Buffer.from(String(at).repeat(at)),
  }));
}

/** The answer of another thread cannot arrive between two microtasks. */
async function usesThread(): Promise<boolean> {
  let isDone = false;
  const creating = writer.create(newFiles(), 'own', never).then(() => (isDone = true));
  for (let ticks = 0; ticks < 10; ticks += 1) await Promise.resolve();
  const hasWaited = !isDone;
  await creating;
  return hasWaited;
}

async function startThread(): Promise<void> {
  if (!(await usesThread())) await writer.create(newFiles(1024), 'own', never);
  await expect.poll(usesThread).toBe(true);
}

describe('the thread that writes many files', () => {
  it('gives each its bytes, mode and time', async () => {
    await startThread();
    const files = newFiles();
    await writer.create(files, 'cache', never);
    for (const { path, kind, bytes } of files) {
      const { mode, mtime } = lstatSync(path);
      expect(mode & 0o777).toEqual(kind === 'private' ? 0o600 : 0o755);
      expect(mtime.getUTCFullYear()).toBe(1999);
      expect(readFileSync(path)).toEqual(bytes);
    }
  });

  it('reports a path that exists, and does not write through a link', async () => {
    await startThread();
    const files = newFiles();
    const { path } = files[9]!;
    const outside = join(temp.path, 'outside');
    symlinkSync(outside, path);
    await expect(writer.create(files, 'own', never)).rejects.toMatchObject({ code: 'EEXIST', path });
    expect(existsSync(outside)).toBe(false);
  });

  it('gets nothing after an abort, and has created all earlier files once it has settled', async () => {
    await startThread();
    const earlier = newFiles(500);
    const later = newFiles();
    const creating = writer.create(earlier, 'own', never);
    await expect(writer.create(later, 'own', AbortSignal.abort())).rejects.toThrow('abort');
    await writer.settled();
    expect(existsSync(earlier.at(-1)!.path)).toBe(true);
    expect(existsSync(later[0]!.path)).toBe(false);
    await creating;
  });
});
