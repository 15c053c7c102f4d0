/** Returns the arguments of the `quorate` command that retries or plays one job of a pipeline. */
export function jobCommand(
  verb: 'retry' | 'play',
  { pipeline, name }: { readonly pipeline: string; readonly name: string },
  flags: readonly string[] = [],
): readonly string[] {
  // The pipeline's author chooses the job's name. A name such as `--url=…` goes after `--`, because as an option it
  // would send the user's token to another host.
  return name.startsWith('-')
    ? ['pipeline', verb, '--detach', ...flags, '--', name, pipeline]
    : ['pipeline', verb, name, pipeline, '--detach', ...flags];
}
