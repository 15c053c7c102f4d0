import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, mkdirSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { FIND_C_FILES } from '../../../../layers/test-runs/run/frameworks/go/go-command.ts';
import { shellCode } from '../../../../src/base/shell-code.ts';
import { needs } from '../../../support/needs/needs.ts';
import { makeTempFolder } from '../../../support/temp-folder.ts';
import { projectFolder } from '../../../support/workloads/project-folder.ts';

const SOURCES = join(import.meta.dirname, '../../../../layers/test-runs/run');
/** A time limit whose only purpose is to end a script that hangs. */
const HANGS_MS = 20_000;

/** A use of a `.sh` file in a work folder that has the folders `in`, `out` and `project`. */
interface Use {
  readonly name: string;
  readonly files?: Readonly<Record<string, string>>;
  /** Commands that run before the code of the file. */
  readonly before?: string;
  readonly script: string;
  /** The lines of the output, with `WORK` for the work folder. */
  readonly prints: readonly string[];
  readonly exitCode?: number;
}

const ADB_SETTINGS = `device_lost=75 app_refused=65 down_suffix=.down logcat_file=log screenshot_file=png
  time_field=time capture_field=capture`;
const adbThatSays = (text: string) => `${ADB_SETTINGS}; adb() { echo '${text}'; }`;
const DEPENDENCIES = '-name node_modules -type d';
const INPUTS = { 'project/a b': '', 'project/web/c': '', 'project/web/node_modules/d': '' };
const FILLED = ['base/a b', 'base/web/c', 'project/a b', 'project/web/c', 'project/web/node_modules/d'];
const LIST_FILLED = 'find base project -type f -links 1 | sort';

