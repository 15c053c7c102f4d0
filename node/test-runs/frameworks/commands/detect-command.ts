import type { Detect, Framework, FrameworkRequest } from '../common/framework.ts';
import { findProgram, shellWords } from '../common/invocation.ts';
import { detectCtest } from '../cpp/ctest.ts';
import { detectCoverageTool } from './coverage-tool.ts';
import { compositeFramework, type Plan } from './composite.ts';
import { CommandDivider, noticesOf } from './divide-command.ts';
import { MAKEFILES } from './make.ts';
import { detectNox } from './nox.ts';
import { NotDivided } from '../common/not-divided.ts';
import { literalWords, textOf } from './shell-chain.ts';
import { detectTox } from './tox.ts';
import { orWhole, textOfFiles, wholeCommand } from './whole-command.ts';

const PACKAGE_MANAGER = /^(npm|pnpm|yarn)$/;
/** The files that say what these programs run. */
const SOURCES = [
  [/^g?make$/, MAKEFILES],
  [/^nox$/, ['noxfile.py']],
] as const;

/**
 * Any command: one of a framework, one that runs others, or else one that runs whole.
 * @param detect knows the frameworks @param advice how to divide a command that is unknown
 */
export async function detectCommand(request: FrameworkRequest, detect: Detect, advice: string): Promise<Framework> {
  const { command, folder } = request;
  const detectAny = orWhole(
    async (inner) =>
      (await detectCoverageTool(inner, detect)) ?? detectTox(inner) ?? detectNox(inner) ?? (await detect(inner)),
  );
  const ctest = detectCtest(request);
  if (ctest !== null) return (await detectAny(request)) ?? ctest;
  const divider = new CommandDivider(detectAny, request);
  const whole = (reason: string): Framework => {
    const id = textOf(literalWords(command));
    const files = SOURCES.flatMap(([program, names]) => (findProgram(command, program) === null ? [] : names));
    const source = [id, ...divider.sources, textOfFiles(folder, files)].join('\n');
    const framework = wholeCommand({ id, script: shellWords(command), source, folder }, reason);
    return withPackages({ ...framework, generated: [...divider.generated] }, request);
  };
  try {
    const plan = await divider.plan();
    if (plan === null) return (await detectAny(request)) ?? whole(`its framework is unknown; to divide it, ${advice}`);
    return { ...frameworkOf(plan, request), generated: [...divider.generated] };
  } catch (error) {
    if (!(error instanceof NotDivided)) throw error;
    return whole(error.message);
  }
}

/**
 * A script of a package that only calls the framework that the user has named. Null: the command is a wrapper, which
 * runs as it is for each batch.
 */
export async function detectScriptOf(request: FrameworkRequest, detect: Detect): Promise<Framework | null> {
  if (findProgram(request.command, PACKAGE_MANAGER) === null) return null;
  try {
    const plan = await new CommandDivider(orWhole(detect), { ...request, name: null }).plan();
    if (plan?.parts.length !== 1) return null;
    const event = plan.parts[0]?.scope.env['npm_lifecycle_event'];
    const isHook = ({ scope }: Plan['before'][number]): boolean => {
      const own = scope.env['npm_lifecycle_event'] ?? '';
      return own !== event && /^(pre|post)/.test(own);
    };
    return [...plan.before, ...plan.after].every(isHook) ? frameworkOf(plan, request) : null;
  } catch (error) {
    if (error instanceof NotDivided) return null;
    throw error;
  }
}

function frameworkOf(plan: Plan, request: FrameworkRequest): Framework {
  const framework = compositeFramework(plan);
  return withPackages({ ...framework, notices: [...noticesOf(plan), ...(framework.notices ?? [])] }, request);
}

function withPackages(framework: Framework, { command }: FrameworkRequest): Framework {
  if (findProgram(command, /^(np[mx]|pnp[mx]|yarn|node)$/) === null) return framework;
  return { ...framework, installed: [...new Set(['node_modules', ...(framework.installed ?? [])])] };
}
