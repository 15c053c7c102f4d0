import type { VNode } from 'preact';
import type {
  BucketStorageView,
  LimitUseView,
  StorageMemberView,
  StorageView,
} from '../../../src/api/views/storage-view.ts';
import { formatSize } from '../../../src/api/wording/format.ts';
import {
  bucketWarnings,
  formatLimitAmount,
  fullestLimits,
  incompleteText,
  KEPT_MEANING,
  kindsIn,
  kindTitle,
  memberStateText,
  projectTitle,
} from '../../../src/api/wording/storage.ts';
import { shortenIds, shortId } from '../../../src/base/object-names.ts';
import { client } from '../../api/client.ts';
import { useQuery } from '../../api/use-query.ts';
import { pathTo, useLocation } from '../../routing/location.ts';
import { Command } from '../../ui/command.tsx';
import { Filters } from '../../ui/filters.tsx';
import { Empty, Facts, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Table } from '../../ui/table.tsx';
import { Ago } from '../../ui/time.tsx';
import { UsageMeter } from './limits-and-use.tsx';
import { PAGE_ROWS } from './paging.ts';

/** The page polls rarely, because each read makes all members count their blobs. */
const REFRESH = { everyMs: 30_000 };
const CLUSTER_ROWS = 10;

export function StoragePage(): VNode {
  const project = useLocation().searchParams.get('project') ?? undefined;
  const query = useQuery([project], (signal) => client.storage.get({ project }, { signal }), REFRESH);
  return (
    <Page title="Storage">
      <Filters filters={[{ name: 'project', title: 'Project' }]} />
      <Loaded query={query}>{(storage) => <Storage storage={storage} />}</Loaded>
    </Page>
  );
}

function Storage({ storage }: { readonly storage: StorageView }): VNode {
  const { bytes, keptBytes, members, limits, bucket } = storage;
  const incomplete = incompleteText(storage);
  const capacity = members.reduce((sum, { usage }) => sum + (usage?.capacityBytes ?? 0), 0);
  const onDisks = <UsageMeter used={bytes} limit={capacity === 0 ? null : capacity} format={formatSize} />;
  const ofProjects = limits.filter(({ project }) => project !== null);
  const ofCluster = limits.filter(({ project }) => project === null);
  return (
    <>
      {bucketWarnings(storage).map((text) => (
        <p class="notice warn">{shortenIds(text)}</p>
      ))}
      {incomplete !== null && <p class="notice warn">{incomplete}</p>}
      {limits.map((limit) => limit.warning !== null && <Warning text={limit.warning} remedies={limit.remedies} />)}
      {bucket === undefined ? (
        <>
          <Facts
            facts={{
              'Stored, with all copies': onDisks,
              Kept: <span title={KEPT_MEANING}>{formatSize(keptBytes)}</span>,
              'Gives way when needed': formatSize(bytes - keptBytes),
            }}
          />
          <Projects projects={storage.projects} />
        </>
      ) : (
        <Bucket bucket={bucket} onDisks={onDisks} />
      )}
      <Limits title="Shares and limits of projects" holder="Project" limits={fullestLimits(ofProjects, PAGE_ROWS)} />
      {members.length > 0 && <Members members={members} />}
      <Limits title="Fullest limits of the cluster" holder="Member" limits={fullestLimits(ofCluster, CLUSTER_ROWS)} />
    </>
  );
}

function Bucket({ bucket, onDisks }: { readonly bucket: BucketStorageView; readonly onDisks: VNode }): VNode {
  const { usage, details } = bucket;
  return (
    <>
      <Facts
        facts={{
          Bucket: details && <code>{details.address}</code>,
          'Stored in the bucket': usage && (
            <UsageMeter used={usage.bytes} limit={details?.spaceBytes ?? null} format={formatSize} />
          ),
          Kept: usage && <span title={KEPT_MEANING}>{formatSize(usage.keptBytes)}</span>,
          'On the disks, with all copies': onDisks,
        }}
      />
      {usage !== null && <Projects projects={usage.projects} />}
    </>
  );
}

