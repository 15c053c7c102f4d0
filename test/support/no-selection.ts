import { expect } from 'vitest';
import type { ReuseContent } from '../../node/blobs/index.ts';

/** The content of a service whose test submits no job with `inputs.only`. */
export const NO_SELECTION: Pick<ReuseContent, 'select'> = { select: () => expect.unreachable() };
