/** Returns the words after `quorate` for one job of a pipeline. The author of the pipeline chooses the job's name. */
export function jobCommand(
  verb: 'retry' | 'play',
  { pipeline, name }: { readonly pipeline: string; readonly name: string },
  flags: readonly string[] = [],
): readonly string[] {
  // A name such as `--url=…` must not be read as an option, which would send the user's token to another host.
  return name.startsWith('-')
    ? ['pipeline', verb, '--detach', ...flags, '--', name, pipeline]
    : ['pipeline', verb, name, pipeline, '--detach', ...flags];
}