function Warning({ text, remedies }: { readonly text: string; readonly remedies: LimitUseView['remedies'] }): VNode {
  return (
    <div class="notice warn">
      <p class="strong">{shortenIds(text)}</p>
      <details>
        <summary>How to make room</summary>
        <div class="stack">
          {remedies.map(({ how, command }) => (
            <div>
              <p class="muted">{how}</p>
              <Command text={command} />
            </div>
          ))}
        </div>
      </details>
    </div>
  );
}

function Projects({ projects }: Pick<StorageView, 'projects'>): VNode {
  const shown = projects.slice(0, PAGE_ROWS);
  return (
    <Section title={shown.length < projects.length ? `The ${PAGE_ROWS} largest projects` : 'Projects'}>
      <Table
        label="Space by project and kind"
        rows={shown}
        keyOf={({ project }) => projectTitle(project)}
        empty={<Empty title="Nothing is stored." />}
        columns={[
          { title: 'Project', kind: 'main', cell: ({ project }) => <ProjectLink project={project} /> },
          { title: 'Stored', kind: 'number', cell: ({ bytes }) => <span class="strong">{formatSize(bytes)}</span> },
          ...kindsIn(shown).map((kind) => ({
            title: kindTitle(kind),
            kind: 'number' as const,
            cell: ({ kinds }: (typeof shown)[number]) => (kinds[kind] === undefined ? '' : formatSize(kinds[kind])),
          })),
        ]}
      />
      <p class="muted">Work and Lasting are kept: {KEPT_MEANING}. All other kinds give way.</p>
    </Section>
  );
}

function ProjectLink({ project }: { readonly project: string | null }): VNode {
  if (project === null) return <span class="muted">{projectTitle(project)}</span>;
  return <a href={pathTo(['storage'], { project })}>{project}</a>;
}

function Members({ members }: Pick<StorageView, 'members'>): VNode {
  return (
    <Section title="Members">
      <Table
        label="Space by member"
        rows={members}
        keyOf={({ id }) => id}
        columns={[
          { title: 'Member', cell: ({ id }) => <code title={id}>{shortId(id)}</code> },
          {
            title: 'Stored',
            kind: 'main',
            cell: (member) =>
              member.usage === null ? (
                memberStateText(member)
              ) : (
                <UsageMeter used={member.usage.bytes} limit={member.usage.capacityBytes} format={formatSize} />
              ),
          },
          members.some(({ bucket }) => bucket !== undefined)
            ? { title: 'Uploaded until', cell: uploadedUntil }
            : { title: 'Kept', kind: 'number', cell: ({ usage }) => usage && formatSize(usage.keptBytes) },
          { title: 'Counted', isOptional: true, cell: ({ usage }) => usage && <Ago time={usage.countedAt} /> },
        ]}
      />
    </Section>
  );
}

function uploadedUntil({ bucket }: StorageMemberView): VNode | null {
  const time = bucket?.uploadedUntil ?? null;
  return time === null ? null : <Ago time={time} />;
}

interface LimitsProps {
  readonly title: string;
  readonly holder: 'Project' | 'Member';
  readonly limits: readonly LimitUseView[];
}

function Limits({ title, holder, limits }: LimitsProps): VNode | null {
  if (limits.length === 0) return null;
  return (
    <Section title={title}>
      <Table
        label={`Use of the limits, by ${holder.toLowerCase()}`}
        rows={limits}
        keyOf={({ name, project, member }) => `${name} ${project ?? member}`}
        columns={[
          { title: 'Limit', cell: ({ name }) => <code>{name}</code> },
          { title: holder, cell: ({ project, member }) => project ?? (member && <code>{shortId(member)}</code>) },
          { title: 'Counts', kind: 'main', isOptional: true, cell: ({ what }) => what },
          {
            title: 'Used',
            cell: ({ used, max, unit }) => (
              <UsageMeter used={used} limit={max} format={(one) => formatLimitAmount(unit, one)} />
            ),
          },
          { title: 'Full', kind: 'number', cell: ({ percent }) => `${percent}%` },
        ]}
      />
    </Section>
  );
}
