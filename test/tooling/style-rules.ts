// The rules of CONTRIBUTING.md#style that oxlint does not have. They are not a plugin of oxlint, because plugins reserve
// more memory than a small machine has.
import {
  type ArrayExpression,
  type CallExpression,
  type Comment,
  type Node,
  parseSync,
  type Span,
  Visitor,
} from 'oxc-parser';

export interface StyleProblem {
  readonly line: number;
  readonly message: string;
}

interface Finding {
  readonly offset: number;
  readonly message: string;
}

const PACKED_DECLARATION = 'give each value a declaration or an assignment of its own';
const PACKED_ASSERTION = 'give each value an assertion of its own';
const SWALLOWED_ERROR = 'say in a comment why the error can be ignored';
const PRONOUN = 'begin the comment with its subject, not with a pronoun or "Of"';

const BEGINS_WITH_PRONOUN = /^[\s*]*(?:It|Its|They|Their|Those|Of)\b/;
const COMPARISONS = new Set(['toEqual', 'toStrictEqual', 'toMatchObject']);
/** Building the syntax tree takes most of the time, and most files cannot break a rule that needs one. */
const MAY_PACK_VALUES = /\] = \[|expect\(\s*\[/;
const MAY_SWALLOW_ERRORS = /catch \{|\.catch\(\s*\(\)/;

/** @param path relative to the root of the project. Tests may ignore errors without a comment. */
export function findStyleProblems(path: string, text: string): readonly StyleProblem[] {
  const parsed = parseSync(path, text);
  const findings = findPronouns(text, parsed.comments);
  const report = ({ start }: Span, message: string): void => void findings.push({ offset: start, message });
  if (MAY_PACK_VALUES.test(text)) visitPackedValues(text, report).visit(parsed.program);
  if (!path.startsWith('test/') && MAY_SWALLOW_ERRORS.test(text))
    visitSwallowedErrors(text, parsed.comments, report).visit(parsed.program);
  return findings.map(({ offset, message }) => ({ line: text.slice(0, offset).split('\n').length, message }));
}

function findPronouns(text: string, comments: readonly Comment[]): Finding[] {
  const continuesPrevious = (comment: Comment, previous: Comment | undefined): boolean =>
    previous?.type === 'Line' && /^\n *$/.test(text.slice(previous.end, comment.start));
  return comments
    .filter((comment, at) => BEGINS_WITH_PRONOUN.test(comment.value) && !continuesPrevious(comment, comments[at - 1]))
    .map(({ start }) => ({ offset: start, message: PRONOUN }));
}

function visitPackedValues(text: string, report: (node: Span, message: string) => void): Visitor {
  const sortedTexts = (nodes: readonly (Span | null)[]): string =>
    String(nodes.map((node) => text.slice(node?.start, node?.end)).toSorted());
  return new Visitor({
    VariableDeclarator(node) {
      if (node.id.type === 'ArrayPattern' && isTuple(node.init)) report(node, PACKED_DECLARATION);
    },
    AssignmentExpression(node) {
      if (node.left.type !== 'ArrayPattern' || !isTuple(node.right)) return;
      const isSwap = sortedTexts(node.left.elements) === sortedTexts(node.right.elements);
      if (!isSwap) report(node, PACKED_DECLARATION);
    },
    CallExpression(node) {
      if (isTuple(comparedValue(node)) && isTuple(node.arguments[0])) report(node, PACKED_ASSERTION);
    },
  });
}

/** Whether the node is an array that lists several values one by one. */
function isTuple(node: Node | null | undefined): node is ArrayExpression {
  if (node?.type !== 'ArrayExpression' || node.elements.length < 2) return false;
  return node.elements.every((element) => element?.type !== 'SpreadElement');
}

/** Returns the `actual` of a call such as `expect(actual).toEqual(expected)`. */
function comparedValue({ callee }: CallExpression): Node | undefined {
  if (callee.type !== 'MemberExpression' || callee.property.type !== 'Identifier') return undefined;
  const { object, property } = callee;
  if (!COMPARISONS.has(property.name) || object.type !== 'CallExpression') return undefined;
  return object.callee.type === 'Identifier' && object.callee.name === 'expect' ? object.arguments[0] : undefined;
}

/** A handler swallows an error if it has no parameter and only returns a constant, or nothing. */
function visitSwallowedErrors(
  text: string,
  comments: readonly Comment[],
  report: (node: Span, message: string) => void,
): Visitor {
  const enclosing: Span[] = [];
  const enter = (node: Span): void => void enclosing.push(node);
  const leave = (): void => void enclosing.pop();
  const expectReason = (handler: Span): void => {
    const { start, end } = enclosing.at(-1) ?? handler;
    const lineStart = text.lastIndexOf('\n', start);
    const isExplained = comments.some((comment) => comment.end >= lineStart && comment.start < end);
    if (!isExplained) report(handler, SWALLOWED_ERROR);
  };
  return new Visitor({
    ExpressionStatement: enter,
    'ExpressionStatement:exit': leave,
    VariableDeclaration: enter,
    'VariableDeclaration:exit': leave,
    ReturnStatement: enter,
    'ReturnStatement:exit': leave,
    TryStatement: enter,
    'TryStatement:exit': leave,
    CatchClause(node) {
      if (node.param === null && isConstant(node.body)) expectReason(node);
    },
    CallExpression({ callee, arguments: [handler] }) {
      if (callee.type !== 'MemberExpression' || !text.endsWith('.catch', callee.end)) return;
      if (handler?.type === 'ArrowFunctionExpression' && handler.params.length === 0 && isConstant(handler.body))
        expectReason(handler);
    },
  });
}

function isConstant(node: Node | null): boolean {
  switch (node?.type) {
    case undefined:
    case 'Literal':
    case 'ContinueStatement':
      return true;
    case 'Identifier':
      return node.name === 'undefined';
    case 'ArrayExpression':
      return node.elements.length === 0;
    case 'BlockStatement':
      return node.body.every(isConstant);
    case 'ReturnStatement':
      return isConstant(node.argument);
    default:
      return false;
  }
}

/** Returns the files that declare each exported type, interface or class whose name has several declarations. */
export function findSharedTypeNames(texts: ReadonlyMap<string, string>): ReadonlyMap<string, readonly string[]> {
  const files = new Map<string, string[]>();
  for (const [path, text] of texts) {
    for (const [, name = ''] of text.matchAll(/^export (?:abstract )?(?:interface|type|class) (\w+)/gm))
      files.getOrInsert(name, []).push(path);
  }
  return new Map([...files].filter(([, paths]) => paths.length > 1));
}
