import { relative } from 'node:path';
import { nameSome } from '../results/describe-case.ts';
import { mentionedIn } from './mentions.ts';
import type { ProjectFiles, ProjectFilesRequest } from './project-files.ts';
import { certificateExports, missingVariableNames } from './variables.ts';

/** Terminals, editors, desktops and package managers set these variables. They would crowd out those of the project. */
const SET_BY_TOOLS = new RegExp(
  `^(?:${[
    'LESS\\w*|LS_?COLORS|CLICOLOR|MANPATH|INFOPATH|MAIL|HIST\\w+|PS\\d|ZSH\\w*|VISUAL|BROWSER|MOTD_SHOWN',
    'DISPLAY|XAUTHORITY|WINDOWID|TMUX\\w*|STY|VIRTUAL_ENV\\w*|npm_\\w+|__\\w+',
    '(?:SSH|GPG|DBUS|TERM|LC|WAYLAND|DESKTOP|GNOME|GTK|KDE|QT|VTE|VSCODE|ITERM|KITTY|WSL|XPC|NVM|PYENV|HOMEBREW)_\\w+',
  ].join('|')})$`,
);

/** Matches variables that a project need not mention, because its libraries and test tools read them. */
const READ_BY_LIBRARIES =
  /DATABASE|^(?:PG|MYSQL|REDIS|MONGO|RAILS_|RACK_|DJANGO_|FLASK_|SPRING_|PYTEST_|JEST_|VITEST_|PLAYWRIGHT_|DOCKER_HOST)|_(?:URL|URI|DSN|KEY|PROFILE|CREDENTIALS|OPTS|OPTIONS)$|FLAGS$/;

/** The texts that name what workers lack. Each is null if it would name nothing. */
export interface Withheld {
  readonly beforeRun: string | null;
  readonly afterFailure: string | null;
}

type WithheldRequest = Pick<ProjectFilesRequest, 'site' | 'workers' | 'env'> & { readonly files: ProjectFiles };

/**
 * Returns a notice that names the files and the variables that the user has and workers lack, and one for a run that
 * fails. Before the run, it names only the variables that are likely to matter. Whether a test needs any of them cannot
 * be known, so neither affects the result.
 * @param linksLeadingOut the links whose targets are outside of the project, relative to its root
 */
export async function describeWithheld(
  request: WithheldRequest,
  linksLeadingOut: readonly string[],
): Promise<Withheld> {
  const { cwd, omitted } = request.files;
  const omittedPaths = omitted.filter(({ reason }) => reason !== 'rebuilt').map(({ path }) => path);
  // `--include` expects paths relative to the folder of the command.
  const paths = [...omittedPaths, ...linksLeadingOut].map((path) => relative(`/${cwd}`, `/${path}`));
  const describe = (variables: readonly string[]): string | null => {
    const parts: string[] = [];
    if (paths.length > 0) parts.push(`${nameSome(paths)} (add --include PATH)`);
    if (variables.length > 0) parts.push(`your shell's ${nameSome(variables)} (add --env NAME or --secret NAME)`);
    return parts.length === 0 ? null : `workers do not get ${parts.join(', or ')}`;
  };
  const all = withheldVariables(request);
  const mentioned = await mentionedIn(request.files.root, all, request.env);
  const likely = all.filter((name) => mentioned.has(name) || READ_BY_LIBRARIES.test(name));
  return { beforeRun: describe(likely), afterFailure: describe(all) };
}

/** Returns the names of the variables that the user's shell has and workers lack. */
export function withheldVariables({ site, env, workers, files }: WithheldRequest): readonly string[] {
  if (site === 'local' || !files.usesShell) return [];
  const passed = [...Object.keys(files.env), ...files.unlisted.names, ...(workers.secrets ?? [])];
  const isCertificate = (name: string): boolean => certificateExports({ [name]: env[name] }).length > 0;
  return missingVariableNames(env, passed).filter((name) => !SET_BY_TOOLS.test(name) && !isCertificate(name));
}
