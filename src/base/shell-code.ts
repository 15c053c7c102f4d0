/**
 * Returns the text of a `.sh` file without empty lines and comments, because scripts travel in arguments and in the log
 * of the cluster. The file must therefore have no such line within a string or a here-document.
 */
export function shellCode(file: string): string {
  return file
    .split('\n')
    .filter((line) => !/^\s*(#|$)/.test(line))
    .join('\n');
}
