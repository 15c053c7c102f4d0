import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/** Where `scripts/test install` puts the programs that do not come from Debian's packages. */
export const TOOLS = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'quorate-test');

/** The folders that precede the user's own in the PATH of the system tests. */
export const TOOLS_PATH = [join(TOOLS, 'bin'), join(TOOLS, 'node_modules/.bin')];

/** This Python's virtual environment is not on the PATH, because `quorate test` would upload it. */
const OWN_PYTHON = join(TOOLS, 'python/bin/python');

export const PYTHON = process.env['TEST_PYTHON'] ?? (existsSync(OWN_PYTHON) ? OWN_PYTHON : 'python3');
