/**
 * Jobs, and their results with gitlab-runner. Scripts begin the lines that are compared with `= `, and write them to
 * standard output, because the order between two streams is not defined.
 *
 * The project has five commits, the files of `PROJECT_FILES`, and the submodules `one` and `two`. Each of these has a
 * file `file`, and `one` also has the submodule `inner`. Its caches are not separated by the protection of branches.
 */

type When = 'on_success' | 'on_failure' | 'always';
type Texts = readonly string[];

interface Cache {
  readonly key: string;
  readonly paths?: Texts;
  readonly policy?: string;
  readonly when?: When;
  readonly fallback_keys?: Texts;
}

/** The keywords of `.gitlab-ci.yml`. */
export interface Job {
  readonly hooks?: { readonly pre_get_sources_script: Texts };
  readonly before_script?: Texts;
  readonly script: Texts;
  readonly after_script?: Texts;
  readonly variables?: Readonly<Record<string, string | { readonly value: string; readonly expand: false }>>;
  readonly timeout?: `${number} minutes`;
  /** The `id` of earlier rows. */
  readonly needs?: Texts;
  readonly artifacts?: {
    readonly paths?: Texts;
    readonly exclude?: Texts;
    readonly untracked?: true;
    readonly when?: When;
  };
  readonly cache?: readonly Cache[];
}

export interface Row extends Job {
  readonly name: string;
  readonly id?: string;
  /** Replaces fields of what the server sends. Such a row is not part of the pipeline. */
  readonly sent?: object;
  /** The job is cancelled once it has printed this line. */
  readonly cancelAt?: string;
  readonly expected: {
    /** The job's final status. The default is success. */
    readonly status?: 'failed' | 'canceled';
    readonly exitCode?: number;
    /** The reason for the failure, which only a server receives. */
    readonly reason?: string;
    /** All lines of the log that begin with `= `, without that. Default: none. */
    readonly prints?: Texts;
    /** Texts anywhere in the log. */
    readonly has?: Texts;
    readonly lacks?: Texts;
    /** All artifacts: the content of a file, `-> TARGET` for a link, and `NAME/` for an empty folder. Default: none. */
    readonly files?: Readonly<Record<string, string>>;
    readonly modes?: Readonly<Record<string, string>>;
    /** In seconds since the epoch. */
    readonly times?: Readonly<Record<string, number>>;
  };
}

export const PROJECT_FILES = {
  README: 'committed\n',
  'docs/guide': 'guide\n',
  '.gitignore': '*.ignored\n',
};

/** The variables in the settings of the project. */
export const PROJECT_VARIABLES = [
  { key: 'SECRET', value: 'masked-s3cret-value', masked: true, file: false },
  { key: 'SETTINGS', value: 'first line\nsecond line', masked: false, file: true },
];

/** A command that creates empty files with their folders. */
function create(...paths: Texts): string {
  const folders = new Set(paths.filter((path) => path.includes('/')).map((path) => path.replace(/\/[^/]*$/, '')));
  const quoted = (names: Iterable<string>) => [...names].map((name) => `'${name}'`).join(' ');
  return `mkdir -p . ${quoted(folders)}; touch ${quoted(paths)}`;
}

const empty = (...paths: Texts) => Object.fromEntries(paths.map((path) => [path, '']));
const failed = (exitCode: number) => ({ status: 'failed', exitCode, reason: 'script_failure' }) as const;
const SHOW_STATUS = 'echo = after $CI_JOB_STATUS';
const SHOW_SUBMODULES = 'echo = $(find one two -name file | sort)';

/** Saves time. Jobs that share caches do not use it, because gitlab-runner keeps separate local caches for it. */
const NO_GIT = { GIT_STRATEGY: 'empty' };

