import { shownReady } from '../../../../workloads/display/index.js';
import { State, toneOf } from '../../components/basics.js';
import { Filter, matches, useFilter } from '../../components/controls.js';
import { Empty, Gaps, Loaded, Page } from '../../components/page.js';
import { NoMatch } from '../../components/paged-table.js';
import { number, plural, words } from '../../data/format.js';
import type { api } from '../../data/http.js';
import {
  isInfrastructure,
  projectOf,
  projectState,
  serviceState,
  stateRank,
  useProjects,
  useRoutes,
  type ProjectGroup,
} from '../../data/projects.js';
import { links } from '../../shell/links.js';
import { RouteLink, Traffic } from './routes.js';

const MOST_MEMBERS = 8;
const MOST_URLS = 3;
const MOST_ON_PAGE = 120;

export const NO_PROJECT = 'Not in a project';

function ProjectCard({ project, routes }: { project: ProjectGroup; routes: readonly api.RouteStatus[] }) {
  const { name, services, jobs } = project;
  const to = name !== '' ? links.project(name) : services.length > 0 ? '#/services' : '#/jobs';
  const members = [
    ...services.map((one) => ({ name: one.name, to: links.service(one.name), state: serviceState(one) })),
    ...jobs.map((one) => ({
      name: one.name,
      to: links.job(one.name),
      state: one.last_run?.state ?? one.state,
    })),
  ].sort((a, b) => stateRank(a.state) - stateRank(b.state));
  const urls = [...new Set(routes.filter((one) => one.redirect_to === '').map(({ url }) => url))];
  const total = (count: (one: api.ServiceStatus) => number): string =>
    number(services.reduce((sum, one) => sum + count(one), 0));
  return (
    <section class="card project" aria-label={name || NO_PROJECT}>
      <div class="card-head">
        <h2>
          <a href={to}>{name || NO_PROJECT}</a>
        </h2>
        <State of={projectState(project)} />
      </div>
      <ul class="urls" hidden={urls.length === 0}>
        {urls.slice(0, MOST_URLS).map((url) => (
          <li>
            <RouteLink url={url} />
          </li>
        ))}
        {urls.length > MOST_URLS && <li class="muted">and {number(urls.length - MOST_URLS)} more</li>}
      </ul>
      <ul class="legend">
        {members.slice(0, MOST_MEMBERS).map((one) => (
          <li class={toneOf(one.state)}>
            <a href={one.to} title={words(one.state)}>
              {name === '' ? one.name : one.name.slice(name.length + 1)}
              {stateRank(one.state) < 0 && ` (${one.state})`}
            </a>
          </li>
        ))}
        {members.length > MOST_MEMBERS && (
          <li class="quiet">
            <a href={to}>{number(members.length - MOST_MEMBERS)} more</a>
          </li>
        )}
      </ul>
      <p class="spread muted">
        <span>
          {services.length > 0
            ? `${total(shownReady)} of ${total(({ desired }) => desired)} ready`
            : plural(jobs.length, 'job')}
        </span>
        {routes.length > 0 && <Traffic routes={routes} />}
      </p>
    </section>
  );
}

/** Those that need attention come first. */
export function ProjectCards({ projects, most }: { projects: readonly ProjectGroup[]; most: number }) {
  const { routes, gaps } = useRoutes();
  const shown = projects
    .toSorted(
      (a, b) =>
        stateRank(projectState(a)) - stateRank(projectState(b)) ||
        Number(isInfrastructure(a)) - Number(isInfrastructure(b)),
    )
    .slice(0, most);
  return (
    <>
      <div class="projects">
        {shown.map((one) => (
          <ProjectCard
            key={one.name}
            project={one}
            routes={routes.filter(({ service }) => projectOf(service) === one.name)}
          />
        ))}
      </div>
      {projects.length > most && (
        <p class="muted">
          These are {most} of {plural(projects.length, 'project')}.{' '}
          <a href="#/projects">Find the others by name.</a>
        </p>
      )}
      <Gaps of={gaps} />
    </>
  );
}

export function ProjectsPage() {
  const query = useProjects();
  const filter = useFilter();
  return (
    <Page title="Projects" actions={<Filter label="Filter projects" />}>
      <Loaded query={query}>
        {(all) => {
          const found = all.filter((one) =>
            matches(
              filter,
              one.name,
              projectState(one),
              ...[...one.services, ...one.jobs].map(({ name }) => name),
            ),
          );
          if (found.length > 0) return <ProjectCards projects={found} most={MOST_ON_PAGE} />;
          return all.length > 0 ? (
            <NoMatch />
          ) : (
            <Empty
              title="No projects yet"
              hint="A Compose file makes one, and so do names such as `shop/web`."
              command="tepui apply -f compose.yaml"
            />
          );
        }}
      </Loaded>
    </Page>
  );
}
