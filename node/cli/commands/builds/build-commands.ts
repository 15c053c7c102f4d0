import { defineCommand } from '../../flags/define-command.ts';
import { atLeastOne } from '../../flags/options.ts';

export const BUILDS = defineCommand({
  name: 'builds',
  description: 'list builds, newest first, or show the timeline of one',
  operands: { '[ID]': "the build's Bazel invocation ID" },
  flags: {
    '--project <NAME>': 'filter by project; needed for an ID that several projects use',
    '--limit <N>': { help: 'maximum number of builds, or of jobs of one build', parse: atLeastOne, default: 20 },
  },
});
