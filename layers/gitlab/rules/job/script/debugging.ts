// This module writes the parts of a job's script that have an effect only in the copy of `quorate debug`.
import { SUPPORTS_DEBUGGING } from '../../../../../src/jobs/debug-copy.ts';

/** A command that succeeds in a copy. */
export const IS_COPY = '[ "${quorate_copy-}" ]';

/** A copy has a terminal, whose resizing must not cancel it. No timer may end its shell. */
export const ADAPT_TO_COPY = [
  SUPPORTS_DEBUGGING,
  `if ${IS_COPY}; then trap - WINCH; _start_timer() { :; }; _stop_timer() { :; }; fi`,
];

/** The shell opens when the step exits, and has its variables and its folder. */
export const BEGIN_STEP = `if ${IS_COPY}; then . "$quorate_hook"; quorate_begin_step; fi`;

const END_STEP = `_run "$CI_PROJECT_DIR" '. "$quorate_hook"; quorate_end_step "$_exit"'`;
/** If the step has replaced its trap or the descriptors of the shell, that opens after it, with the job's variables. */
export const AFTER_STEPS = `if ${IS_COPY} && ! _continues; then ${END_STEP}; exit "$_exit"; fi`;
