// Reads the shell functions that the script of a job calls. The bundle contains their text.
import { readFileSync } from 'node:fs';
import { quote } from '../../../src/base/text.ts';

const REPLACE = codeOf(readFileSync(new URL('./replace.sh', import.meta.url), 'utf8'));
const PRINT_LINES = codeOf(readFileSync(new URL('./print-lines.sh', import.meta.url), 'utf8'));
const APPLY_LIST = codeOf(readFileSync(new URL('./apply-list.sh', import.meta.url), 'utf8'));

export const RUN_STEP = codeOf(readFileSync(new URL('./run-step.sh', import.meta.url), 'utf8'));
export const TIMER_FUNCTIONS = codeOf(readFileSync(new URL('./timers.sh', import.meta.url), 'utf8'));
export const FILE_FUNCTIONS = codeOf(readFileSync(new URL('./files.sh', import.meta.url), 'utf8'));
export const TIME_FUNCTIONS = codeOf(readFileSync(new URL('./times.sh', import.meta.url), 'utf8'));
export const CACHE_FUNCTIONS = codeOf(readFileSync(new URL('./caches.sh', import.meta.url), 'utf8'));
export const ATTRIBUTE_FUNCTIONS = [
  `_print_lines=${quote(`${REPLACE}\n${PRINT_LINES}`)}`,
  `_apply_list=${quote(`${REPLACE}\n${APPLY_LIST}`)}`,
  codeOf(readFileSync(new URL('./attributes.sh', import.meta.url), 'utf8')),
].join('\n');

/** Removes empty lines and comments, because the log of the cluster stores the script with each job. */
function codeOf(file: string): string {
  return file
    .split('\n')
    .filter((line) => !/^\s*(#|$)/.test(line))
    .join('\n');
}
