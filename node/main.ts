import { enableCodeCache } from './platform/threads/code-cache.ts';

enableCodeCache(import.meta.dirname, process.env);

// The bundle allows no top-level `await`. This exit code applies if the process runs out of work before the command
// ends it.
process.exitCode = 1;
// The program is imported only now, so that it is loaded from the code cache.
void import('./program.ts').then(({ main }) => main(process.argv.slice(2)));
