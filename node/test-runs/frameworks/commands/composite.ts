import { quote } from '../../../../src/base/text.ts';
import type { Framework, Step } from '../common/framework.ts';
import { type Piece, scriptIn } from './piece.ts';
import { withReasonFirst } from './sub-steps.ts';

/** What a command runs. */
export interface Plan {
  readonly before: readonly Piece[];
  readonly tests: Extract<Piece, { role: 'tests' }>;
  readonly after: readonly Piece[];
}

/** The tests get the variables of their script. The other commands run once, before and after them. */
export function compositeFramework({ before, tests: { scope, framework }, after }: Plan): Framework {
  const scoped = (step: Step): Step => ({ ...step, script: scriptIn(scope, step.script) });
  const build = inSequence([...before.map(stepBefore), ...(framework.build ? [scoped(framework.build)] : [])]);
  const conclude: Framework['conclude'] = (finals) => {
    const check = framework.conclude?.(finals);
    return inSequence([...(check ? [withReasonFirst(scoped(check), ':')] : []), ...after.map(stepAfter)]);
  };
  return {
    ...framework,
    ...(build && { build }),
    ...(before.length > 0 && { buildName: 'running the commands before the tests' }),
    list: scoped(framework.list),
    run: (tests) => scoped(framework.run(tests)),
    ...((framework.conclude !== undefined || after.length > 0) && { conclude }),
  };
}

function stepBefore(piece: Piece): Step {
  const { scope, text } = piece;
  const failure = `code=$?; ${printFailure(piece)}; exit $code`;
  return { script: `printf '> %s\\n' ${quote(text)}\n(eval ${quote(scriptIn(scope, text))}) || { ${failure}; }` };
}

function stepAfter(piece: Piece): Step {
  return withReasonFirst({ script: scriptIn(piece.scope, piece.text) }, printFailure(piece));
}

function printFailure({ text }: Piece): string {
  return `printf '%s failed with exit code %s\\n' ${quote(`\`${text}\``)} $code`;
}

/** At most one of the steps has files. */
function inSequence(steps: readonly Step[]): Step | null {
  if (steps.length === 0) return null;
  return {
    script: steps.map(({ script }) => `(eval ${quote(script)}) || exit`).join('\n'),
    files: steps.find(({ files }) => files)?.files ?? {},
  };
}
