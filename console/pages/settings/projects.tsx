import type { VNode } from 'preact';
import type { ProjectView } from '../../../src/api/views/project-view.ts';
import { formatShare, formatSize } from '../../../src/api/wording/format.ts';
import { exactSize, formatDuration } from '../../../src/base/units.ts';
import { client } from '../../api/client.ts';
import type { ChangeCondition } from '../../api/conditional-change.ts';
import { useQuery } from '../../api/use-query.ts';
import { can } from '../../api/user.ts';
import { pathTo } from '../../routing/location.ts';
import { Action } from '../../ui/action.tsx';
import { Command, commandLine } from '../../ui/command.tsx';
import { Empty, Facts, Page, Section } from '../../ui/page.tsx';
import { Loaded } from '../../ui/problem.tsx';
import { Pager } from '../../ui/table.tsx';
import { FormAction } from './form-action.tsx';
import {
  limitSetting,
  limitSettings,
  readLimitFields,
  NO_LIMITS,
  readNumberLimit,
  readSizeLimit,
  UsageMeter,
} from './limits-and-use.tsx';
import { POLLING_REFRESH, usePageQuery } from './paging.ts';
import { defined, type GivenSettings, parseNumberField, type FormSetting } from './setting.ts';

const DEFAULTS = {
  name: '',
  weight: 1,
  limits: { ...NO_LIMITS, queued: null, storage: null, logs: null, requests: null },
};

export function ProjectsPage(): VNode {
  const page = usePageQuery();
  const query = useQuery([page], (signal) => client.projects.list(page, { signal }), POLLING_REFRESH);
  const configure = (
    <FormAction
      label="Configure a project"
      kind="primary"
      settings={[{ flag: 'name', title: 'Name', isRequired: true, isOperand: true }, ...settingsOf(DEFAULTS)]}
      words={(flags, { name = 'NAME' }) => ['project', 'set', name, ...flags]}
      run={(given, condition) => save(given['name'] ?? '', given, condition)}
    />
  );
  return (
    <Page title="Projects" actions={can('cluster:write') && configure}>
      <Loaded query={query}>
        {({ items, nextCursor }) => (
          <>
            {items.map((project) => (
              <Project key={project.name} project={project} />
            ))}
            {items.length === 0 && (
              <Empty title="No project has settings or unfinished jobs.">
                <p>A project exists as soon as a job names it.</p>
                <Command text="quorate submit --project NAME -- make" />
              </Empty>
            )}
            <Pager next={nextCursor} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function ProjectPage({ id }: { readonly id: string }): VNode {
  const query = useQuery([id], (signal) => client.projects.get(id, { signal }), POLLING_REFRESH);
  return (
    <Page title="Project" trail={[['Projects', pathTo(['projects'])]]}>
      <Loaded query={query}>{(project) => <Project project={project} />}</Loaded>
    </Page>
  );
}

function Project({ project }: { readonly project: ProjectView }): VNode {
  const { name, limits, used, stored, imageExpiry } = project;
  return (
    <Section
      title={name}
      actions={
        <>
          <a class="button" href={pathTo(['jobs'], { project: name })}>
            Jobs
          </a>
          {can('cluster:write') && <ProjectActions project={project} />}
        </>
      }
    >
      <div class="quotas">
        <Facts
          facts={{
            'Running jobs': <UsageMeter used={project.running} limit={limits.running} />,
            'Waiting jobs': <UsageMeter used={project.queued} limit={limits.queued} />,
            CPUs: <UsageMeter used={used.cpu} limit={limits.cpu} />,
            Memory: <UsageMeter used={used.memory} limit={limits.memory} format={formatSize} />,
            Files: <UsageMeter used={stored.files} limit={limits.storage} format={formatSize} />,
            Logs: <UsageMeter used={stored.logs} limit={limits.logs} format={formatSize} />,
            'Share of cluster': `${formatShare(project.share)}, weight ${project.weight}`,
            'Requests per second':
              limits.requests === null ? <span class="muted">no limit</span> : `at most ${limits.requests}`,
            'Unused images':
              imageExpiry === undefined ? (
                <span class="muted">do not expire</span>
              ) : (
                `expire after ${formatDuration(imageExpiry.ttlMs)}`
              ),
          }}
        />
      </div>
    </Section>
  );
}

function ProjectActions({ project }: { readonly project: ProjectView }): VNode {
  const { name } = project;
  return (
    <>
      <FormAction
        label="Edit"
        title="Save project"
        settings={settingsOf(project)}
        current={() => client.projects.get(name).then((now) => ({ settings: settingsOf(now), index: now.index }))}
        words={(flags) => ['project', 'set', name, ...flags]}
        run={(given, condition) => save(name, given, condition)}
      >
        <p>The limits apply to {name} and the projects below it together, in all queues.</p>
      </FormAction>
      {project.index !== null && (
        <Action
          label="Delete settings"
          kind="danger"
          command={commandLine(['project', 'delete', name])}
          run={async () => {
            await client.projects.delete(name);
          }}
        >
          <p>The project {name} loses its weight and limits. Its jobs are kept.</p>
        </Action>
      )}
    </>
  );
}

function settingsOf(project: Pick<ProjectView, 'name' | 'weight' | 'limits' | 'imageExpiry'>): FormSetting[] {
  const { name, weight, limits, imageExpiry } = project;
  const ownTtl = imageExpiry?.project === name ? formatDuration(imageExpiry.ttlMs) : null;
  return [
    { flag: 'weight', title: 'Weight', value: String(weight), isRequired: true },
    limitSetting('max-queued', 'Maximum waiting jobs', limits.queued),
    ...limitSettings('', limits),
    limitSetting('max-storage', 'Maximum size of files', exactSize(limits.storage)),
    limitSetting('max-logs', 'Maximum size of logs', exactSize(limits.logs)),
    limitSetting('max-requests', 'Maximum requests per second', limits.requests),
    limitSetting('image-ttl', 'Lifetime of unused images', ownTtl),
  ];
}

async function save(name: string, given: GivenSettings, query: ChangeCondition): Promise<void> {
  const limits = defined({
    ...readLimitFields('', given),
    queued: readNumberLimit(given['max-queued']),
    storage: readSizeLimit(given['max-storage']),
    logs: readSizeLimit(given['max-logs']),
    requests: readNumberLimit(given['max-requests']),
  });
  const imageTtl = given['image-ttl'] === 'none' ? null : given['image-ttl'];
  const body = defined({ weight: parseNumberField(given['weight']), limits, imageTtl });
  await client.call('PUT /v1/projects/:name', { params: { name }, query, body });
}
