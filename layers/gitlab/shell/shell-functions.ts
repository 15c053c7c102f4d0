// Reads the shell functions that the script of a job calls. The bundle contains their text.
import { readFileSync } from 'node:fs';
import { shellCode } from '../../../src/base/shell-code.ts';
import { quote } from '../../../src/base/text.ts';

const REPLACE = shellCode(readFileSync(new URL('./replace.sh', import.meta.url), 'utf8'));
const PRINT_LINES = shellCode(readFileSync(new URL('./print-lines.sh', import.meta.url), 'utf8'));
const APPLY_LIST = shellCode(readFileSync(new URL('./apply-list.sh', import.meta.url), 'utf8'));

export const JOB_STATE = shellCode(readFileSync(new URL('./job-state.sh', import.meta.url), 'utf8'));
export const RUN_STEP = shellCode(readFileSync(new URL('./run-step.sh', import.meta.url), 'utf8'));
export const TIMER_FUNCTIONS = shellCode(readFileSync(new URL('./timers.sh', import.meta.url), 'utf8'));
export const FILE_FUNCTIONS = shellCode(readFileSync(new URL('./files.sh', import.meta.url), 'utf8'));
export const TIME_FUNCTIONS = shellCode(readFileSync(new URL('./times.sh', import.meta.url), 'utf8'));
export const CACHE_FUNCTIONS = shellCode(readFileSync(new URL('./caches.sh', import.meta.url), 'utf8'));
export const PRIVATE_VALUE_FUNCTIONS = shellCode(readFileSync(new URL('./private-values.sh', import.meta.url), 'utf8'));
export const SOURCE_FUNCTIONS = shellCode(readFileSync(new URL('./sources.sh', import.meta.url), 'utf8'));
export const GIT_FUNCTIONS = shellCode(readFileSync(new URL('./git.sh', import.meta.url), 'utf8'));
export const HOOK_FUNCTIONS = shellCode(readFileSync(new URL('./hooks.sh', import.meta.url), 'utf8'));
export const HELPER_FUNCTIONS = shellCode(readFileSync(new URL('./helper.sh', import.meta.url), 'utf8'));
export const FRAME_FUNCTIONS = shellCode(readFileSync(new URL('./frames.sh', import.meta.url), 'utf8'));
export const OUTPUT_FUNCTIONS = shellCode(readFileSync(new URL('./outputs.sh', import.meta.url), 'utf8'));
export const ATTRIBUTE_FUNCTIONS = [
  `_print_lines=${quote(`${REPLACE}\n${PRINT_LINES}`)}`,
  `_apply_list=${quote(`${REPLACE}\n${APPLY_LIST}`)}`,
  shellCode(readFileSync(new URL('./attributes.sh', import.meta.url), 'utf8')),
].join('\n');
