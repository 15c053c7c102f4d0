import { digester } from '../../node/blobs/bytes/blob-hash.ts';

/** By SHA-256. */
export const digestOf = await digester('sha256');
