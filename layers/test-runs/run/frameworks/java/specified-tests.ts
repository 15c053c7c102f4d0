import type { FinalPart } from '../common/framework.ts';

/**
 * Returns whether this value of `-Dtest` may select the class. The answer only decides which classes are worth a batch:
 * Surefire applies the value itself, and a class that is not listed runs with the other classes.
 */
export function maySelect(value: string, className: string): boolean {
  const wanted = value.split(',').flatMap((pattern) => (pattern.trim().startsWith('!') ? [] : pattern.trim()));
  return (
    wanted.length === 0 || wanted.some((pattern) => pattern.includes('%') || expressionOf(pattern).test(className))
  );
}

function expressionOf(pattern: string): RegExp {
  const glob = pattern.replace(/#.*/s, '').replace(/\.(java|class)$/, '') || '*';
  const source = glob.replaceAll(/\*+\/?|\W/g, (token) => (token.startsWith('*') ? '.*' : '.'));
  return new RegExp(`(^|\\.)${source}$`);
}

/**
 * Returns whether some execution has run no case in any batch. Surefire fails an execution in which `-Dtest` selects
 * nothing, which no single batch can know. So the extension turns that check off, and leaves a file for each such
 * execution that says whether it has run a case.
 */
export function hasEmptyExecution(parts: readonly FinalPart[]): boolean {
  const files = parts.flatMap((part) => Object.entries(part));
  const executions = Map.groupBy(files, ([name]) => name);
  return executions.values().some((own) => own.every(([, text]) => text !== 'ran'));
}
