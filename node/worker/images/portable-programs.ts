import { chmod, mkdir, realpath, symlink, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { quote } from '../../../src/base/text.ts';
import { HELPER_FOLDERS, START_NODE } from '../../../src/jobs/isolation.ts';
import { OPEN_FOLDER_MODE } from '../../platform/attempts/attempt-layout.ts';

/** The files of the machine that a helper's image has, by their paths on the machine. */
export interface CopiedPrograms {
  readonly commands: readonly CopiedProgram[];
  /** The programs from the folder of `git --exec-path`. */
  readonly gitCommands: readonly CopiedProgram[];
  readonly libraries: readonly string[];
  /** The dynamic loader of this process's Node.js. */
  readonly nodeLoader: string | undefined;
  readonly gitTemplates: string | undefined;
  /** The file with the certificate authorities. */
  readonly authorities: string | undefined;
}

export interface CopiedProgram {
  readonly path: string;
  /** The dynamic loader. A script or a static program has none. */
  readonly loader: string | undefined;
}

const { image: IMAGE, programs: PROGRAMS } = HELPER_FOLDERS;
const PORTABLE = dirname(PROGRAMS);
const GIT_COMMANDS = `${PORTABLE}/git-core`;
const LIBRARIES = `${PORTABLE}/lib`;
/** Links that give the programs their names, by which a program such as BusyBox decides what to do. */
const NAMED = `${PORTABLE}/libexec`;
const GIT_SETTINGS = `${PORTABLE}/gitconfig`;

/**
 * Adds `HELPER_FOLDERS.programs` to a helper's image. These commands work in the container of any other image, because
 * they start each program with the loader and the libraries of the machine, whatever the C library of that container.
 * @param root the folder of the image on the machine
 */
export async function addPortablePrograms(root: string, copied: CopiedPrograms): Promise<void> {
  const onMachine = (path: string): string => join(root, path.slice(IMAGE.length));
  const write = async (path: string, text: string, mode: number): Promise<void> => {
    await writeFile(onMachine(path), text);
    await chmod(onMachine(path), mode);
  };
  const link = async (folder: string, paths: readonly string[]): Promise<void> => {
    for (const [name, path] of new Map(paths.map((each) => [basename(each), each])))
      await symlink(`../..${await realpath(path)}`, onMachine(`${folder}/${name}`));
  };
  for (const folder of [PORTABLE, PROGRAMS, GIT_COMMANDS, LIBRARIES, NAMED]) {
    await mkdir(onMachine(folder));
    await chmod(onMachine(folder), OPEN_FOLDER_MODE);
  }
  await link(LIBRARIES, copied.libraries);
  await link(
    NAMED,
    [...copied.gitCommands, ...copied.commands].map(({ path }) => path),
  );

  const templates = copied.gitTemplates && IMAGE + (await realpath(copied.gitTemplates));
  const authorities = copied.authorities && IMAGE + (await realpath(copied.authorities));
  const variables = defaultVariables(templates, authorities);
  const trust = authorities === undefined ? '' : `[http]\nsslCAInfo = ${authorities}\n`;
  await write(GIT_SETTINGS, `${trust}[include]\npath = /etc/gitconfig\n`, 0o644);
  await write(`${PROGRAMS}/${START_NODE}`, `#!/bin/sh\nexec ${loaderCommand(copied.nodeLoader)}"$@"\n`, 0o755);
  for (const program of copied.commands)
    await write(`${PROGRAMS}/${basename(program.path)}`, starterOf(program, variables), 0o755);
  for (const program of copied.gitCommands) {
    const path = `${GIT_COMMANDS}/${basename(program.path)}`;
    // Git's scripts include each other from this folder, so they must be there themselves.
    if (program.loader === undefined) await link(GIT_COMMANDS, [program.path]);
    else await write(path, starterOf(program, variables), 0o755);
  }
}

type VariablesByProgram = Readonly<Record<string, Readonly<Record<string, string | undefined>>>>;

/**
 * Returns the variables by which the programs find their files. Git gets the authorities as a setting of the system,
 * because `GIT_SSL_CAINFO` would override the settings of the user.
 */
function defaultVariables(templates: string | undefined, authorities: string | undefined): VariablesByProgram {
  return {
    curl: { CURL_CA_BUNDLE: authorities },
    git: { GIT_EXEC_PATH: GIT_COMMANDS, GIT_TEMPLATE_DIR: templates },
    'git-lfs': { SSL_CERT_FILE: authorities },
    'git-remote-http': { GIT_CONFIG_SYSTEM: GIT_SETTINGS },
    'git-remote-https': { GIT_CONFIG_SYSTEM: GIT_SETTINGS },
  };
}

/** Returns the script that starts a program. The variables that its caller has set stay as they are. */
function starterOf({ path, loader }: CopiedProgram, variables: VariablesByProgram): string {
  const name = basename(path);
  const exports = Object.entries(variables[name] ?? {}).flatMap(([key, value]) =>
    value === undefined ? [] : `[ "$${key}" ] || export ${key}=${quote(value)}`,
  );
  const start = `${loaderCommand(loader)}${NAMED}`;
  // A library that the image preloads may need a newer C library than the machine has.
  const preload = `[ -z "$LD_PRELOAD" ] || ${start}/bash --version >/dev/null 2>&1 || unset LD_PRELOAD`;
  const checks = loader === undefined ? [] : [preload];
  return ['#!/bin/sh', ...exports, ...checks, `exec ${start}/${name} "$@"`, ''].join('\n');
}

/** Returns the beginning of a command that runs the rest with the libraries of the machine. */
function loaderCommand(loader: string | undefined): string {
  return loader === undefined ? '' : `${LIBRARIES}/${basename(loader)} --library-path ${LIBRARIES} `;
}
