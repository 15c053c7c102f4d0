/**
 * The value of a setting or a token as it is meant. Files with variables that were written on Windows add a carriage
 * return, and programs that read such files without a shell keep the quotation marks around values.
 */
export function plainValue(text: string): string {
  const line = text.replace(/[\r\n]+$/, '');
  return /^(["'])(.*)\1$/.exec(line)?.[2] ?? line;
}
