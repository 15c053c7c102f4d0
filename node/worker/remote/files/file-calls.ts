import { Semaphore } from '../../../../src/async/semaphore.ts';
import { createLru } from '../../../platform/lru.ts';
import {
  type FileAnswer,
  type FileCall,
  type FileCallRequest,
  type FileValues,
  type TicketedBlob,
  REQUESTS_MAX,
  TICKETS_MAX,
} from '../../protocol/files.ts';
import { jsonOf, type MemberRequests } from './member-requests.ts';

/** The number of blobs whose tickets are kept. A job uses its tickets directly after it has received them. */
const TICKETED_MAX = 20_000;
const ANSWER_BYTES = 64 * 1024 * 1024;

/** Makes the `FILE_CALLS`, and caches the tickets (see `TicketedBlob`) that come with their answers. */
export class FileCallClient {
  readonly #requests: MemberRequests;
  readonly #tickets = createLru<string, readonly string[]>(TICKETED_MAX);
  readonly #slots = new Semaphore(REQUESTS_MAX / 4);

  constructor(requests: MemberRequests) {
    this.#requests = requests;
  }

  /**
   * Makes a call with retries, and keeps the tickets of its answer.
   * @throws as `MemberRequests.post`
   */
  async call<Name extends FileCall>(
    name: Name,
    request: FileCallRequest<Name>,
    patienceMs?: number,
  ): Promise<FileValues[Name]> {
    const send = async () => await jsonOf<FileAnswer<Name>>(await this.#requests.post(name, request), ANSWER_BYTES);
    const { value, tickets = [] } = await this.#requests.repeat(() => this.#slots.run(send), patienceMs);
    for (const [blob, ticket] of tickets) {
      const others = this.held(blob).tickets.filter((other) => other !== ticket);
      this.#tickets.set(blob, [ticket, ...others].slice(0, TICKETS_MAX));
    }
    return value;
  }

  /** Returns the name of a blob together with the tickets that this worker has for it. */
  held(name: string): TicketedBlob {
    return { name, tickets: this.#tickets.get(name) ?? [] };
  }
}
