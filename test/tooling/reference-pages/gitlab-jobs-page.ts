import { JOB_FIELDS } from '../../../layers/gitlab/connector/translation/field-support.ts';
import { RUNNER_VERSION, SET_VARIABLES, UNSET_VARIABLES } from '../../../layers/gitlab/rules/job/runner-variables.ts';
import { READ_VARIABLES, type Support } from '../../../layers/gitlab/rules/job/support.ts';
import { codeList, markdownTable } from './markdown-table.ts';

export function gitlabJobsPage(): string {
  return `# Compatibility with gitlab-runner

Jobs of [GitLab servers](../guides/gitlab-server.md) and of [\`quorate pipeline\`](../guides/pipelines.md) follow the Docker executor of gitlab-runner ${RUNNER_VERSION}. This page lists what differs. For the keywords of \`.gitlab-ci.yml\`, see [compatibility with GitLab CI](pipeline-compatibility.md).

## What a job finds

The project is at \`/builds/GROUP/PROJECT\`. A [helper](../guides/isolation.md#helpers) outside the job's image handles sources, caches and artifacts, so the image needs only \`sh\`. The entrypoint gets all variables, and starts in the image's \`WorkingDir\`. Services get the public variables and their own, and can see \`/builds\`.

| subject | difference |
| - | - |
| plain processes | \`/builds\` is a folder of the job's work folder, so \`CI_PROJECT_DIR\` differs between jobs |
| files | They belong to the image's user, and are not writable for others. Another user of the job can only read them, unless \`FF_DISABLE_UMASK_FOR_DOCKER_EXECUTOR\` is \`false\` |
| links | Artifacts and caches are never restored through a link. A folder replaces the link, **so its target keeps the old files**. If a link is kept itself, files that later paths select through it are left out. The log warns of both; name the real folder in \`paths\` |
| helper | It has the git, git-lfs and certificate authorities of the machine, and no package manager. If the machine lacks git or git-lfs, or fails to fetch the sources, the programs of the image are used |
| stages | \`script\` and \`after_script\` share one start of the container, so the entrypoint runs once, and background processes last until the end |
| services | A job without an \`image\` ignores them. They start after the checkout, and [by default](../guides/isolation.md#services) share the job's address. A server that trusts \`localhost\`, as PostgreSQL does, then accepts any password |
| container | It has no volume \`/cache\`, and lacks the capabilities \`NET_RAW\`, \`MKNOD\` and \`AUDIT_WRITE\`. Only a [Docker daemon](../guides/docker.md) can be privileged |
| \`PATH\` | A value of the job applies to its commands, but not to the entrypoint |
| shell | PowerShell is not supported |

No helper runs on a [machine with gitlab-runner](../guides/gitlab-server.md#machines-with-gitlab-runner) or below [level 5](../operations/upgrading.md#levels). The image then needs git and the usual file commands, the entrypoint gets no variables, and services get no variables whose value is private or a path.

### Hooks

Hooks such as \`pre_get_sources_script\` run in the job's image, without its entrypoint, so the script finds the files that they write there. The helper's programs, including bash and git, follow those of the image in the \`PATH\`, but precede the applets of BusyBox. They are not at absolute paths such as \`/bin/bash\`.

Hooks and the checkout have the image's \`HOME\`, or \`/tmp\` if the user cannot write it. While a hook runs, the user's entry in \`/etc/passwd\` names that folder, so ssh reads \`~/.ssh\`. The checkout does too if \`~/.ssh\` exists, and otherwise uses the folder that the image's entry names. The script gets the image's entry.

To trust another server, a hook can run \`git config --global http.sslCAInfo FILE\`. A hook of root can also append to \`/etc/ssl/certs/ca-certificates.crt\`, but the helper's git reads that file only if the machine runs Debian or Ubuntu, and the helper's curl never does.

The order is: hooks, checkout, caches and artifacts, services, entrypoint. So a hook cannot use a service or the variables that the entrypoint sets, and its background processes end with the checkout. Put such commands into \`before_script\`.

A hook that prepares the image for the script has these limits, which \`before_script\` does not:

- \`command -v git || apt-get install git\` installs nothing, because the hook finds the helper's program. The same holds for curl and ssh.
- \`HOME\` exists before the hook runs, so \`adduser\` does not give that folder to a new user.
- If the image's \`LD_PRELOAD\` needs a newer C library than the runner has, hooks run without that variable.
- The script does not get the hook's \`/dev/shm\`, and a hook does not find the files of a \`HOME\` that it cannot write under \`~\`.
- A user other than root may see a copy of \`/etc/passwd\`. The script does not get changes to it, and \`sudo useradd\` fails.

If the image has no \`/bin/sh\`, and on workers of version 0.5, hooks run in the helper, as they do with gitlab-runner.

### Earlier paths

Until version 0.4, the project was in a folder named \`build\`. In every image and sandbox, \`/quorate/work/build\` still leads to it. That is also \`~/build\` in a sandbox, so do not use that folder for anything else.

\`../build\` and \`$CI_BUILDS_DIR/build\` are free for a build outside the sources, which would overwrite the project if they led there. So such a path becomes a link to the project only just before a line of \`script\` that would otherwise fail the job:

- The line is a single command, and does not redirect with \`&>\`. It starts a file below that path, or passes it as the first argument to \`ls\`, \`cat\`, \`sh\`, \`bash\`, \`source\` or \`.\`, as in \`sh ../build/ci/run.sh\`.
- The checkout has that file, and nothing exists at the path.

For other uses, such as \`cd ../build\` or the path in a script of the repository, begin the job with \`ln -s "$CI_PROJECT_DIR" ../build\`, or likewise for \`$CI_BUILDS_DIR/build\`. In the \`paths\` of artifacts and caches, use paths within the project.

## Variables that a runner reads

\`warning\` means that the value is ignored and the log says so. A name that ends with \`*\` stands for all other variables with that prefix. Variables that only tune transfers or clean up have no effect.

${markdownTable(
  ['variable', 'jobs of servers', 'pipelines', 'note'],
  differencesIn(READ_VARIABLES, ({ state, inPipelines = state }) => [state, inPipelines]),
)}

## Variables that a runner sets

${markdownTable(
  ['variable', 'note'],
  differencesIn(SET_VARIABLES, () => []),
)}

Not set: ${codeList(UNSET_VARIABLES)}. \`CI_SERVER_TLS_CA_FILE\` is set for a server that was connected with \`--ca\`.

## Fields of a server's job

An unknown field gets a warning. An unknown value of \`when\`, \`policy\`, \`artifact_format\` or of the name of a hook is refused, and so is a step without commands.

${markdownTable(
  ['field', 'state', 'note'],
  differencesIn(JOB_FIELDS, ({ state }) => [state]),
)}
`;
}

/** Has a row for each note that can concern the result of a job, with the names to which it applies. */
function differencesIn(
  table: Readonly<Record<string, Support>>,
  states: (support: Support) => readonly string[],
): string[][] {
  const differences = Object.entries(table).filter(
    ([, { state, inPipelines, note }]) => note !== undefined && state !== 'no effect' && inPipelines !== 'no effect',
  );
  const groups = Map.groupBy(differences, ([, support]) => [...states(support), support.note].join('\n'));
  return Array.from(groups, ([cells, entries]) => [codeList(entries.map(([name]) => name)), ...cells.split('\n')]);
}
