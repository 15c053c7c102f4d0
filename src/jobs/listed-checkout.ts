// A pipeline job that lists its inputs may lack `.git`, `.gitignore` and the variables of its ref. `quorate test`
// reads the committed files and the branch from the following file and label instead.

/**
 * Appended to the path of such a checkout, this names a file with the paths that the checkout had at first. Each begins
 * with `./` and ends with a NUL.
 */
export const CHECKOUT_LIST_SUFFIX = '.tmp/quorate-checkout';

/** The label with the branch or tag of such a job. */
export const REF_NAME_LABEL = 'ref.name';
