import { AuditCheck } from '../../access/audit/chain.ts';
import { type AuditChain, type AuditEntry, ofEachChain } from '../../access/audit/entry.ts';
import type { AuditEntryView, AuditPageView } from '../../api/views/audit-view.ts';
import type { TokenId } from '../../base/ids.ts';
import { LIMITS } from '../../base/limits.ts';
import type { AuditClient, AuditQuery } from './access-clients.ts';

interface AuditVerdict {
  /** The number of entries in each chain. */
  readonly checked: Readonly<Record<AuditChain, number>>;
  readonly faults: ReturnType<AuditCheck['faults']>;
}

/** Reads the whole audit log and checks its hashes. */
export async function verifyAudit(audit: AuditClient): Promise<AuditVerdict> {
  let started: AuditCheck | null = null;
  for await (const { items, ends } of auditPages(audit, { limit: LIMITS.listMax })) {
    started ??= new AuditCheck(ends);
    for (const entry of items) started.add(fromAuditView(entry));
  }
  const { ends } = await audit.list({ limit: 1 });
  const check = started ?? new AuditCheck(ends);
  const faults = check.faults(ends);
  return { checked: ofEachChain((chain) => check.checked(chain)), faults };
}

export async function* auditPages(audit: AuditClient, query: AuditQuery): AsyncGenerator<AuditPageView, void> {
  for (let cursor: string | undefined; ;) {
    const page = await audit.list({ ...query, ...(cursor !== undefined && { cursor }) });
    yield page;
    if (page.nextCursor === null) return;
    cursor = page.nextCursor;
  }
}

export function fromAuditView(view: AuditEntryView): AuditEntry {
  return { ...view, at: Date.parse(view.at), token: view.token as TokenId | null };
}
