import { z } from 'zod';
import { Fault, Rejection, type RejectionCode } from '../../../../src/base/errors.ts';
import { foreignAnswer } from '../../../../src/client/http/client-error.ts';
import { type HttpAnswer, isTemporaryStatus } from '../../../platform/http/http-answer.ts';

export const ANSWER_BYTES_MAX = 64 * 1024;

const problem = z.object({ code: z.string(), detail: z.string() });

/** Something between this machine and the members refuses a request, and would refuse it again. */
export class ProxyRefusal extends Fault {
  readonly status: number;

  constructor(status: number, message: string) {
    super('peerUnreachable', message, { causedBy: 'machine' });
    this.status = status;
  }
}

/** The error for an answer that no member has sent. */
export function proxyError({ url, status }: Pick<HttpAnswer, 'url' | 'status'>): Fault {
  const message = foreignAnswer(url.host, status);
  return isTemporaryStatus(status) ? new Fault('peerUnreachable', message) : new ProxyRefusal(status, message);
}

/** Why a request failed. Only a member's own refusal is a `Rejection`: the page of a proxy says nothing about it. */
export async function answerError(answer: HttpAnswer): Promise<Rejection | Fault> {
  try {
    const { code, detail } = problem.parse(JSON.parse((await answer.bytes(ANSWER_BYTES_MAX)).toString()));
    if (answer.isTemporaryFailure) return new Fault('peerUnreachable', `${answer.summary}: ${detail}`);
    return new Rejection(code as RejectionCode, detail);
  } catch {
    return proxyError(answer);
  }
}
