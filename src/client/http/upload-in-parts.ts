/** Where an upload continues, according to a node. */
export interface UploadPosition {
  /** The id of the upload. It changes if the cluster has lost what was sent. */
  readonly upload: string;
  readonly offset: number;
  readonly stored: boolean;
}

export interface PartedUpload<Answer> {
  readonly size: number;
  /** Sends the bytes from the offset to `end`, which is exclusive, with one try. */
  readonly send: (from: UploadPosition, end: number) => Promise<Answer>;
  /**
   * Creates a retry handler, which waits after a failure, or rethrows the error to give up. A new handler is created
   * after each success.
   */
  readonly retries: () => (error: unknown) => Promise<void>;
  /** Why the blob could not be sent in one request. */
  readonly failure: unknown;
}

const PART_BYTES = { min: 64 * 1024, first: 1024 * 1024, max: 64 * 1024 * 1024 } as const;
/** If a part takes less than this time, the next part is twice as large. */
const QUICK_PART_MS = 2_000;
const RESTARTS_MAX = 3;

/**
 * Sends a blob in parts that take a few seconds each, because a proxy may discard all of an interrupted request.
 * After the last byte, it polls with empty parts until the cluster has replicated the blob.
 * @param begun the answer to the empty part that began the upload
 * @returns the answer that says `stored`
 */
export async function uploadInParts<Answer extends UploadPosition>(
  begun: Answer,
  { size, send, retries, failure }: PartedUpload<Answer>,
): Promise<Answer> {
  let position = begun;
  let lastFailure = failure;
  let pauseOrThrow = retries();
  let partBytes: number = PART_BYTES.first;
  for (let restarts = 0; !position.stored;) {
    if (restarts > RESTARTS_MAX) throw lastFailure;
    const before = position;
    const sentAt = performance.now();
    try {
      position = await send(before, Math.min(size, before.offset + partBytes));
      if (position.offset <= before.offset && position.offset < size) restarts += 1;
      if (performance.now() - sentAt < QUICK_PART_MS) partBytes = Math.min(partBytes * 2, PART_BYTES.max);
      pauseOrThrow = retries();
    } catch (error) {
      partBytes = Math.max(partBytes / 2, PART_BYTES.min);
      lastFailure = error;
      await pauseOrThrow(error);
    }
  }
  return position;
}
