import { globSync, readFileSync } from 'node:fs';
import type { TestStep } from '../common/framework.ts';
import { RAILS_PLUGIN } from '../ruby/rails.ts';
import { defaultOf, textOfFiles } from './whole-command.ts';

const OBSERVER = readFileSync(new URL('../plugins/ruby/quorate_observe.rb', import.meta.url), 'utf8');
/**
 * A script that loads the observer, unless its path has blanks, which RUBYOPT cannot name. Spring is turned off, because
 * its server would run the tests without the observer.
 */
const REQUIRE_OBSERVER = `case $QUORATE_TEST_IN in
*[[:space:]]*) ;;
*) export RUBYOPT="$RUBYOPT -r$QUORATE_TEST_IN/quorate_observe" ;;
esac
for _spring in bin/spring */bin/spring; do [ ! -f "$_spring" ] || export DISABLE_SPRING=1; done`;

const DEFAULT_RUBYOPT = defaultOf('RUBYOPT');
/** The usual files in which Ruby gives a variable a default. */
const SETTINGS = ['Rakefile', 'bin/ci', '.env', '.env.test'];
/** A Ruby of another user would fail, because it cannot read the observer. */
const CHANGES_USER = /(?<![\w-])(?:su|su-exec|gosu|runuser|setpriv|chpst)\s/;

/**
 * Returns whether a folder or one of its subfolders is a project of Ruby, to which the observer does no harm.
 * @param code the shell code of the script
 */
export function mayObserveRuby(folder: string, code: string): boolean {
  const isRuby = globSync('{,*/}{Gemfile,Rakefile,.rspec,bin/rails,bin/rspec}', { cwd: folder }).length > 0;
  if (!isRuby || DEFAULT_RUBYOPT.test(code) || CHANGES_USER.test(code)) return false;
  return !textOfFiles(folder, SETTINGS).includes('RUBYOPT');
}

/**
 * Adds to the step of a script what makes RSpec and Minitest report their cases, however the script starts them.
 * @param step has the files of `observingRSpec`
 */
export function observingRuby({ script, files, ...step }: TestStep): TestStep {
  const plugins = { ...RAILS_PLUGIN, 'quorate_observe.rb': OBSERVER };
  return { ...step, script: `${REQUIRE_OBSERVER}\n${script}`, files: { ...files, ...plugins } };
}
