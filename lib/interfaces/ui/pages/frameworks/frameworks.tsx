import { Ago, Named, State } from '../../components/basics.js';
import { Choice, Filter } from '../../components/controls.js';
import { Card, Empty, Page } from '../../components/page.js';
import { PagedTable, usePaging } from '../../components/paged-table.js';
import { RoleLinks } from '../../components/role-link.js';
import type { TableColumn } from '../../components/table.js';
import { megabytes, number } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { useParam, withQuery } from '../../shell/router.js';
import { OfferTable } from './offers.js';

const COLUMNS: readonly TableColumn<api.FrameworkRow>[] = [
  {
    title: 'Framework',
    sort: 'name',
    cell: ({ id, name }) => <Named to={links.framework(id)} name={name} detail={id} />,
  },
  { title: 'State', sort: 'state', width: 140, cell: ({ state }) => <State of={state} /> },
  { title: 'Roles', from: 'wide', width: 180, cell: ({ roles }) => <RoleLinks roles={roles} /> },
  {
    title: 'Tasks',
    sort: 'tasks',
    from: 'medium',
    right: true,
    width: 90,
    cell: (framework) => number(framework.task_count),
  },
  {
    title: 'CPUs',
    sort: 'cpus',
    from: 'medium',
    right: true,
    width: 90,
    cell: ({ allocated }) => number(allocated!.cpus),
  },
  {
    title: 'Memory',
    sort: 'mem',
    from: 'medium',
    right: true,
    width: 110,
    cell: ({ allocated }) => megabytes(allocated!.mem_mb),
  },
  {
    title: 'Registered',
    sort: 'registered',
    from: 'wide',
    right: true,
    width: 130,
    cell: (framework) => <Ago ms={framework.registered_at_ms} />,
  },
];

export function FrameworksPage() {
  const [show] = useParam('show', 'active');
  // The lists have different orders, so a choice starts afresh.
  const choose = (value: string): void => location.replace(withQuery('#/frameworks', { show: value }));
  return (
    <Page title="Frameworks">
      <Card flush>
        <div class="toolbar">
          <Filter label={`Filter ${show === 'offers' ? show : 'frameworks'}`} />
          <Choice
            label="List"
            value={show}
            onChange={choose}
            options={[
              ['active', 'Active'],
              ['all', 'With completed'],
              ['offers', 'Offers'],
            ]}
          />
        </div>
        {show === 'offers' ? <OfferTable /> : <FrameworkTable completed={show === 'all'} />}
      </Card>
    </Page>
  );
}

function FrameworkTable({ completed }: { completed: boolean }) {
  const paging = usePaging('state');
  const query = useQuery('Views/QueryFrameworks', { page: paging.page, completed });
  const empty = (
    <Empty title="No frameworks" hint="Schedulers such as Spark appear here when they subscribe." />
  );
  return (
    <PagedTable
      label="Frameworks"
      columns={COLUMNS}
      query={query}
      paging={paging}
      keyOf={({ id }) => id}
      empty={empty}
    />
  );
}
