import { z } from 'zod';
import { type Incarnation, isJobId, type NodeId } from '../../../src/base/ids.ts';

/** Well above the length of any id or address. */
const TEXT_MAX = 256;
/** Maximum number of addresses that a node announces. */
const ADDRESSES_MAX = 64;

/** Fields that several messages between members share. */
export const text = z.string().min(1).max(TEXT_MAX);
export const nodeId = text.transform((id) => id as NodeId);
export const incarnation = text.transform((id) => id as Incarnation);
export const jobId = text.refine(isJobId);
/** A count, or an index or term of the log. */
export const count = z.int().nonnegative();
/** Pairs of a member and its addresses. */
export const members = z.array(z.tuple([nodeId, z.array(text).max(ADDRESSES_MAX).readonly()]).readonly());
