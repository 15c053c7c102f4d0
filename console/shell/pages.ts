import type { ComponentType } from 'preact';
import type { Scope } from '../../src/access/grants.ts';

/** A page. `id` is the part of the address after the area, such as the id of a job, and is empty for a list. */
export type PageComponent = ComponentType<{ readonly id: string }>;
export type LoadPage = () => Promise<PageComponent>;

/** An entry of the navigation, with its list at `/ui/PATH` and its details at `/ui/PATH/ID`. */
export interface Area {
  readonly path: string;
  readonly title: string;
  readonly heading: 'Work' | 'Capacity' | 'Settings';
  /** The area is shown only to users who have this scope in at least one project. */
  readonly scope: Scope;
  /** Whether the scope is needed in the whole cluster instead. */
  readonly isOfCluster?: true;
  readonly list: LoadPage;
  readonly detail?: LoadPage;
}

/** All areas, in the order of the navigation. The code of each page is loaded when it is first opened. */
export const AREAS: readonly Area[] = [
  {
    path: '',
    title: 'Overview',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/overview/overview.tsx')).OverviewPage,
  },
  {
    path: 'jobs',
    title: 'Jobs',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/jobs/jobs.tsx')).JobsPage,
    detail: async () => (await import('../pages/jobs/job.tsx')).JobPage,
  },
  {
    path: 'pipelines',
    title: 'Pipelines',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/pipelines/pipelines.tsx')).PipelinesPage,
    detail: async () => (await import('../pages/pipelines/pipeline.tsx')).PipelinePage,
  },
  {
    path: 'repositories',
    title: 'Repositories',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/repositories/repositories.tsx')).RepositoriesPage,
    detail: async () => (await import('../pages/repositories/repository.tsx')).RepositoryPage,
  },
  {
    path: 'tests',
    title: 'Tests',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/tests/test-runs.tsx')).TestRunsPage,
    detail: async () => (await import('../pages/tests/test-run.tsx')).TestRunPage,
  },
  {
    path: 'builds',
    title: 'Builds',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/builds/builds.tsx')).BuildsPage,
    detail: async () => (await import('../pages/builds/build.tsx')).BuildPage,
  },
  {
    path: 'groups',
    title: 'Groups',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/groups/groups.tsx')).GroupsPage,
    detail: async () => (await import('../pages/groups/group.tsx')).GroupPage,
  },
  {
    path: 'schedules',
    title: 'Schedules',
    heading: 'Work',
    scope: 'jobs:read',
    list: async () => (await import('../pages/settings/schedules.tsx')).SchedulesPage,
    detail: async () => (await import('../pages/settings/schedule.tsx')).SchedulePage,
  },
  {
    path: 'machines',
    title: 'Machines',
    heading: 'Capacity',
    scope: 'runners:read',
    list: async () => (await import('../pages/machines/machines.tsx')).MachinesPage,
    detail: async () => (await import('../pages/machines/machine.tsx')).MachinePage,
  },
  {
    path: 'pools',
    title: 'Pools',
    heading: 'Capacity',
    scope: 'jobs:read',
    list: async () => (await import('../pages/pools/pools.tsx')).PoolsPage,
    detail: async () => (await import('../pages/pools/pool.tsx')).PoolPage,
  },
  {
    path: 'queues',
    title: 'Queues',
    heading: 'Capacity',
    scope: 'jobs:read',
    isOfCluster: true,
    list: async () => (await import('../pages/settings/queues.tsx')).QueuesPage,
    detail: async () => (await import('../pages/settings/queues.tsx')).QueuePage,
  },
  {
    path: 'storage',
    title: 'Storage',
    heading: 'Capacity',
    scope: 'jobs:read',
    list: async () => (await import('../pages/settings/storage.tsx')).StoragePage,
  },
  {
    path: 'members',
    title: 'Members',
    heading: 'Capacity',
    scope: 'cluster:read',
    list: async () => (await import('../pages/settings/members.tsx')).MembersPage,
  },
  {
    path: 'projects',
    title: 'Projects',
    heading: 'Settings',
    scope: 'jobs:read',
    list: async () => (await import('../pages/settings/projects.tsx')).ProjectsPage,
    detail: async () => (await import('../pages/settings/projects.tsx')).ProjectPage,
  },
  {
    path: 'secrets',
    title: 'Secrets',
    heading: 'Settings',
    scope: 'secrets:read',
    list: async () => (await import('../pages/settings/secrets.tsx')).SecretsPage,
  },
  {
    path: 'tokens',
    title: 'Tokens',
    heading: 'Settings',
    scope: 'tokens:write',
    list: async () => (await import('../pages/settings/tokens.tsx')).TokensPage,
  },
  {
    path: 'audit',
    title: 'Audit log',
    heading: 'Settings',
    scope: 'admin',
    list: async () => (await import('../pages/settings/audit.tsx')).AuditPage,
  },
];