const SCRIPTS: readonly Row[] = [
  {
    name: 'a failed command ends the script with its exit code, and after_script sees the failure',
    variables: NO_GIT,
    script: ['echo = before', 'sh -c "exit 42"', 'echo = not reached'],
    after_script: [SHOW_STATUS, 'exit 7'],
    expected: { ...failed(42), prints: ['before', 'after failed'], has: ['$ echo = before'] },
  },
  {
    name: 'a failure within a pipe fails the job',
    variables: NO_GIT,
    script: ['sh -c "exit 3" | cat', 'echo = not reached'],
    expected: failed(3),
  },
  {
    name: 'a failure within a command of several lines fails the job',
    variables: NO_GIT,
    script: ['cat <<END\n= here $((1 + 1))\nEND\nsh -c "exit 4"\necho = not reached\n'],
    expected: { ...failed(4), prints: ['here 2'] },
  },
  {
    name: 'failures that errexit ignores do not end the script, and its standard input is empty',
    variables: NO_GIT,
    script: ['false && true', '! true', 'echo "= $(wc -c) $NOT_SET." # comment', 'set +e', 'false', 'echo = end'],
    expected: { prints: ['0 .', 'end'] },
  },
  {
    name: 'the status of the last command is the exit code, also if errexit ignores it',
    variables: NO_GIT,
    script: ['sh -c "exit 5" && true'],
    expected: failed(5),
  },
  {
    name: 'before_script and script share a shell, and after_script has its own',
    variables: NO_GIT,
    before_script: [
      'mkdir sub; cd sub',
      'export EXPORTED=a; PLAIN=b',
      'greet() { echo = hello; }',
      'trap "echo = trap" EXIT',
    ],
    script: ['echo = ${PWD##*/} $EXPORTED $PLAIN $CI_JOB_STATUS', 'greet', 'exit 0', 'echo = not reached'],
    after_script: ['test "$PWD" = "$CI_PROJECT_DIR"', 'echo = $(ls) $EXPORTED$PLAIN.', SHOW_STATUS],
    expected: { prints: ['sub a b running', 'hello', 'trap', 'sub .', 'after success'] },
  },
  {
    name: 'a syntax error fails the job, and after_script still runs',
    variables: NO_GIT,
    script: ['echo = before', 'if then ('],
    after_script: [SHOW_STATUS],
    expected: { ...failed(2), prints: ['before', 'after failed'] },
  },
  {
    name: 'after_script stops at its first failure, which is ignored, and its files are archived',
    variables: NO_GIT,
    script: ['true'],
    after_script: ['touch late', 'false', 'echo = not reached'],
    artifacts: { paths: ['late'] },
    expected: { files: empty('late') },
  },
  {
    name: 'AFTER_SCRIPT_IGNORE_ERRORS=false lets after_script fail the job',
    variables: { ...NO_GIT, AFTER_SCRIPT_IGNORE_ERRORS: 'false' },
    script: ['touch report'],
    after_script: ['exit 6'],
    artifacts: { paths: ['report'], when: 'on_failure' },
    expected: { ...failed(6), files: empty('report') },
  },
  {
    name: 'RUNNER_AFTER_SCRIPT_TIMEOUT ends after_script without failing the job',
    variables: { ...NO_GIT, RUNNER_AFTER_SCRIPT_TIMEOUT: '500ms' },
    script: ['touch result'],
    after_script: ['sleep 60', 'echo = not reached'],
    artifacts: { paths: ['result'] },
    expected: { files: empty('result') },
  },
  {
    name: 'RUNNER_SCRIPT_TIMEOUT fails the job, and leaves time for after_script and artifacts',
    variables: { ...NO_GIT, RUNNER_SCRIPT_TIMEOUT: '0m1s' },
    script: ['sleep 60', 'echo = not reached'],
    after_script: [SHOW_STATUS, 'touch report'],
    artifacts: { paths: ['report'], when: 'on_failure' },
    expected: { status: 'failed', reason: 'job_execution_timeout', prints: ['after timedout'], files: empty('report') },
  },
  {
    name: 'after_script runs after a cancellation',
    variables: NO_GIT,
    // A runner learns of the cancellation from the response to a piece of the log.
    script: ['echo = waiting', 'while true; do sleep 0.5; echo .; done'],
    after_script: [SHOW_STATUS],
    cancelAt: '= waiting',
    expected: { status: 'canceled', prints: ['waiting', 'after canceled'] },
  },
  {
    name: 'pre_get_sources_script has its own shell, and GITLAB_ENV passes variables to later steps',
    hooks: { pre_get_sources_script: ['echo = hook $OWN', 'export LOST=a', 'echo "FIRST=b c" >> "$GITLAB_ENV"'] },
    variables: { OWN: 'old' },
    script: [
      `printf '%s\\n' 'OWN=$FIRST "new"' OUT=result >> "$GITLAB_ENV"`,
      'echo = $LOST. $FIRST $OWN',
      'touch result',
    ],
    after_script: ['echo = $FIRST $OWN'],
    artifacts: { paths: ['$OUT'] },
    expected: { prints: ['hook old', '. b c old', 'b c $FIRST "new"'], files: empty('result') },
  },
  {
    name: 'a failure of pre_get_sources_script fails the job without after_script',
    hooks: { pre_get_sources_script: ['exit 8'] },
    script: ['echo = not reached'],
    after_script: [SHOW_STATUS],
    expected: { status: 'failed', exitCode: 8 },
  },
];

