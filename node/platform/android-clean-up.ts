/**
 * Before a test run changes a device, it puts a script there that undoes the changes and then deletes itself. The next
 * holder of the device runs that first, so it does not matter how the run or its machine has ended.
 */
export const CLEAN_UP_SCRIPT = '/data/local/tmp/quorate-clean-up';
export const CLEANED_UP = 'QUORATE_CLEAN';
/** For the shell of a device. Old ones have no exit codes, so it prints `CLEANED_UP` unless the script exits early. */
export const CLEAN_UP_COMMAND = `eval "$(cat ${CLEAN_UP_SCRIPT} 2>/dev/null)"; echo ${CLEANED_UP}`;