const USES: Readonly<Record<string, readonly Use[]>> = {
  'frameworks/android/adb.sh': [
    ...Object.entries({ INSTALL_FAILED_OLDER_SDK: 1, INSTALL_FAILED_DEXOPT: 65, closed: 1 }).map(
      ([said, exitCode]) => ({
        name: `exits with ${exitCode} if an installation says ${said}`,
        before: adbThatSays(`${said} QUORATE_END`),
        script: 'install_apk a.apk install',
        prints: [`a.apk: ${said} QUORATE_END`],
        exitCode,
      }),
    ),
    { name: 'notices a lost device', before: adbThatSays(''), script: 'fail why', prints: [], exitCode: 75 },
    {
      name: 'requests a capture for a failed test and for a crash',
      before: adbThatSays(''),
      script: String.raw`printf 'INSTRUMENTATION_STATUS_CODE: -2\r\nQUORATE_END\r\n' | record a list; cat a.log`,
      prints: [
        '1',
        '2',
        'ended',
        'INSTRUMENTATION_STATUS: capture=a-1',
        'INSTRUMENTATION_STATUS_CODE: -2',
        'INSTRUMENTATION_STATUS: capture=a-2',
      ],
    },
    {
      name: 'gives up on an Android that stays down',
      before: adbThatSays('QUORATE_END'),
      script: '(expect_android a >said); echo $?; grep -c waiting said; ls a.*',
      prints: ['75', '20', 'a.down'],
    },
  ],
  'frameworks/android/start-recorder.sh': [
    {
      name: 'records up to the most parts',
      before: 'video=v; screenrecord() { echo "$1" >"$2"; }',
      script: 'start_recorder 2 abc; wait; cat v.sizes; cut -c 1-7 v.log; ls v.*4',
      prints: ['4', '4', 'the end', 'v.1.mp4', 'v.2.mp4'],
    },
  ],
  'frameworks/android/stop-recorder.sh': [
    {
      name: 'kills a recorder that does not stop',
      files: { 'v.busy': '', 'v.wanted': '' },
      before: 'video=v; sleep() { :; }',
      script: 'signal_recorder() { echo "$1"; }; stop_recorder | uniq; cat v.log; discard_video; echo v.*',
      prints: ['2', '9', 'screenrecord did not stop', 'v.*'],
    },
  ],
  'frameworks/android/save-video.sh': [
    {
      name: 'keeps the parts that fit',
      files: { 'v.sizes': '3\n3\n', 'v.log': '', 'v.1.mp4': 'abc', 'v.2.mp4': 'def' },
      before: 'adb() { sh -c "$2"; }',
      script: '(save_video : v 5 9); echo $?; ls out',
      prints: ['a part is empty, was cut off, or is too large (testVideoBytes)1', 'video-1.mp4'],
    },
  ],
  'frameworks/commands/sub-steps.sh': [
    {
      name: 'keeps the first failure, and the results of each part',
      script: `for code in 0 3 4; do
          quorate_create_part $code
          (quorate_enter_part $code; : >"$QUORATE_TEST_OUT/coverage"; exit $code)
          quorate_end_part $code $?
        done
        echo $quorate_first out/coverage*`,
      prints: ['3 out/coverage-0-coverage out/coverage-3-coverage out/coverage-4-coverage'],
    },
  ],
  'frameworks/commands/whole-command.sh': [
    {
      name: 'logs a command, and ends with its notices and its exit code',
      files: { 'out/mark': 'python' },
      before: 'sleep() { false; }',
      script: `(quorate_begin_command; echo said >in/output; quorate_end_command 3 mark new with)
        echo $?; cat out/command.log out/command.exit`,
      prints: ['said', 'quorate: new', 'quorate: with python', '3', 'said', '3'],
    },
  ],
  'frameworks/commands/coverage-tool.sh': [
    {
      name: 'returns the report and the exit code of the tests',
      files: { 'in/tool-report/lcov.info': 'TN:' },
      before: 'node() { :; }',
      script: '(quorate_save_coverage 3); echo $?; ls out',
      prints: ['3', 'coverage-tool.lcov'],
    },
  ],
  'frameworks/cpp/cmake-build.sh': [
    {
      name: 'stays in a project without builds',
      script: 'quorate_enter_copy "" && pwd && quorate_expect_copied_build . missing',
      prints: ['WORK', 'missing'],
      exitCode: 1,
    },
    {
      name: 'returns what tests write in the copy',
      files: { 'project/build/CMakeCache.txt': '' },
      before: 'perl() { ln -s "$PWD" "$_work/link" && echo "$_work/link"; }; rm() { :; }',
      script: `(cd project && quorate_enter_copy "" && quorate_expect_copied_build build missing &&
          echo a >written && touch -t 203701010000 written)
        ls project`,
      prints: ['build', 'written'],
    },
  ],
  'frameworks/cpp/ctest-wrapper.sh': [
    {
      name: 'asks CTest with only the flags that choose a build',
      files: { real: '#!/bin/sh\necho "$@" | sed "s/ -O .*//" >>calls; [ "$1" = -j ] && cat calls' },
      before: 'chmod +x real; QUORATE_CTEST=./real; set -- -j 2 --test-dir b --preset=p',
      script: '',
      prints: ['--test-dir b --preset=p -N', '-j 2 --test-dir b --preset=p'],
    },
  ],
  'frameworks/cpp/own-builds.sh': [
    {
      name: 'accepts a build in the work folder',
      script: 'quorate_note_paths; echo "Test project $PWD/project" >in/ctest.log; quorate_expect_own_builds next',
      prints: [],
    },
    {
      name: 'refuses another build in which tests have run',
      files: { 'other/build/CTestTestfile.cmake': '', 'other/build/Testing/log': '' },
      script: `_work=$PWD/project; touch -t 200001010000 in/began
        quorate_note_paths "$PWD/other" relative; quorate_expect_own_builds next`,
      prints: ["the build folder WORK/other/build is not this run's copy; next"],
      exitCode: 1,
    },
  ],
  'frameworks/generic/run-command.sh': [
    {
      name: 'shows the output of the command, and saves its exit code',
      script: `quorate_command() { (echo "$# $QUORATE_TEST_NAME"; exit 3); }
        quorate_run 0 'a b' c; echo $?; cut -d ' ' -f 1 out/0.end`,
      prints: ['a b', '2 a b', '3', '3'],
    },
  ],
  'frameworks/go/c-files.sh': [
    {
      name: 'finds the C files of a project without those of its dependencies',
      files: { 'project/include/a.h': '', 'project/a.go': '', 'project/vendor/b.h': '' },
      script: 'quorate_find_c_files project -print',
      prints: ['project/include/a.h'],
    },
  ],
  'frameworks/go/go-steps.sh': [
    {
      name: 'lists the declarations of tests',
      files: { 'project/a_test.go': 'package a\nfunc TestA(t *T) {\n// Output: 1\n' },
      script: 'quorate_list_tests "$PWD/project" echo "file $PWD/project/a_test.go" && cat out/list',
      prints: ['file a_test.go', ' func TestA(t *T) {', ' // Output: 1'],
    },
    {
      name: 'refuses a package outside of modules',
      script: 'quorate_list_tests . echo package _/a',
      prints: [],
      exitCode: 1,
    },
    {
      name: 'uses the index only while all sources have the times of a run',
      files: { 'project/a.go': '', 'outside/b': '' },
      script: `GODEBUG=a,goindex=0; quorate_use_index; echo $GODEBUG
        for time in 199912310000 199501010000; do TZ=UTC0 touch -t $time project/a.go; quorate_use_index; echo $GODEBUG; done`,
      prints: ['a,goindex=0', 'a,goindex=0', 'a,'],
    },
    {
      name: 'keeps only the programs of a step that has ended',
      files: { 'cache/go-build-programs/partial': '' },
      script: `QUORATE_TEST_CACHE=$PWD/cache
        quorate_open_programs true; : >"$_programs/whole"; quorate_close_programs
        quorate_open_programs true; ls "$_programs"
        quorate_open_programs echo cgo; echo "[$_programs]"`,
      prints: ['whole', '[]'],
    },
  ],
  'frameworks/go/merge-profiles.sh': Object.entries({ count: 4, set: 1 }).map(([mode, hits]) => ({
    name: `merges the profiles of batches in the mode ${mode}`,
    files: { 'out/coverage-0.out': `mode: ${mode}\na.go:1 1 1\nb.go:1 1 0\na.go:1 1 1\n` },
    script: 'quorate_save_profile p; cp out/p in/part-0; cp out/p in/part-1; quorate_write_profile all; cat all',
    prints: [`mode: ${mode}`, `a.go:1 1 ${hits}`, 'b.go:1 1 0'],
  })),
  'frameworks/java/maven.sh': [
    {
      name: 'compiles the extension once, against the home that Maven names',
      before: 'mvn() { echo "Maven home: /m"; }; javac() { echo "$9"; }',
      script: 'quorate_build_extension mvn key; quorate_build_extension mvn key; ls "$_extension"',
      prints: ['/m/lib/*', 'classes'],
    },
    {
      name: 'makes results look old once',
      files: { 'project/target/a': '', 'project/src/A.class': '' },
      script: `touch -t 200001010000 then; cd project
        quorate_expire_copied_results; : >target/b; quorate_expire_copied_results; find . -type f ! -newer ../then`,
      prints: ['./target/a'],
    },
  ],
  'frameworks/javascript/playwright-blobs.sh': [
    {
      name: 'returns no blob after an interruption',
      files: { 'in/blob.zip': 'zip' },
      script: `for code in 1 130; do (quorate_return_blob $code part-$code); echo $?; done
        mv out/* in; quorate_unpack_blobs; cat in/blobs/*`,
      prints: ['1', '130', 'zip'],
    },
  ],
  'frameworks/javascript/set-path.sh': [
    {
      name: 'puts the nearest programs first',
      before: 'cd project',
      script: 'echo "$PATH" | cut -d : -f 1,2',
      prints: ['WORK/project/node_modules/.bin:WORK/node_modules/.bin'],
    },
  ],
  'frameworks/rust/cargo.sh': [
    {
      name: 'leaves a target folder to the worker that has it',
      script: `QUORATE_TEST_WORKER=1; quorate_choose_target key 9; echo "$_target"
        _work=$PWD/project; quorate_choose_target key 9; echo "$_target"`,
      prints: ['WORK/.cache/quorate/cargo/key/1', 'WORK/.cache/quorate/cargo/key/1+'],
    },
    {
      name: "removes the project's own output from the cache, and its links at the end",
      files: {
        'project/Cargo.toml': 'name = "own"',
        'project/build.rs': '',
        'cache/cargo-target/debug/deps/kept': '',
        'cache/cargo-target/debug/build/own-0123456789abcdef/out': '',
        'cache/cargo-target/debug/build/own-sys-0123456789abcdef/out': '',
      },
      script: `QUORATE_TEST_CACHE=$PWD/cache; cd project; quorate_choose_target key 9; quorate_find_usual_target
        (quorate_use_target; ls target/debug/build); ls; [ ! -L "$_link" ]`,
      prints: ['own-sys-0123456789abcdef', 'Cargo.toml', 'build.rs'],
    },
    {
      name: 'takes a folder behind a link for one outside of the project',
      files: { 'project/a': '', 'outside/a': '', cargo: 'echo "\\"target_directory\\":\\"$CARGO_TARGET_DIR\\""' },
      script: `chmod +x cargo; PATH=$PWD:$PATH; ln -s ../outside project/link
        for name in new/ci link/ci; do quorate_find_usual_target "$PWD/project/$name"; echo "$name:$_usual"; done`,
      prints: ['new/ci:WORK/project/new/ci', 'link/ci:'],
    },
  ],
  'frameworks/rust/earlier-builds.sh': [
    {
      name: 'outdates a folder at its first use, then what is older than the script, and all at the end',
      files: {
        'built/debug/.fingerprint/a/dep-a': '',
        'built/debug/a': '',
        'in/earlier-builds.sh': '',
        'project/a': '',
      },
      script: `count() { echo "$1" $(find built -name dep-a -mtime +9999 | wc -l); touch -t "$2" built/debug/.f*/a/*; }
        touch -t 202001010000 in/earlier-builds.sh
        quorate_use_builds built; count first 202101010000
        quorate_use_builds built; count own 201901010000
        quorate_use_builds built; count restored 202101010000
        echo built/debug/a: >built/debug/a-0123456789abcdef.d; quorate_use_builds built; count compiled 202101010000
        echo other/debug/a: >built/debug/a-0123456789abcdef.d; quorate_use_builds built; count copied 202101010000
        quorate_use_builds built; count again 202101010000
        (quorate_leave_builds_at_end; quorate_expect_builds built); count end 202101010000`,
      prints: ['first 1', 'own 0', 'restored 1', 'compiled 0', 'copied 1', 'again 0', 'end 1'],
    },
    {
      name: 'knows calls that build nothing',
      script:
        'for call in "+stable fetch" "clippy --version" clean test xtask; do ! quorate_may_build $call || echo $call; done',
      prints: ['test', 'xtask'],
    },
    {
      name: 'asks Cargo only with the flags that choose the folder',
      script: `ask() { printf '{"target_directory":"t","build_directory":"%s"}\\n' "$*"; }
        quorate_print_build_folder ask +stable run --manifest-path m --release -- --config other`,
      prints: ['+stable metadata --no-deps --offline --format-version 1 --manifest-path=m'],
    },
    {
      name: 'leaves the times of sources alone',
      files: { 'built/src/fingerprint/dep-graph.c': '', 'built/debug/build/a/0123456789abcdef/fingerprint/dep-a': '' },
      script: 'quorate_outdate_builds built; find built -type f -mtime +999',
      prints: ['built/debug/build/a/0123456789abcdef/fingerprint/dep-a'],
    },
  ],
  'frameworks/rust/find-rust.sh': [
    {
      name: 'finds the toolchains',
      files: { '.rustup/toolchains/a': '' },
      script: 'echo "$RUSTUP_HOME"',
      prints: ['WORK/.rustup'],
    },
  ],
  'frameworks/rust/select-program.sh': Object.entries({
    'a-1': ['quorate-program p a 1', 'a-1 --exact --skip x'],
    'a-1 filter': ['quorate-program p a 1', 'a-1 filter --skip x'],
    'b-1': ['quorate-program p b 1'],
  }).map(([command, prints]) => ({
    name: `selects the cases of \`${command}\``,
    files: { 'in/selected': 'p a 1\n', 'in/omits.1': 'x\n' },
    before: `CARGO_PKG_NAME=p; set -- ${command}`,
    script: 'echo "$@"',
    prints,
  })),
  'project/relocate.sh': [
    {
      name: 'replaces the old work folder, but not a longer name',
      files: { origin: '/o[l]d\n', 'project/bin/tool': '/o[l]d/a /o[l]der\n/o[l]d\n' },
      script: 'cat project/bin/tool',
      prints: ['WORK/a /o[l]der', 'WORK'],
    },
    {
      name: 'reports a missing interpreter',
      files: { 'env/lib/python0.1/a': '' },
      script: '_interpreter env .venv',
      prints: [
        'the virtual environment .venv needs python0.1, which this machine lacks; choose machines with --constraint, or create one with --prepare',
      ],
      exitCode: 1,
    },
  ],
  'project/record-times.sh': [
    {
      name: 'keeps the order of the sources that were rewritten',
      files: {
        ...Object.fromEntries(['unpacked', 'first', "it's $a", 'equal', 'new'].map((name) => [name, ''])),
        times: String.raw`printf '%s\0' unpacked first it* equal link removed`,
      },
      before: 'touch -t 202001010000 unpacked; touch -t 203701010000 it* equal; ln -s unpacked link',
      script: `eval "$(_record_times times 1700000000)"; _touch() { echo "$*"; }; _all`,
      prints: ['946598400 199912310000.00 first', "946598401 199912310000.01 equal it's $a"],
    },
    {
      name: 'fails if it cannot sort',
      files: { times: '' },
      before: 'sort() { false; }',
      script: '_record_times times 0',
      prints: [],
      exitCode: 1,
    },
  ],
  'project/set-times.sh': Object.entries({ with: '', without: 'command() { false; }' }).map(([how, hidePerl]) => ({
    name: `sets times ${how} Perl`,
    files: { 'a b': '' },
    before: `_all() { _touch 86400 197001020000.00 'a b' missing; }; ${hidePerl}`,
    script: 'date -r "a b" +%s; [ ! -e missing ]',
    prints: ['86400'],
  })),
  'scripts/hooks.sh': [
    {
      name: 'adds shims for the programs that exist',
      files: {
        'in/shim.sh': '',
        'in/shim-entry': '',
        'in/context.sh': '',
        'in/earlier-builds.sh': 'quorate_leave_builds_at_end() { :; }',
      },
      script: 'quorate_create_starts s; quorate_add_shims s env no-such-program; ls s/bin; echo "${PATH%%:*}"',
      prints: ['env', 'WORK/s/bin'],
    },
    {
      name: 'keeps the variables of the step',
      script: 'quorate_clear_variables; echo "$HOME:$QUORATE_TEST_IN"',
      prints: [':WORK/in'],
    },
  ],
  'workers/copy-workspace.sh': [
    {
      name: 'passes its input to the reader of the selection',
      files: { input: 'selected' },
      script: '(exec 3>sent <input; quorate_feed_selection in W; cat in/selection; wait); echo; cat sent',
      prints: ['selected', 'W'],
    },
    {
      name: 'shortens only a listing that is unchanged',
      script: 'for text in a a b; do echo $text >new; quorate_shorten_listing new last same; cat new; done',
      prints: ['a', 'same', 'b'],
    },
  ],
  'workers/fill-project.sh': [
    ...Object.entries({ 'its own': '', shared: 'ln project/web/c other' }).map(([kind, before]) => ({
      name: `copies ${kind} inputs without the dependencies`,
      files: INPUTS,
      before,
      script: `_list_dependencies ${DEPENDENCIES}; _own_project ${DEPENDENCIES}
        rm -f other; ${LIST_FILLED}`,
      prints: FILLED,
    })),
    {
      name: 'copies the caches among the dependencies, but not the packages',
      files: { 'project/node_modules/.bin/a': '' },
      script: `mkdir project/node_modules/.b; ln project/node_modules/.bin/a project/node_modules/.b; ln project/*/.bin/a other
        _list_dependencies ${DEPENDENCIES}; _own_caches .bin/.pnpm; find project -type f -links 1`,
      prints: ['project/node_modules/.b/a'],
    },
  ],
  'workers/listing.sh': [
    {
      name: 'lists the selected entries',
      files: { 'project/a b': 'abc' },
      script: String.raw`quorate_list_folder project -type f | sed 's|^[0-9a-f]* \([0-9]*\) [^/]*|\1|'`,
      prints: ['3/./a b//', '//'],
    },
  ],
  'workers/remove-folder.sh': [
    {
      name: 'removes closed and hidden folders',
      files: { 'project/.a/b': '', 'project/c/d': '' },
      script: 'chmod 0 project/.a project/c; remove_folder project; [ ! -e project ]',
      prints: [],
    },
  ],
  'workers/tool-caches.sh': [
    {
      name: "empties Go's cache when a header changes or disappears",
      files: { 'project/go.mod': '', 'project/include/a.h': '1', 'cache/go-build/README': '' },
      before: FIND_C_FILES,
      script: `_cache=$PWD/cache
        next() { mkdir -p cache/go-build/0a; quorate_expire_go_builds 2>/dev/null; ls cache/go-build | head -n 1; }
        next; next; printf 2 >project/include/a.h; next; rm project/include/a.h; next; next`,
      prints: ['README', '0a', 'README', 'README', '0a'],
    },
    {
      name: "does not reuse Go's results if dependencies have fixed modification times",
      files: { 'project/a.go': '', 'project/testdata/node_modules/a': '', 'cache/go-build/testexpire.txt': '' },
      script: `_cache=$PWD/cache QUORATE_TEST_REUSE=1; TZ=UTC0 touch -t 200001010000 project/testdata/node_modules/a
        quorate_allow_reuse; ls cache.reused cache/go-build/*
        rm -r project/testdata; quorate_allow_reuse; ls cache/go-build`,
      prints: ['cache.reused', 'cache/go-build/testexpire.txt'],
    },
    {
      name: "keeps only Maven's downloads, once in each job",
      files: {
        'cache/m2/repository/a.jar': '',
        'cache/m2/repository/a.jar.sha1': 'da39a3ee5e6b4b0d3255bfef95601890afd80709',
        'cache/m2/repository/b.jar': '',
      },
      script: `_cache=$PWD/cache; quorate_set_up_caches quorate_link_cache; : >home/.m2/repository/c.jar
        quorate_set_up_caches quorate_link_cache; ls home/.m2/repository/`,
      prints: ['a.jar', 'a.jar.sha1', 'c.jar'],
    },
    {
      name: "keeps Gradle's downloads, and not its results",
      files: { 'cache/gradle/caches/modules-2/a': '', 'cache/gradle/caches/build-cache-1/a': '' },
      script: '_cache=$PWD/cache; quorate_set_up_caches quorate_link_cache; ls home/.gradle/caches/',
      prints: ['modules-2'],
    },
    {
      name: 'passes on only what has changed in the image',
      files: { 'image/.m2/same': '', 'image/.m2/changed': '' },
      script: `_cache=$PWD/cache _first_home=$PWD/image; touch -t 200001010000 image/.m2/same
        quorate_set_up_caches quorate_link_image; touch -t 203701010000 image/.m2/changed
        quorate_pass_on; find home ! -type d ! -type l; find home -type l`,
      prints: ['home/.m2/changed'],
    },
  ],
};

