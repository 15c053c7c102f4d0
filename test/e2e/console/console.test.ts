import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { testConsole } from './test-console.ts';

/** CONSOLE_AREA=jobs,logs runs only these areas, on one node unless it is `shell`. */
const { CONSOLE_AREA } = process.env;
const all = readdirSync(join(import.meta.dirname, 'areas')).map((file) => file.slice(0, -'.ts'.length));

await testConsole(CONSOLE_AREA?.split(',') ?? all, CONSOLE_AREA === undefined || CONSOLE_AREA === 'shell' ? 3 : 1);
