import { z } from 'zod';
import { Fault, Rejection, type RejectionCode } from '../../../../src/base/errors.ts';
import type { HttpAnswer } from '../../../platform/http/http-answer.ts';

export const ANSWER_BYTES_MAX = 64 * 1024;

const problem = z.object({ code: z.string(), detail: z.string() });

/** Why a request failed. Only a member's own refusal is a `Rejection`: the page of a proxy says nothing about it. */
export async function answerError(answer: HttpAnswer): Promise<Rejection | Fault> {
  try {
    const { code, detail } = problem.parse(JSON.parse((await answer.bytes(ANSWER_BYTES_MAX)).toString()));
    if (answer.isTemporaryFailure) return new Fault('peerUnreachable', `${answer.summary}: ${detail}`);
    return new Rejection(code as RejectionCode, detail);
  } catch {
    return new Fault('peerUnreachable', `${answer.summary}, which is not the answer of a member`);
  }
}
