import { Named } from '../../components/basics.js';
import { Link } from '../../components/link.js';
import { Empty } from '../../components/page.js';
import { PagedTable, usePaging } from '../../components/paged-table.js';
import { RoleLink } from '../../components/role-link.js';
import type { TableColumn } from '../../components/table.js';
import { megabytes, number } from '../../data/format.js';
import type { api } from '../../data/http.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';

const COLUMNS: readonly TableColumn<api.OfferRow>[] = [
  {
    title: 'Framework',
    sort: 'framework',
    cell: (offer) => (
      <Named to={links.framework(offer.framework_id)} name={offer.framework_name} detail={offer.id} />
    ),
  },
  {
    title: 'Agent',
    sort: 'agent',
    cell: (offer) => <Link to={links.agent(offer.agent_id)}>{offer.agent_name}</Link>,
  },
  { title: 'Role', from: 'medium', cell: ({ role }) => <RoleLink role={role} /> },
  { title: 'CPUs', sort: 'cpus', right: true, width: 84, cell: ({ resources }) => number(resources!.cpus) },
  {
    title: 'Memory',
    sort: 'mem',
    from: 'medium',
    right: true,
    width: 110,
    cell: ({ resources }) => megabytes(resources!.mem_mb),
  },
  {
    title: 'Disk',
    from: 'wide',
    right: true,
    width: 110,
    cell: ({ resources }) => megabytes(resources!.disk_mb),
  },
];

export function OfferTable({ frameworkId = '' }: { frameworkId?: string }) {
  const paging = usePaging('framework');
  const query = useQuery(
    'Views/QueryOffers',
    { page: paging.page, framework_id: frameworkId },
    { everyMs: 2000 },
  );
  const empty = (
    <Empty
      title="No outstanding offers"
      hint="An offer is listed until its framework accepts or declines it, usually within milliseconds."
    />
  );
  return (
    <PagedTable
      label="Offers"
      columns={COLUMNS}
      query={query}
      paging={paging}
      keyOf={({ id }) => id}
      empty={empty}
    />
  );
}
