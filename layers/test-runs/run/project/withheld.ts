import { relative } from 'node:path';
import { nameSome } from '../results/describe-case.ts';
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

type WithheldRequest = Pick<ProjectFilesRequest, 'site' | 'workers' | 'env'> & { readonly files: ProjectFiles };

/**
 * Returns one line that names the files and the variables that the user has and workers lack. Whether a test needs any
 * of them cannot be known, so the line never affects the result.
 * @param linksLeadingOut the links whose targets are outside of the project, relative to its root
 * @returns null if workers lack nothing
 */
export function describeWithheld(request: WithheldRequest, linksLeadingOut: readonly string[]): string | null {
  const { cwd, omitted } = request.files;
  const omittedPaths = omitted.filter(({ reason }) => reason !== 'rebuilt').map(({ path }) => path);
  // `--include` expects paths relative to the folder of the command.
  const paths = [...omittedPaths, ...linksLeadingOut].map((path) => relative(`/${cwd}`, `/${path}`));
  const variables = withheldVariables(request);
  const parts: string[] = [];
  if (paths.length > 0) parts.push(`${nameSome(paths)} (add --include PATH)`);
  if (variables.length > 0) parts.push(`your shell's ${nameSome(variables)} (add --env NAME or --secret NAME)`);
  return parts.length === 0 ? null : `workers do not get ${parts.join(', or ')}`;
}

/** Returns the names of the variables that the user's shell has and workers lack. */
export function withheldVariables({ site, env, workers, files }: WithheldRequest): readonly string[] {
  if (site === 'local' || !files.usesShell) return [];
  const passed = [...Object.keys(files.env), ...files.unlisted.names, ...(workers.secrets ?? [])];
  const isCertificate = (name: string): boolean => certificateExports({ [name]: env[name] }).length > 0;
  return missingVariableNames(env, passed).filter((name) => !SET_BY_TOOLS.test(name) && !isCertificate(name));
}
