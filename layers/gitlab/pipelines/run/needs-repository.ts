/** The commands of git that fail outside of a repository, and that the scripts of pipelines commonly call. */
const COMMANDS = [
  'status diff diff-files diff-index diff-tree ls-files ls-tree grep check-ignore check-attr cat-file archive',
  'log shortlog show blame describe rev-parse rev-list merge-base name-rev cherry verify-commit verify-tag',
  'branch tag show-ref symbolic-ref for-each-ref remote fetch pull push submodule worktree',
  'add rm clean update-index stash commit checkout switch restore reset merge',
].flatMap((group) => group.split(' '));

/** Matches the program or the variable `GIT`, its options with their values, and then one of the commands. */
const CALL = new RegExp(
  String.raw`(?:(?<![\w.-])git|\$[{(]?GIT[})]?)"?\s+(?:-\S+\s+(?:(?:"[^"]*"|'[^']*'|[^-"'\s]\S*)\s+)?)*?(?:${COMMANDS.join('|')})(?![\w-])`,
);

/** Matches what separates two words in a list of arguments, as in `spawn('git', ['diff'])`. */
const BETWEEN_ARGUMENTS = /["'],\s*(?:\[\s*)?["']/g;

/** Returns whether code appears to call git in a way that needs a repository. */
export function needsRepository(code: string): boolean {
  return CALL.test(code.replaceAll('\\\n', ' ').replaceAll(BETWEEN_ARGUMENTS, ' '));
}
