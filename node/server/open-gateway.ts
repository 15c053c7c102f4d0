import { type MemberParts, SUBJECTS } from './worker-subjects.ts';
import { Gateway } from './workers/gateway.ts';

/** Makes this member ready for the sessions of workers. */
export function openGateway(parts: MemberParts): Gateway {
  const { foundation, replica, services, shutdown } = parts;
  const { network, config, registry, logger, reactions } = foundation;
  const { core, jobTokens, sealer, renewals } = services;
  const member = { self: network.self, replica, registry, logger, now: Date.now };
  const gateway = new Gateway(
    { ...member, jobTokens, sealer, renewals, quorum: core.quorum, credentials: core.workerCredentials },
    config.timing,
  );
  shutdown.defer(() => gateway.stop());
  for (const addSubject of SUBJECTS) addSubject(gateway, parts);
  reactions.connectGateway(gateway);
  return gateway;
}
