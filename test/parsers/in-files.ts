import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Parser } from './describe-parsers.ts';

/** For parsers that read a file. @param others further files in its folder, by name */
export function inFiles(
  name: string,
  parse: (place: { readonly file: string; readonly folder: string }) => unknown,
  others: Readonly<Record<string, string>> = {},
): Parser['parse'] {
  return async (input) => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-parser-'));
    try {
      for (const [path, content] of Object.entries({ ...others, [name]: input }))
        writeFileSync(join(folder, path), content);
      return await parse({ file: join(folder, name), folder });
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  };
}
