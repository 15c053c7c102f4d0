import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { bundleProgram } from '../bundle-program.ts';
import { bundleClient, bundleTestLibrary } from './libraries.ts';

/** Builds `dist/`: the program and the libraries, as package.json lists them for the npm package. */

const DIST = join(import.meta.dirname, '../../dist');

await rm(DIST, { recursive: true, force: true });
await bundleProgram(DIST);
await bundleClient(DIST);
await bundleTestLibrary(DIST);
