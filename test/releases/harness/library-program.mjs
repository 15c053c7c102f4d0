// For programs that use a library of Quorate: `node PROGRAM MODULE CLIENT` prints the names that MODULE exports, and
// then one line for each expectation. session.py compares them. CLIENT is `quorate/client` of the same version.
import { pathToFileURL } from 'node:url';

export const library = await import(pathToFileURL(process.argv[2]).href);
/** Differs between the runs of a program against one cluster. */
export const run = process.env.RUN.replaceAll(/\W/g, '-');

export function expect(what, expected, actual = null) {
  console.log(JSON.stringify({ what, expected, actual }));
}

console.log(JSON.stringify(Object.keys(library)));
