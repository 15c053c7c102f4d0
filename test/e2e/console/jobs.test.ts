import { testConsole } from './test-console.ts';

// This is the path through the console that CI runs. `console.test.ts` has all areas.
await testConsole(['jobs'], 1);
