import { quote } from '../../../../src/base/text.ts';
import { runTool } from '../../../../node/platform/run-tool.ts';
import { frameworkUses } from './languages.ts';
import { pathInWorkFolder } from './copied-folders.ts';
import type { ProjectFiles, ProjectFilesRequest } from './project-files.ts';
import { ASK_TIMEOUT_MS, pythonOf } from './python-environments.ts';

type VersionRequest = Pick<ProjectFilesRequest, 'folder' | 'command' | 'framework' | 'env'> & { files: ProjectFiles };

/** The program behind each framework, its arguments, and the pattern for the significant part of its version. */
const TOOLS = [
  { language: 'python', program: 'python', args: '--version', version: /Python (\d+\.\d+)/ },
  { language: 'node', program: 'node', args: '--version', version: /^v(\d+)\./m },
  { language: 'go', program: 'go', args: 'version', version: /go version go(\d+\.\d+)/ },
  { language: 'java', program: 'java', args: '-version', version: /version "((?:1\.)?\d+)/ },
  { language: 'rust', program: 'rustc', args: '--version', version: /rustc (\d+\.\d+)/ },
] as const;

/** Compares the interpreter or compiler, and the time zone, of other machines with those of the user's shell. */
export class ToolVersions {
  /** The script for `sh -c` that prints the time zone and the version on a machine. */
  readonly script: string;
  readonly #tool: (typeof TOOLS)[number] | undefined;
  readonly #request: VersionRequest;
  readonly #here: Promise<string>;

  constructor(request: VersionRequest) {
    const { folder: cwd, command, framework, files, env } = request;
    const isOfPackage = /^(?:p?npm|yarn)$/.test(command[0] ?? '');
    const tool = TOOLS.find(
      ({ language }) => frameworkUses(framework, language) || (isOfPackage && language === 'node'),
    );
    const isPython = tool?.program === 'python';
    // The version of a copied virtual environment is not compared, because the copy only runs with that version.
    this.#tool = isPython && files.corrections.environments.length > 0 ? undefined : tool;
    const program = quote(isPython ? pythonOf(command) : (tool?.program ?? ''));
    this.script = `date +%z${this.#tool ? `; command -v ${program} && ${program} ${this.#tool.args} 2>&1` : ''}`;
    this.#request = request;
    const zone = files.env['TZ'] && { TZ: files.env['TZ'] };
    const options = { cwd, env: { ...env, ...zone }, timeoutMs: ASK_TIMEOUT_MS };
    this.#here = runTool(['/bin/sh', '-c', this.script], options).then(({ stdout }) => stdout.toString());
  }

  /**
   * Returns a notice for each difference from the user's shell.
   * @param output what `script` has printed on the other machine
   */
  async differences(output: string): Promise<readonly string[]> {
    const here = await this.#here;
    const [ownZone, path = ''] = here.split('\n');
    const [zone] = output.split('\n');
    const own = this.#tool?.version.exec(here)?.[1];
    const other = this.#tool?.version.exec(output)?.[1];
    const isCopied = pathInWorkFolder(this.#request.files.corrections.places, path) !== null;
    const notices: string[] = [];
    if (own !== undefined && other !== undefined && own !== other && !isCopied)
      notices.push(
        `workers have ${this.#tool?.program} ${other} and your shell has ${own}; to choose a version, use --image or --constraint`,
      );
    if (ownZone && zone && ownZone !== zone)
      notices.push(
        `workers have the time zone ${zone} and your shell has ${ownZone}; to choose one, add --env TZ=NAME`,
      );
    return notices;
  }
}
