/** The words after `quorate` for one job of a pipeline. The author of the pipeline chooses the job's name. */
export function jobCommand(
  verb: 'retry' | 'play',
  { pipeline, name }: { readonly pipeline: string; readonly name: string },
  flags: readonly string[] = [],
): readonly string[] {
  // As an option, a name such as `--url=…` would send the user's token to another host.
  return name.startsWith('-')
    ? ['pipeline', verb, '--detach', ...flags, '--', name, pipeline]
    : ['pipeline', verb, name, pipeline, '--detach', ...flags];
}
