import { Lexer } from 'yaml';

/** Private members of the lexer. The tests of `parseYaml` fail if an update of the package changes them. */
interface LexerState {
  indentNext: number;
  parseQuotedScalar(): Generator<string, unknown>;
  parseFlowCollection(): Generator<string, unknown>;
}

/**
 * A lexer that ignores indentation between quotes and between brackets. The standard forbids that and the package has
 * no option for it, but GitLab does it, and long conditions and lists in real files depend on it.
 */
export function lenientLexer(): Lexer {
  const lexer = new Lexer();
  const state = lexer as unknown as LexerState;
  for (const method of ['parseQuotedScalar', 'parseFlowCollection'] as const) {
    const parse = state[method].bind(state);
    state[method] = function* () {
      const { indentNext } = state;
      state.indentNext = 0;
      const next = yield* parse();
      state.indentNext = indentNext;
      return next;
    };
  }
  return lexer;
}