const VARIABLES: readonly Row[] = [
  {
    name: 'variables are expanded through several levels, except $$ and raw ones',
    variables: {
      ...NO_GIT,
      OUTER: '${MIDDLE}-outer',
      MIDDLE: '$INNER-middle',
      INNER: 'inner',
      UNKNOWN: 'a${NOT_SET}b${HOME}c',
      ESCAPED: '$$INNER costs 5$$',
      VIA_ESCAPED: '<$ESCAPED>',
      RAW: { value: '$INNER $$', expand: false },
      VIA_RAW: '<$RAW>',
    },
    script: [`printf '= %s\\n' "$OUTER" "$UNKNOWN" "$ESCAPED" "$VIA_ESCAPED" "$RAW" "$VIA_RAW"`],
    expected: {
      prints: ['inner-middle-outer', 'abc', '$INNER costs 5$', '<$INNER costs 5$>', '$INNER $$', '<$INNER $$>'],
    },
  },
  {
    name: 'the server and the runner each expand once, so a variable can select another one',
    variables: {
      ...NO_GIT,
      TARGET: 'LIVE',
      HOST_LIVE: 'www.$TARGET',
      HOST: '${HOST_${TARGET}}',
      URL: 'https://$HOST/${HOST_$TARGET}',
      UNKNOWN: '<${HOST_${NOT_SET}}${NOT_SET:-$TARGET}>',
      DIR_LIVE: '$CI_PROJECT_DIR/$$',
      DIR: '${DIR_${TARGET}}',
      KIND: 'SECRET',
      KEY: '${${KIND}}',
      SELF: '$SELF:a',
    },
    script: [`printf '= %s\\n' "$HOST" "$URL" "$UNKNOWN" "$DIR" "\${#KEY}" "$SELF"`, 'echo $KEY'],
    expected: {
      prints: ['www.LIVE', 'https://www.LIVE/www.LIVE', '<}>', '$CI_PROJECT_DIR/$$', '19', '$SELF:a:a'],
      lacks: ['masked-s3cret-value'],
    },
  },
  {
    name: 'values keep quotes, newlines and the syntax of the shell',
    variables: {
      ...NO_GIT,
      QUOTES: `it's "a" \\n \`echo b\` $(echo c) * ~ é!`,
      LINES: ' one\n\ttwo \n',
      EMPTY: '',
    },
    script: [`printf '= %s\\n' "$QUOTES" "\${EMPTY-unset}."`, `echo "= <$(printf %s "$LINES" | tr '\\n\\t' NT)>"`],
    expected: { prints: [`it's "a" \\n \`echo b\` $(echo c) * ~ é!`, '.', '< oneNTtwo N>'] },
  },
  {
    name: 'variables can refer to the folders of the runner and to file variables',
    variables: {
      ...NO_GIT,
      OUT: '$CI_PROJECT_DIR/out',
      DEEP: '$OUT/deep',
      ROOT: '${CI_BUILDS_DIR}/x',
      FLAG: '--file=$SETTINGS',
    },
    script: [
      'echo "= ${DEEP#"$PWD"} ${ROOT#"$CI_BUILDS_DIR"} ${FLAG%"$SETTINGS"}"',
      'echo = $(ls -A). $(wc -c < "$SETTINGS")',
      'cd /; test "$(head -n 1 "$SETTINGS")" = "first line"',
    ],
    after_script: ['echo = $(wc -c < "$SETTINGS")'],
    expected: { prints: ['/out/deep /x --file=', '. 22', '22'] },
  },
  {
    name: 'a masked variable is hidden, also within others and when it is written in pieces',
    variables: { ...NO_GIT, HEADER: 'Bearer $SECRET' },
    script: [
      'echo = ${#SECRET} ${#HEADER}',
      'echo "$HEADER"; echo "$SECRET" >&2',
      'printf %.9s "$SECRET"; sleep 0.1; echo "${SECRET#?????????}"',
    ],
    after_script: ['echo "$SECRET"'],
    expected: { prints: ['19 26'], lacks: ['masked-s3cret-value'] },
  },
  {
    name: 'a job can set PATH',
    variables: { PATH: '$CI_PROJECT_DIR/bin:/usr/bin:/bin' },
    script: ['mkdir bin; echo "echo = own tool" > bin/tool; chmod +x bin/tool', 'tool', 'echo "= ${PATH#"$PWD"}"'],
    after_script: ['tool'],
    artifacts: { paths: ['README'] },
    expected: { prints: ['own tool', '/bin:/usr/bin:/bin', 'own tool'], files: { README: 'committed\n' } },
  },
  {
    name: 'the runner sets its variables',
    variables: NO_GIT,
    timeout: '10 minutes',
    script: [
      'echo = $CI_SERVER $CI_JOB_STATUS $CI_JOB_TIMEOUT',
      'test "$CI_PROJECT_DIR" = "$PWD"',
      'case $CI_PROJECT_DIR in "${CI_BUILDS_DIR:?}"/?*) echo = within;; esac',
      'test "$CI_CONCURRENT_ID" -ge 0; test "$CI_CONCURRENT_PROJECT_ID" -ge 0',
      'test -d "$RUNNER_TEMP_PROJECT_DIR"; test -f "$GITLAB_ENV"',
      'echo = $CI_SHARED_ENVIRONMENT$CI_DISPOSABLE_ENVIRONMENT ${CI_RUNNER_VERSION:+version} ${CI_RUNNER_EXECUTABLE_ARCH%/*}',
    ],
    expected: { prints: ['yes running 600', 'within', `true version ${process.platform}`] },
  },
];

