// The job of a pipeline that lists its inputs may lack `.git`, `.gitignore` and the variables of its ref. These names
// tell the commands in it what those would.

/**
 * Appended to the path of such a checkout, this names a file with the paths that the checkout had at first. Each begins
 * with `./` and ends with a NUL.
 */
export const CHECKOUT_LIST_SUFFIX = '.tmp/quorate-checkout';

/** The label with the branch or tag of such a job. */
export const REF_NAME_LABEL = 'ref.name';
