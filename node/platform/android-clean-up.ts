/**
 * The path of a script on an Android device that undoes the changes of a test run and then deletes itself. A run puts
 * it there before it changes the device. The next holder of the device runs it first, so it does not matter how the run
 * or its machine has ended.
 */
export const CLEAN_UP_SCRIPT = '/data/local/tmp/quorate-clean-up';
/** The marker that `CLEAN_UP_COMMAND` prints on success. */
export const CLEANED_UP = 'QUORATE_CLEAN';
/**
 * The command that runs the script in the shell of a device. Old devices report no exit codes, so the command prints
 * `CLEANED_UP` unless the script exits early.
 */
export const CLEAN_UP_COMMAND = `eval "$(cat ${CLEAN_UP_SCRIPT} 2>/dev/null)"; echo ${CLEANED_UP}`;