const SOURCES: readonly Row[] = [
  {
    name: 'the commit is checked out as a detached HEAD, with empty submodules',
    script: [
      'test "$(git rev-parse HEAD origin/main | uniq)" = "$CI_COMMIT_SHA"',
      'echo = $(git rev-parse --abbrev-ref HEAD) $(git rev-list --count HEAD) $(cat README) $(git status --short).',
      SHOW_SUBMODULES + '.',
    ],
    expected: { prints: ['HEAD 5 committed .', '.'] },
  },
  {
    name: 'GIT_STRATEGY=none skips the repository, the hook and submodules',
    variables: { GIT_STRATEGY: 'none', GIT_SUBMODULE_STRATEGY: 'normal' },
    hooks: { pre_get_sources_script: ['echo = not reached'] },
    script: ['echo = $(ls -A).'],
    expected: { prints: ['.'] },
  },
  {
    name: 'GIT_CHECKOUT=false fetches without files, and an unknown GIT_STRATEGY is named',
    variables: { GIT_CHECKOUT: 'false', GIT_STRATEGY: 'copy' },
    script: ['echo = $(ls -A) $(git show "$CI_COMMIT_SHA:README")'],
    expected: { prints: ['.git committed'], has: ['GIT_STRATEGY'] },
  },
  {
    name: 'GIT_DEPTH limits the history, and GIT_CLONE_PATH moves the project',
    variables: {
      GIT_DEPTH: '2',
      GIT_CLONE_PATH: '$CI_BUILDS_DIR/go/src/$CI_COMMIT_REF_NAME',
      OUT: '$CI_PROJECT_DIR/docs',
    },
    script: ['echo "= $(git rev-list --count HEAD) ${PWD#"$CI_BUILDS_DIR"} ${OUT#"$CI_BUILDS_DIR"}"'],
    artifacts: { paths: ['$OUT'] },
    expected: { prints: ['2 /go/src/main /go/src/main/docs'], files: { 'docs/guide': 'guide\n' } },
  },
  {
    name: 'a GIT_CLONE_PATH outside of CI_BUILDS_DIR fails the job',
    variables: { GIT_CLONE_PATH: '$CI_BUILDS_DIR/../outside' },
    script: ['echo = not reached'],
    expected: { status: 'failed', has: ['GIT_CLONE_PATH'] },
  },
  {
    name: 'GIT_SUBMODULE_STRATEGY=normal checks out the first level',
    variables: { GIT_SUBMODULE_STRATEGY: 'normal' },
    script: [SHOW_SUBMODULES, 'echo = $(git -C two ls-files)'],
    expected: { prints: ['one/file two/file', 'file'] },
  },
  {
    name: 'GIT_SUBMODULE_STRATEGY=recursive checks out all levels of GIT_SUBMODULE_PATHS',
    variables: { GIT_SUBMODULE_STRATEGY: 'recursive', GIT_SUBMODULE_PATHS: ':(exclude)two' },
    script: [SHOW_SUBMODULES],
    expected: { prints: ['one/file one/inner/file'] },
  },
  {
    name: 'an unknown GIT_SUBMODULE_STRATEGY fails the job',
    variables: { GIT_SUBMODULE_STRATEGY: 'all' },
    script: ['echo = not reached'],
    expected: { status: 'failed', has: ['GIT_SUBMODULE_STRATEGY'] },
  },
];

