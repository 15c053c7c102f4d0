import { z } from 'zod';
import { count, defineCall, members, nodeId, noFields, text, tokenId } from '../../platform/messages/declarations.ts';
import { answerCodec, MemberProtocol } from '../../platform/messages/member-protocol.ts';
import { configurationSchema } from '../storage/block-codec.ts';
import { REPLICA_LIMITS } from './limits.ts';

const { entryProposals, proposalBytes } = REPLICA_LIMITS;
const proposal = z.custom<Uint8Array>((value) => value instanceof Uint8Array && value.length <= proposalBytes);

const presentedToken = z.object({ id: tokenId, secret: text }).readonly();

const answer = z.discriminatedUnion('kind', [
  z.object({ kind: z.enum(['taken', 'refused']) }),
  z.object({ kind: z.literal('changed'), index: count }),
  z.object({ kind: z.literal('members'), members: members.readonly() }),
  z.object({ kind: z.literal('fetched') }),
]);
export type ControlAnswer = z.output<typeof answer>;

/**
 * Requests on the `control` stream: from any member to the leader or another member, or from the leader to a follower.
 */
export const CONTROL = new MemberProtocol([
  defineCall(
    'propose',
    z.object({
      proposals: z.array(proposal).max(entryProposals).readonly(),
      /** The tokens that authorized the proposals. Members of version 0.1 send none. */
      tokens: z.array(presentedToken).max(entryProposals).readonly().default([]),
    }),
    answer,
  ),
  defineCall('changeMembership', z.object({ node: nodeId, role: z.enum(['voter', 'learner', 'none']) }), answer),
  defineCall('transfer', z.object({ to: nodeId }), answer),
  /** Asks for the members that the receiver knows: they may have changed while the sender was offline. */
  defineCall('members', noFields, answer),
  /** Asks the follower to fetch a snapshot from the sender, and to respond once it has it. */
  defineCall('fetchSnapshot', z.object({ term: count }), answer),
]);
export type ControlRequest = ReturnType<typeof CONTROL.decode>;

/** The first chunk of a snapshot's stream. */
export const SNAPSHOT_META = answerCodec(z.object({ index: count, term: count, configuration: configurationSchema }));
