import { z } from 'zod';
import { Fault, Rejection, type RejectionCode } from '../../../../src/base/errors.ts';
import { describeProxyAnswer } from '../../../../src/client/http/client-error.ts';
import type { HttpAnswer } from '../../../platform/http/http-answer.ts';

export const ANSWER_BYTES_MAX = 64 * 1024;

const problem = z.object({ code: z.string(), detail: z.string() });

/**
 * A proxy has answered instead of a member. Even a 403 or 404 may be temporary, as while an ingress is being replaced.
 */
export class ProxyRefusal extends Fault {
  readonly status: number;

  constructor({ url, status }: Pick<HttpAnswer, 'url' | 'status'>) {
    super('peerUnreachable', describeProxyAnswer(url.host, status));
    this.status = status;
  }
}

/**
 * Returns why a request failed. Only a member's own refusal is a `Rejection`, because the page of a proxy says nothing
 * about the request.
 */
export async function answerError(answer: HttpAnswer): Promise<Rejection | Fault> {
  try {
    const { code, detail } = problem.parse(JSON.parse((await answer.bytes(ANSWER_BYTES_MAX)).toString()));
    if (answer.isTemporaryFailure) return new Fault('peerUnreachable', `${answer.summary}: ${detail}`);
    return new Rejection(code as RejectionCode, detail);
  } catch {
    return new ProxyRefusal(answer);
  }
}
