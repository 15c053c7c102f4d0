import { existsSync, globSync } from 'node:fs';
import { basename, delimiter, dirname, join, resolve } from 'node:path';
import { runTool } from '../../../../node/platform/run-tool.ts';
import { foldersFrom, isWithin } from './copied-folders.ts';

/** Matches the file name of a Python interpreter. */
export const PYTHON = /^(?:python|pypy)[\d.]*$/;
/** How long a program on this machine may take to answer a question about its version or its paths. */
export const ASK_TIMEOUT_MS = 10_000;
/** A script that prints the folders from which Python imports, with those of setuptools' editable installations. */
const IMPORT_PATHS = `import os, sys
finders = [module for name, module in sys.modules.items() if name.startswith('__editable__')]
mapped = [os.path.dirname(path) for one in finders for name, path in getattr(one, 'MAPPING', {}).items()
          if os.path.splitext(os.path.basename(path))[0] == name]
print('\\n'.join(filter(None, sys.path + mapped)))`;

/** Returns whether a folder is a Python virtual environment. */
export function isVirtualEnvironment(folder: string): boolean {
  return existsSync(join(folder, 'pyvenv.cfg'));
}

/** Returns the virtual environment that contains a program, given by its absolute path, or null if none does. */
export function environmentOfProgram(program: string): string | null {
  const bin = dirname(program);
  return basename(bin) === 'bin' && isVirtualEnvironment(dirname(bin)) ? dirname(bin) : null;
}

/**
 * Returns the virtual environments that are activated or that the command names, by their paths with symlinks
 * unresolved.
 */
export function environmentsInUse(
  { root, folder }: { readonly root: string; readonly folder: string },
  command: readonly string[],
  env: NodeJS.ProcessEnv,
): readonly string[] {
  const onPath = (env['PATH'] ?? '').split(delimiter).map((bin) => resolve(folder, bin, 'python'));
  const named = command.filter((word) => word.includes('bin/')).map((word) => resolve(folder, word));
  const findsItsOwn = command.some((word) => /^(?:uv|poetry|pdm|pipenv|make)$/.test(basename(word)));
  const nearby = findsItsOwn ? foldersFrom(folder).filter((path) => isWithin(path, root)) : [];
  const programs = [...named, ...onPath, ...nearby.map((path) => join(path, '.venv/bin/python'))];
  return [...new Set(programs.flatMap((program) => environmentOfProgram(program) ?? []))];
}

/** Returns the files of a virtual environment that contain absolute paths, relative to it. */
export function filesWithPaths(environment: string): readonly string[] {
  const packages = ['*.pth', '*.egg-link', '__editable__*.py', '*.dist-info/direct_url.json'];
  return globSync(['pyvenv.cfg', 'bin/*', ...packages.map((name) => `lib/*/site-packages/${name}`)], {
    cwd: environment,
  });
}

/** Returns the Python interpreter that a command names, or `python3` if it names none. */
export function pythonOf(command: readonly string[]): string {
  return command.find((word) => PYTHON.test(basename(word))) ?? 'python3';
}

/** Returns where the Python of a command finds modules, apart from PYTHONPATH, or nothing if it cannot be started. */
export async function importPathsOf(
  command: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): Promise<readonly string[]> {
  const options = { cwd, env: { ...env, PYTHONPATH: '' }, timeoutMs: ASK_TIMEOUT_MS };
  const { stdout } = await runTool([pythonOf(command), '-c', IMPORT_PATHS], options);
  return stdout.toString().split('\n').filter(Boolean);
}
