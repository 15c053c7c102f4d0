import { enableCodeCache } from './platform/threads/code-cache.ts';

enableCodeCache(import.meta.dirname, process.env);

// The bundle allows no top-level `await`, so Node.js would exit with 0 if the event loop emptied before the command has
// finished. This exit code turns that into a failure.
process.exitCode = 1;
// The program is imported only now, so that it is loaded from the code cache.
void import('./program.ts').then(({ main }) => main(process.argv.slice(2)));
