import { UsageError } from '../../../node/client/usage-error.ts';
import { detectCommand } from './frameworks/commands/detect-command.ts';
import type { Detect, Framework, FrameworkRequest } from './frameworks/common/framework.ts';
import { findProgram } from './frameworks/common/invocation.ts';
import { genericFramework, findPlaceholders } from './frameworks/generic/generic.ts';
import { detectGo } from './frameworks/go/go.ts';
import { detectGoogleTest } from './frameworks/cpp/googletest.ts';
import { detectParallelCtest } from './frameworks/cpp/parallel-ctest.ts';
import { detectGradle } from './frameworks/java/gradle.ts';
import { detectMaven } from './frameworks/java/maven.ts';
import { JAVASCRIPT_FRAMEWORK } from './frameworks/javascript/node-plugin.ts';
import { detectNodeTest } from './frameworks/javascript/node-test.ts';
import { detectPlaywright } from './frameworks/javascript/playwright.ts';
import { detectJest, detectMocha, detectVitest } from './frameworks/javascript/tools.ts';
import { detectDjango, detectPytest, detectUnittest } from './frameworks/python.ts';
import { detectRails } from './frameworks/ruby/rails.ts';
import { detectRSpec } from './frameworks/ruby/rspec.ts';
import { detectCargoTest } from './frameworks/rust/cargo-test.ts';
import { detectNextest } from './frameworks/rust/nextest.ts';

const ASSIGNMENT = /^[A-Za-z_]\w*=/;

/** The detector of each framework, by its name for `--framework`, in the order in which they are tried. */
const FRAMEWORKS: Readonly<Record<string, Detect>> = {
  pytest: detectPytest,
  unittest: detectUnittest,
  django: detectDjango,
  vitest: detectVitest,
  jest: detectJest,
  mocha: detectMocha,
  playwright: detectPlaywright,
  node: detectNodeTest,
  rspec: detectRSpec,
  rails: detectRails,
  go: detectGo,
  maven: detectMaven,
  gradle: detectGradle,
  cargo: detectCargoTest,
  nextest: detectNextest,
  ctest: detectParallelCtest,
  gtest: detectGoogleTest,
};

/**
 * Returns the framework that lists and runs the tests of a command.
 * @throws UsageError if the framework is unknown, or the flags contradict each other
 */
export async function detectFramework(request: FrameworkRequest): Promise<Framework> {
  const { name, list } = request;
  const command = ASSIGNMENT.test(request.command[0] ?? '') ? ['env', ...request.command] : request.command;
  if (list !== null) {
    if (name !== null) throw new UsageError('--list cannot be used with --framework', 'remove one of them');
    return genericFramework(command, list);
  }
  const next = `use --framework with one of ${Object.keys(FRAMEWORKS).join(', ')}, or --list with a command that prints one test per line`;
  const candidates = Object.entries(FRAMEWORKS).filter(([known]) => name === null || known === name);
  if (candidates.length === 0) throw new UsageError(`unknown framework ${name}`, next);
  const detect: Detect = async (inner) => {
    for (const [, candidate] of candidates) {
      const framework = await candidate(inner);
      if (framework !== null) return framework;
    }
    return null;
  };
  if (name === null && findPlaceholders(command).size > 0) throw new UsageError('placeholders need --list', next);
  // The name of a JavaScript framework is ignored if the command uses make, c8 or nyc: make does not pass on the flags
  // that the framework needs, and c8 and nyc would check the coverage of each batch by itself.
  const isHidden = JAVASCRIPT_FRAMEWORK.test(name ?? '') && findProgram(command, /^(g?make|c8|nyc)$/) !== null;
  return await detectCommand({ ...request, command, name: isHidden ? null : name }, detect);
}