const ARTIFACTS: readonly Row[] = [
  {
    name: 'patterns of artifacts have *, **, ?, classes and braces, and match dot files',
    variables: NO_GIT,
    script: [
      create(
        'a.log',
        '.b.log',
        'sub/c.log',
        'r.xml',
        'x/.y/z/r.xml',
        'p.js',
        'p.css',
        'p.map',
        'n1',
        'n22',
        'va',
        'vc',
      ),
      create('dir-1/.deep/file', 'with space/a b', 'with'),
    ],
    artifacts: { paths: ['*.log', '**/r.xml', 'p.{js,css}', 'n?', 'v[!c]', 'dir-*', './with space/', 'missing'] },
    expected: {
      files: empty(
        'a.log',
        '.b.log',
        'r.xml',
        'x/.y/z/r.xml',
        'p.js',
        'p.css',
        'n1',
        'va',
        'dir-1/.deep/file',
        'with space/a b',
      ),
      has: ['missing'],
    },
  },
  {
    name: 'exclude matches dot files, and not the contents of a folder that it names',
    variables: { ...NO_GIT, SUFFIX: 'tmp' },
    script: [
      create('out/keep', 'out/.env', 'out/.a/.b.key', 'out/.a/c', 'out/named/d', 'out/all/.e/f', 'out/g.tmp', 'out/h'),
    ],
    artifacts: {
      paths: ['out'],
      exclude: ['out/*env', '**/*.key', 'out/named', 'out/all/**', './out/*.$SUFFIX', '$CI_PROJECT_DIR/out/h'],
    },
    expected: { files: empty('out/keep', 'out/.a/c', 'out/named/d') },
  },
  {
    name: 'untracked adds new and ignored files to the paths, except the excluded ones',
    script: [create('new/file', 'a.ignored', '.hidden', 'b.skip'), 'echo changed > README'],
    artifacts: { untracked: true, paths: ['docs'], exclude: ['*.skip'] },
    expected: { files: { ...empty('new/file', 'a.ignored', '.hidden'), 'docs/guide': 'guide\n' } },
  },
  {
    name: 'artifacts keep links, empty folders and executable files',
    id: 'build',
    script: [
      'mkdir -p out/empty; echo "echo = built" > out/run; chmod 755 out/run; echo built > README; chmod 644 README',
      'ln -s run out/link; ln -s missing out/broken; ln -s ../docs out/folder; ln -s docs top',
      'echo build > docs/added',
    ],
    artifacts: { paths: ['out/', 'README', 'top', 'docs/added'] },
    expected: {
      files: {
        README: 'built\n',
        'docs/added': 'build\n',
        'out/run': 'echo = built\n',
        'out/empty/': '',
        'out/link': '-> run',
        'out/broken': '-> missing',
        'out/folder': '-> ../docs',
        top: '-> docs',
      },
      modes: { 'out/run': '755', README: '644' },
    },
  },
  {
    name: 'artifacts keep other permissions, and links that leave the project',
    id: 'private',
    variables: NO_GIT,
    script: ['mkdir out; touch out/key out/tool; chmod 600 out/key; chmod 750 out/tool; ln -s /bin/sh out/shell'],
    artifacts: { paths: ['out'] },
    expected: {
      files: { ...empty('out/key', 'out/tool'), 'out/shell': '-> /bin/sh' },
      modes: { 'out/key': '600', 'out/tool': '750' },
    },
  },
  {
    name: 'paths of artifacts have variables, whose values may be patterns or absolute',
    variables: { ...NO_GIT, FOLDER: 'a b', PATTERN: '*.txt', ABSOLUTE: '$CI_PROJECT_DIR/d' },
    script: [create('a b/1', 'b.txt', 'c/2.o', 'c/3', 'd/4', 'e', 'f'), 'export EXPORTED=f'],
    artifacts: {
      paths: ['${FOLDER}/', '$PATTERN', '$CI_PROJECT_DIR/c/*.o', '$ABSOLUTE', '${NOT_SET:-e}', '$EXPORTED'],
    },
    expected: { files: empty('a b/1', 'b.txt', 'c/2.o', 'd/4', 'e') },
  },
  {
    name: 'unset variables and paths outside of the project select nothing',
    script: ['touch .env inside "$CI_PROJECT_DIR/../beside"'],
    artifacts: {
      paths: ['$NOT_SET/', '$NOT_SET', '$NOT_SET/inside', '../beside', '..', '$SETTINGS', '$(echo inside)'],
    },
    expected: {},
  },
  {
    name: 'the project folder itself can be a path, with when: always after a failure',
    variables: NO_GIT,
    script: [create('.a', 'b/c'), 'exit 1'],
    artifacts: { paths: ['$CI_PROJECT_DIR'], when: 'always' },
    expected: { ...failed(1), files: empty('.a', 'b/c') },
  },
  {
    name: 'a failed job has no artifacts and no cache by default',
    id: 'failure',
    script: ['echo failure | tee default always on-failure', 'exit 1'],
    artifacts: { paths: ['default'] },
    cache: [
      { key: 'default-when', paths: ['default'] },
      { key: 'always', paths: ['always'], when: 'always' },
      { key: 'on-failure', paths: ['on-failure'], when: 'on_failure' },
    ],
    expected: failed(1),
  },
  {
    name: 'artifacts of dependencies are merged over the checkout, and are writable',
    needs: ['build', 'private'],
    script: [
      'out/link; test -d out/empty; test -f out/key',
      'echo = $(cat README docs/guide docs/added) $(readlink out/broken) $(readlink top) $(readlink out/shell)',
      'echo = $(ls -l README | cut -c 1-4); echo more >> README',
    ],
    artifacts: { paths: ['README'], when: 'on_failure' },
    expected: { prints: ['built', 'built guide build missing docs /bin/sh', '-rw-'] },
  },
];

