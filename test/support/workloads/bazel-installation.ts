import { globSync } from 'node:fs';
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';

/** A version of Bazel, and what it needs to work without a network. */
export interface BazelInstallation {
  readonly program: string;
  readonly hasModules: boolean;
  startupFlags(): readonly string[];
  /** Writes the files that make a folder a workspace. */
  prepare(workspace: string): Promise<void>;
}

/** Below the workspace: what replaces the repositories that Bazel would download. */
const LOCAL = 'repositories';

/** Bazel 4 from Debian's packages. */
const DEBIAN: BazelInstallation = {
  program: 'bazel',
  hasModules: false,
  startupFlags: () => [],
  async prepare(workspace) {
    const repositories = join(import.meta.dirname, '../bazel');
    await cp(repositories, join(workspace, LOCAL), { recursive: true });
    await cp(join(repositories, 'WORKSPACE'), join(workspace, 'WORKSPACE'));
    await writeFile(join(workspace, '.bazelignore'), `${LOCAL}\n`);
  },
};

/** Bazel 9 in an environment of conda-forge. */
function condaForge(prefix: string): BazelInstallation {
  // Bazel's tools find their libraries only where the package has unpacked them.
  const installBase = (): string => {
    const [key] = globSync(join(prefix, 'share/bazel/install/*/install_base_key'));
    if (key === undefined) throw new Error(`TEST_BAZEL: there is no Bazel of conda-forge in ${prefix}`);
    return dirname(key);
  };
  return {
    // The script `bazel` beside this program splits arguments at blanks.
    program: join(prefix, 'bin/bazel-real'),
    hasModules: true,
    startupFlags: () => ['--nosystem_rc', `--server_javabase=${prefix}/lib/jvm`, `--install_base=${installBase()}`],
    async prepare(workspace) {
      const local = join(workspace, LOCAL);
      const modules = await writeModules(local, installBase());
      await mkdir(join(local, 'registry'));
      await writeFile(join(local, 'downloader.cfg'), 'allow 127.0.0.1\n');
      const options = [
        ...modules.map((name) => `--override_module=${name}=${join(local, name)}`),
        `--registry=file://${local}/registry`,
        `--downloader_config=${local}/downloader.cfg`,
        '--lockfile_mode=off',
        '--repository_cache=',
        '--incompatible_autoload_externally=',
      ];
      await writeFile(join(workspace, '.bazelrc'), options.map((option) => `common ${option}\n`).join(''));
      await writeFile(join(workspace, '.bazelignore'), `${LOCAL}\n`);
      await writeFile(join(workspace, 'MODULE.bazel'), 'bazel_dep(name = "rules_cc")\n');
    },
  };
}

/** Writes the modules that Bazel's own tools depend on; most can be empty. @returns their names */
async function writeModules(folder: string, installBase: string): Promise<readonly string[]> {
  await cp(join(import.meta.dirname, '../bazel-modules'), folder, { recursive: true });
  for (const name of ['os', 'cpu']) {
    await cp(join(installBase, 'platforms', name), join(folder, 'platforms', name), { recursive: true });
  }
  const tools = await readFile(join(installBase, 'embedded_tools/MODULE.bazel'), 'utf8');
  const names = tools.match(/(?<=^bazel_dep\(name = ")[^"]+(?="(?!.*repo_name = None))/gm) ?? [];
  for (const name of names) {
    await mkdir(join(folder, name), { recursive: true });
    await writeFile(join(folder, name, 'MODULE.bazel'), `module(name = "${name}")\n`);
    await writeFile(join(folder, name, 'BUILD'), '', { flag: 'a' });
  }
  return names;
}

const { TEST_BAZEL: chosen = '' } = process.env;

/** The version that the tests use: see CONTRIBUTING.md. */
export const BAZEL = chosen === '' ? DEBIAN : condaForge(resolve(chosen));
