import type { ComponentChildren } from 'preact';
import type { IconName } from '../components/icon.js';
import { AgentPage } from '../pages/agents/agent.js';
import { AgentsPage } from '../pages/agents/agents.js';
import { AuditPage } from '../pages/audit.js';
import { DoctorPage } from '../pages/doctor.js';
import { EditorPage } from '../pages/editor/editor.js';
import { EventsPage } from '../pages/events.js';
import { FrameworkPage } from '../pages/frameworks/framework.js';
import { FrameworksPage } from '../pages/frameworks/frameworks.js';
import { SchedulerPage, SchedulersPage } from '../pages/frameworks/scheduler.js';
import { HistoryPage, NamedHistoryPage } from '../pages/history/page.js';
import { JobPage } from '../pages/jobs/job.js';
import { JobsPage } from '../pages/jobs/jobs.js';
import { RunPage } from '../pages/jobs/runs.js';
import { MastersPage } from '../pages/masters.js';
import { OverviewPage } from '../pages/overview/overview.js';
import { InstallPage } from '../pages/packages/install.js';
import { PackagesPage } from '../pages/packages/packages.js';
import { ProjectPage } from '../pages/projects/project.js';
import { ProjectsPage } from '../pages/projects/projects.js';
import { RolePage, RolesPage } from '../pages/roles.js';
import { SecretsPage } from '../pages/secrets.js';
import { ServicePage } from '../pages/services/service.js';
import { ServicesPage } from '../pages/services/services.js';
import { TaskPage } from '../pages/tasks/task.js';
import { TasksPage } from '../pages/tasks/tasks.js';
import { TrashPage } from '../pages/volumes/trash.js';
import { VolumePage } from '../pages/volumes/volume.js';
import { VolumesPage } from '../pages/volumes/volumes.js';
import { ZnodesPage } from '../pages/znodes.js';
import { NEW, TRASH } from './links.js';

export interface MenuSection {
  /** The first segment of its routes. */
  readonly path: string;
  readonly title: string;
  readonly icon: IconName;
  readonly group: '' | 'Workloads' | 'Cluster' | 'Operations';
  /** It is listed only for callers with this action. */
  readonly action: string;
  /** Gets the other segments. */
  readonly page: (rest: readonly string[]) => ComponentChildren;
}

function editorFor(kind: 'service' | 'job', name: string, tab: string): ComponentChildren {
  if (name === NEW) return <EditorPage key={NEW} kind={kind} />;
  return tab === 'edit' ? <EditorPage key={name} kind={kind} name={name} /> : null;
}

/** Every page, in the order of the navigation. */
export const SECTIONS: readonly MenuSection[] = [
  {
    path: '',
    title: 'Overview',
    icon: 'overview',
    group: '',
    action: 'cluster.read',
    page: () => <OverviewPage />,
  },
  {
    path: 'projects',
    title: 'Projects',
    icon: 'directory',
    group: 'Workloads',
    action: 'service.read',
    page: ([name, tab = '']) =>
      name === undefined ? <ProjectsPage /> : <ProjectPage key={name} name={name} tab={tab} />,
  },
  {
    path: 'services',
    title: 'Services',
    icon: 'services',
    group: 'Workloads',
    action: 'service.read',
    page: ([name, tab = '']) => {
      if (name === undefined) return <ServicesPage />;
      return editorFor('service', name, tab) ?? <ServicePage key={name} name={name} tab={tab} />;
    },
  },
  {
    path: 'jobs',
    title: 'Jobs',
    icon: 'jobs',
    group: 'Workloads',
    action: 'job.read',
    page: ([name, tab = '', run]) => {
      if (name === undefined) return <JobsPage />;
      return run === undefined ? (
        (editorFor('job', name, tab) ?? <JobPage key={name} name={name} tab={tab} />)
      ) : (
        <RunPage key={`${name}/${run}`} name={name} run={run} />
      );
    },
  },
  {
    path: 'packages',
    title: 'Packages',
    icon: 'download',
    group: 'Workloads',
    action: 'service.read',
    page: ([verb, name]) => (verb === 'install' ? <InstallPage name={name} /> : <PackagesPage />),
  },
  {
    path: 'tasks',
    title: 'Tasks',
    icon: 'tasks',
    group: 'Workloads',
    action: 'task.read',
    page: ([frameworkId, id, tab = '', ...file]) =>
      id === undefined ? (
        <TasksPage />
      ) : (
        <TaskPage key={`${frameworkId}/${id}`} frameworkId={frameworkId!} id={id} tab={tab} file={file} />
      ),
  },
  {
    path: 'schedulers',
    title: 'Schedulers',
    icon: 'schedulers',
    group: 'Workloads',
    action: 'framework.read',
    page: ([name, id, task, tab = '']) =>
      id === undefined ? (
        <SchedulersPage />
      ) : (
        <SchedulerPage key={id} name={name!} id={id} task={task} tab={tab} />
      ),
  },
  {
    path: 'frameworks',
    title: 'Frameworks',
    icon: 'frameworks',
    group: 'Workloads',
    action: 'framework.read',
    page: ([id, tab = '']) =>
      id === undefined ? <FrameworksPage /> : <FrameworkPage key={id} id={id} tab={tab} />,
  },
  {
    path: 'volumes',
    title: 'Volumes',
    icon: 'volumes',
    group: 'Workloads',
    action: 'role.read',
    page: ([name, tab = '']) => {
      if (name === undefined) return <VolumesPage />;
      return name === TRASH ? <TrashPage /> : <VolumePage key={name} name={name} tab={tab} />;
    },
  },
  {
    path: 'secrets',
    title: 'Secrets',
    icon: 'secrets',
    group: 'Workloads',
    action: 'secret.list',
    page: () => <SecretsPage />,
  },
  {
    path: 'masters',
    title: 'Masters',
    icon: 'masters',
    group: 'Cluster',
    action: 'cluster.read',
    page: () => <MastersPage />,
  },
  {
    path: 'agents',
    title: 'Agents',
    icon: 'agents',
    group: 'Cluster',
    action: 'agent.read',
    page: ([id, tab = '']) => (id === undefined ? <AgentsPage /> : <AgentPage key={id} id={id} tab={tab} />),
  },
  {
    path: 'roles',
    title: 'Roles',
    icon: 'roles',
    group: 'Cluster',
    action: 'role.read',
    page: ([name]) => (name === undefined ? <RolesPage /> : <RolePage key={name} name={name} />),
  },
  {
    path: 'znodes',
    title: 'Znodes',
    icon: 'znodes',
    group: 'Cluster',
    action: 'tree.read',
    page: (names) => <ZnodesPage key={names.join('/')} names={names} />,
  },
  {
    path: 'doctor',
    title: 'Doctor',
    icon: 'doctor',
    group: 'Operations',
    action: 'doctor.read',
    page: ([tab = '']) => <DoctorPage tab={tab} />,
  },
  {
    path: 'history',
    title: 'History',
    icon: 'history',
    group: 'Operations',
    action: 'state.read',
    page: ([name]) => (name === undefined ? <HistoryPage /> : <NamedHistoryPage key={name} name={name} />),
  },
  {
    path: 'events',
    title: 'Events',
    icon: 'events',
    group: 'Operations',
    action: 'state.read',
    page: () => <EventsPage />,
  },
  {
    path: 'audit',
    title: 'Audit',
    icon: 'audit',
    group: 'Operations',
    action: 'audit.read',
    page: () => <AuditPage />,
  },
];