const CACHES: readonly Row[] = [
  {
    name: 'artifacts and caches are stored with modes and times',
    id: 'dated',
    script: [
      create('out/key', 'out/tool', 'out/new'),
      'chmod 600 out/key; chmod 550 out/tool; chmod 700 out',
      'touch -d @1577934245 out/key out/tool; touch -d @1600000001 out; cp -Rp out cached',
    ],
    artifacts: { paths: ['out'] },
    cache: [{ key: 'dated', paths: ['cached'] }],
    expected: {
      files: empty('out/key', 'out/tool', 'out/new'),
      modes: { 'out/': '700' },
      times: { 'out/key': 1577934245, 'out/': 1600000001 },
    },
  },
  {
    name: 'artifacts and caches arrive with their modes and times, and are older than the checkout',
    needs: ['dated'],
    script: [
      'for d in out cached; do echo = $(stat -c "%a %Y" $d $d/key $d/tool); test $d/new -nt $d/key; test README -nt $d/new; done',
      'echo = $(git status --short)',
    ],
    cache: [{ key: 'dated', paths: ['cached'], policy: 'pull' }],
    expected: {
      prints: [...Array<string>(2).fill('700 1600000001 600 1577934245 550 1577934245'), '?? cached/ ?? out/'],
    },
  },
  {
    name: 'a job starts without its caches, and saves them after after_script',
    id: 'fill',
    variables: { FLAVOUR: 'red' },
    script: [
      'test ! -e vendor',
      'mkdir -p vendor/.bin; echo "echo = cached" > vendor/.bin/tool; chmod +x vendor/.bin/tool',
    ],
    after_script: ['ln -s .bin/tool vendor/link', 'echo fill | tee README spare global pulled other'],
    cache: [
      { key: 'vendor-$FLAVOUR-$CI_COMMIT_REF_NAME', paths: ['$CI_PROJECT_DIR/vendor/', 'README'] },
      { key: 'spare-red', paths: ['spa*'], policy: 'push' },
      { key: 'global', paths: ['global'] },
      { key: 'pulled', paths: ['pulled'], policy: 'pull' },
    ],
    expected: {},
  },
  {
    name: 'a cache is restored completely over the checkout, but not with the policy push',
    id: 'use',
    needs: ['fill'],
    variables: { POLICY: 'push' },
    script: ['vendor/link', 'echo = $(cat README) $(LC_ALL=C ls)', 'echo use > global'],
    cache: [
      { key: 'vendor-red-main', paths: ['vendor'], policy: 'pull', fallback_keys: ['spare-red'] },
      { key: 'global', paths: ['global'], policy: '$POLICY' },
      { key: 'pulled', paths: ['pulled'] },
    ],
    expected: { prints: ['cached', 'fill README docs one two vendor'] },
  },
  {
    name: 'the first fallback key that exists is restored, and the own key is saved',
    id: 'fallback',
    needs: ['fill'],
    variables: { FLAVOUR: 'red', CACHE_FALLBACK_KEY: 'global' },
    script: ['echo = $(LC_ALL=C ls)', 'echo fallback > spare'],
    cache: [{ key: 'own', paths: ['spare'], fallback_keys: ['absent', 'spare-$FLAVOUR', 'vendor-red-main'] }],
    expected: { prints: ['README docs one spare two'] },
  },
  {
    name: 'CACHE_FALLBACK_KEY is the last key, and a cache has what was saved last',
    needs: ['use', 'fallback'],
    variables: { CACHE_FALLBACK_KEY: 'global' },
    script: ['echo = $(cat global spare)'],
    cache: [
      { key: 'absent', paths: ['global'], policy: 'pull' },
      { key: 'own', paths: ['spare'], policy: 'pull' },
    ],
    expected: { prints: ['use fallback'] },
  },
  {
    name: 'cache:when decides what a failed job saves, and artifacts are restored over caches',
    needs: ['failure', 'fill', 'build'],
    script: ['echo = $(ls -d default always on-failure vendor 2> /dev/null) $(cat README)'],
    cache: ['default-when', 'always', 'on-failure', 'vendor-red-main'].map((key) => ({
      key,
      paths: ['x'],
      policy: 'pull',
    })),
    expected: { prints: ['always on-failure vendor built'] },
  },
  {
    name: 'an unknown policy of a cache fails the job',
    variables: { ...NO_GIT, POLICY: 'fetch' },
    script: ['echo = not reached'],
    cache: [{ key: 'unused', paths: ['x'], policy: '$POLICY' }],
    expected: { status: 'failed', has: ['policy'] },
  },
];