it('the shell code sets no variable that a user may have given to the tests', () => {
  // The code for Android starts only adb.
  const files = globSync('**/*.sh', { cwd: SOURCES }).filter((file) => !file.includes('android'));
  const assignment = /(?:^\s*|; |&& |\|\| |\bif )[a-z]\w*=|\b(?:for|read -r) [a-z]\w*(?=;| in | <)/gm;
  const found = files.flatMap((file) => shellCode(readFileSync(join(SOURCES, file), 'utf8')).match(assignment) ?? []);
  expect(files.length).toBeGreaterThan(20);
  expect(found.filter((text) => !/quorate_|npm_config_/.test(text))).toEqual([]);
});

describe.each(['dash', 'bash', 'busybox'])('in %s', needs('busybox'), (shell) => {
  let applets: Awaited<ReturnType<typeof makeTempFolder>>;
  beforeAll(async () => {
    applets = await makeTempFolder('applets');
    if (shell === 'busybox') execFileSync(shell, ['--install', '-s', applets.path]);
  });
  afterAll(() => applets.remove());

  const uses = Object.entries(USES).flatMap(([file, some]) => some.map((use) => [file, use.name, use] as const));
  it.each(uses)('%s %s', async (file, _, { files = {}, before = '', script, prints, exitCode = 0 }) => {
    const work = realpathSync((await projectFolder(files)).path);
    for (const name of ['in', 'out', 'project']) mkdirSync(join(work, name), { recursive: true });
    const code = shellCode(readFileSync(join(SOURCES, file), 'utf8'));
    const input = ['exec 2>&1', '_work=$PWD', before, code, script].join('\n');
    const { status, stdout } = spawnSync(shell === 'busybox' ? 'sh' : shell, ['-c', input, 'in/script'], {
      cwd: work,
      env: {
        PATH: `${applets.path}:${process.env['PATH']}`,
        HOME: work,
        QUORATE_TEST_IN: join(work, 'in'),
        QUORATE_TEST_OUT: join(work, 'out'),
        QUORATE_TEST_BUILD: join(work, 'build'),
      },
      encoding: 'utf8',
      timeout: HANGS_MS,
      killSignal: 'SIGKILL',
    });
    expect(stdout.replaceAll(work, 'WORK').split('\n').filter(Boolean)).toEqual(prints);
    expect(status).toBe(exitCode);
  });
});
