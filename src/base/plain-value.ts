/**
 * Strips what environment files add to a value: a carriage return if they were written on Windows, and quotation marks
 * if they are read without a shell.
 */
export function plainValue(text: string): string {
  const line = text.replace(/[\r\n]+$/, '');
  return /^(["'])(.*)\1$/.exec(line)?.[2] ?? line;
}