const step = (name: string, script: Texts | null) => ({
  name,
  script,
  timeout: 3600,
  when: 'on_success',
  allow_failure: false,
});

const ONLY_FROM_SERVERS: readonly Row[] = [
  {
    name: 'further steps run before after_script, each in its own shell, until one fails',
    variables: NO_GIT,
    script: [],
    sent: {
      steps: [
        step('script', ['export LOST=a']),
        { ...step('after_script', [SHOW_STATUS]), when: 'always', allow_failure: true },
        step('release', ['echo = release $LOST.']),
        step('future', ['exit 9']),
        step('last', ['echo = not reached']),
      ],
    },
    expected: { ...failed(9), prints: ['release .', 'after failed'] },
  },
  {
    name: 'a job with run does not succeed without running',
    variables: NO_GIT,
    script: [],
    sent: { steps: [step('run', null)], run: JSON.stringify([{ name: 'check', script: 'exit 1' }]) },
    expected: { status: 'failed' },
  },
  {
    name: 'a job does not run without its secret from Vault',
    variables: NO_GIT,
    script: ['echo = not reached'],
    // The method of authentication does not exist, so a runner that supports Vault fails too.
    sent: {
      secrets: {
        PASSWORD: {
          vault: {
            server: { url: '$CI_SERVER_URL', auth: { name: 'unknown', path: 'jwt', data: {} } },
            engine: { name: 'kv-v2', path: 'secret' },
            path: 'database',
            field: 'password',
          },
        },
      },
    },
    expected: { status: 'failed', has: ['secret'] },
  },
];

export const JOB_TABLE: readonly Row[] = [
  ...SCRIPTS,
  ...VARIABLES,
  ...SOURCES,
  ...ARTIFACTS,
  ...CACHES,
  ...ONLY_FROM_SERVERS,
];
