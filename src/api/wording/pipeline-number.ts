/** Each project counts its pipelines from 1. A number is typed as `12`, `#12` or `PROJECT#12`. */

/** Matches a typed number. Eight digits would be a short id, and a leading zero would be the beginning of a full id. */
const TYPED = /^(?:([\w./-]+)?#)?([1-9]\d{0,6})$/;

/** The fields from which a pipeline's label is made. Nodes of version 0.3 send neither a number nor a title. */
interface Labelled {
  readonly project: string;
  readonly number?: number | undefined;
  readonly title?: string | undefined;
  readonly name: string | null;
  readonly ref: string | null;
}

/** Returns the query that lists the pipelines with this number, or null if the text is not a pipeline number. */
export function parsePipelineNumber(text: string): { readonly number: number; readonly project?: string } | null {
  const [, project, digits] = TYPED.exec(text) ?? [];
  return digits === undefined ? null : { number: Number(digits), ...(project !== undefined && { project }) };
}

/**
 * Returns a name such as `shop#12`, or null if the pipeline has no number. The project is always included: a shell
 * would drop a bare `#12` as a comment, and the command would act on the last pipeline.
 */
export function pipelineName({ project, number }: Pick<Labelled, 'project' | 'number'>): string | null {
  return number === undefined ? null : `${project}#${number}`;
}

/** Returns a label such as `shop#12 Add gift cards`. It is empty if only the id of the pipeline is known. */
export function pipelineLabel(pipeline: Labelled): string {
  return `${pipelineName(pipeline) ?? ''} ${pipeline.title ?? pipeline.name ?? pipeline.ref ?? ''}`.trim();
}
