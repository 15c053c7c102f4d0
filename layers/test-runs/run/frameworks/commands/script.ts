import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isVirtualEnvironment } from '../../project/python-environments.ts';
import type { Framework, FrameworkRequest, Script } from '../common/framework.ts';
import { commandText, findProgram, shellWords } from '../common/invocation.ts';
import { expectingOwnBuilds } from '../cpp/ctest.ts';
import { observingRSpec } from '../ruby/rspec.ts';
import { findLaunchers, findLaunchersOfProject } from './find-launchers.ts';
import { findWorkspaces, outdatingBuilds } from '../rust/earlier-builds.ts';
import { MAKEFILES } from './makefile.ts';
import { mayObserveRuby, observingRuby } from './observe-ruby.ts';
import { reachableCode } from './reachable-code.ts';
import { scriptsOfPackage, shapeOf } from './script-steps.ts';
import { textOfFiles, variablesWithDefault, wholeCommand } from './whole-command.ts';

const ENVIRONMENTS = ['venv', '.venv', 'env'];
/** Matches jest's flag after its name. Only the long one is recognized elsewhere, as in `npm test -- --onlyFailures`. */
const ONLY_FAILURES = /\bjest\b[^;&|\n]* -f\b|--only-?failures\b/i;

/** Returns the framework for a command that runs unchanged, while the frameworks that it starts are divided. */
export function scriptFramework(request: FrameworkRequest, detect: Script['detect']): Framework {
  const { command, folder, needsList } = request;
  const id = commandText(command);
  const source = [id, ...sourcesOf(request)].join('\n');
  const words = source.split(/[^\w.]/);
  const named = findLaunchers(command, folder);
  const { hasOtherSteps, lastStart } = shapeOf(command, request);
  const code = reachableCode(command, folder);
  const text = `${source}\n${code}`;
  const whole = wholeCommand({ id, script: shellWords(command), source, code, folder, needsList }, null);
  const observesRuby = mayObserveRuby(folder, text);
  const workspaces = findWorkspaces(folder);
  const mayUseCargo = /\bcargo\b/i.test(text) || workspaces.length > 0;
  const framework: Framework = {
    ...whole,
    run(tests) {
      const own = whole.run(tests);
      const step = mayUseCargo ? outdatingBuilds(own, workspaces.length > 0 ? workspaces : ['.']) : own;
      // shim.sh loads this observer into an RSpec that runs by itself.
      const withRSpec = { ...step, files: { ...step.files, ...observingRSpec(id) } };
      return observesRuby ? observingRuby(withRSpec) : withRSpec;
    },
    script: {
      id,
      detect,
      hasOtherSteps,
      lastStart,
      mayUseCargo,
      untouchedVariables: needsList === true ? [] : variablesWithDefault(text),
      rereadsFailures: text.includes('jest') && ONLY_FAILURES.test(text),
    },
    // Workers get a virtual environment only if the command uses it.
    installed: ENVIRONMENTS.filter((name) => words.includes(name) && isVirtualEnvironment(join(folder, name))),
    launchers: named.length > 0 ? named : findLaunchersOfProject(folder),
  };
  return existsSync(join(folder, 'CMakeLists.txt')) ? expectingOwnBuilds(framework, request) : framework;
}

/**
 * Returns the texts that the command is likely to run. They decide what is uploaded and returned, but not what is
 * divided.
 */
function sourcesOf({ command, folder }: FrameworkRequest): readonly string[] {
  if (findProgram(command, /^g?make$/) !== null) return [textOfFiles(folder, MAKEFILES)];
  if (findProgram(command, /^(p?npm|yarn)$/) === null) return [];
  const scripts = scriptsOfPackage(folder);
  const texts = new Set([command.join(' ')]);
  // The loop also visits the scripts that it adds.
  for (const text of texts) {
    for (const word of text.split(/\s+/)) if (typeof scripts[word] === 'string') texts.add(scripts[word]);
  }
  return [...texts];
}
