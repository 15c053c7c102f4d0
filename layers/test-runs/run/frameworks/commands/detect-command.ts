import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import type { Detect, Framework, FrameworkRequest, Script } from '../common/framework.ts';
import { findProgram, mayBeValue } from '../common/invocation.ts';
import { detectCtest } from '../cpp/ctest.ts';
import { detectGoogleTest } from '../cpp/googletest.ts';
import { detectCoverageTool } from './coverage-tool.ts';
import { findLaunchers } from './find-launchers.ts';
import { noticingNewEnvironment } from './new-environment.ts';
import { detectNox } from './nox.ts';
import { startsOwnProgram } from './own-program.ts';
import { shapeOf } from './script-steps.ts';
import { scriptFramework } from './script.ts';
import { detectTox } from './tox.ts';
import { unchanged } from './unchanged.ts';
import { orWhole, undivided } from './whole-command.ts';

/**
 * The variables that describe a machine. Their values on a worker would mislead the programs that detection starts on
 * this machine.
 */
const OF_MACHINE = /^(PATH|HOME|TMPDIR|XDG_\w+|(DY)?LD_\w+)$/;

const ALL_PACKAGES = /^(--?ws|--workspaces|--include-workspace-root|-r|--recursive)$/;

/**
 * Returns the framework for any command: the framework that the command names, or else one that runs it as a script.
 * @param detect detects the frameworks themselves
 */
export async function detectCommand(request: FrameworkRequest, detect: Detect): Promise<Framework> {
  const detectAny: Detect = async (inner) => {
    const found =
      (await detectCoverageTool(inner, detect)) ??
      (inner.name === null ? (detectTox(inner) ?? detectNox(inner)) : null) ??
      (await detect(inner));
    return found && noticingNewEnvironment(found);
  };
  const isScript = runsScripts(request.command) || runsInSeveralPackages(request) || startsOwnProgram(request);
  const direct = request.name === null && isScript ? null : await orWhole(detectAny)(request);
  const framework =
    direct ?? detectCtest(request, (reason) => undivided(request, reason)) ?? (await detectGoogleTestInScript(request));
  if (framework !== null) return { ...framework, launchers: findLaunchers(request.command, request.folder) };
  const detectStart: Script['detect'] = async ({ command, folder, env, runsAll }, id) => {
    const ofWorker = Object.entries(env).filter(([name]) => !OF_MACHINE.test(name));
    const ofUser = Object.entries(request.env ?? {}).filter(([name]) => OF_MACHINE.test(name));
    const place = { folder: resolve(request.folder, folder), env: Object.fromEntries([...ofWorker, ...ofUser]) };
    const ofStart = { ...request, ...place, command, name: null, isFollowed: true, runsAll };
    const found = await detectAny(ofStart);
    return runsAll && found?.observer ? unchanged(ofStart, found, id) : found;
  };
  return scriptFramework(request, detectStart);
}

/**
 * A program of GoogleTest has no hook that could intercept it. So it replaces a script that does nothing but start it.
 */
async function detectGoogleTestInScript(request: FrameworkRequest): Promise<Framework | null> {
  const command = request.name === null ? shapeOf(request.command, request).equivalent : null;
  return command?.[0]?.startsWith('./') ? await orWhole(detectGoogleTest)({ ...request, command }) : null;
}

/**
 * Returns whether the command runs a script of a package or a target of make. In `yarn jest` or `uv run make pytest`,
 * the name of a framework may be that of such a script or target.
 */
function runsScripts(command: readonly string[]): boolean {
  const found = findProgram(command, /^(p?npm|yarn|g?make)$/);
  return found !== null && found.args[0] !== 'exec';
}

/** Returns whether a package manager starts its program once in each of several packages. */
function runsInSeveralPackages({ command, folder }: FrameworkRequest): boolean {
  const { program = [], args = [] } = findProgram(command, /^(p?npm|npx)$/) ?? {};
  // Unlike the others, npm also reads the options after the program.
  const isEnd = (word: string, at: number): boolean =>
    basename(program.at(-1) ?? '') === 'npm'
      ? word === '--'
      : word !== 'exec' && !word.startsWith('-') && !mayBeValue([...program, ...args.slice(0, at)]);
  const end = args.findIndex(isEnd);
  const options = (end < 0 ? args : args.slice(0, end)).flatMap((word) => word.split('='));
  const chosen = options.filter((_, at) => /^(-w|--workspace|-F|--filter)$/.test(options[at - 1] ?? ''));
  const isParent = (path: string): boolean =>
    existsSync(resolve(folder, path)) && !existsSync(resolve(folder, path, 'package.json'));
  return chosen.length > 1 || chosen.some(isParent) || options.some((word) => ALL_PACKAGES.test(word));
}
