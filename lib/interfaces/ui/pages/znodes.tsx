import { formatSize } from '../../../base/primitives/text/index.js';
import { Ago, Facts, None, Tags } from '../components/basics.js';
import { Content } from '../components/content.js';
import { Filter } from '../components/controls.js';
import { Icon } from '../components/icon.js';
import { Card, Empty, Loaded, Page, type Crumb } from '../components/page.js';
import { PagedTable, usePaging } from '../components/paged-table.js';
import { Table, type TableColumn } from '../components/table.js';
import { call } from '../data/connection.js';
import { number } from '../data/format.js';
import { asApiError, bytesOf, type api, type JsonForm } from '../data/http.js';
import { useLoad, useQuery } from '../data/query.js';
import { links } from '../shell/links.js';
import { href } from '../shell/router.js';
import { LockCard, LockSummary } from './locks.js';

const LOCK_COLUMN: TableColumn<JsonForm<api.ZnodeChild>> = {
  title: 'Locked by',
  cell: ({ lock }) => (lock === undefined ? <None /> : <LockSummary lock={lock} />),
};

const SUBTREE_COLUMNS: readonly TableColumn<{ path: string; isMissing: boolean }>[] = [
  {
    title: 'Path',
    cell: ({ path, isMissing }) => (
      <>
        <a class="with-icon" href={links.znode(path)}>
          <Icon name="directory" /> {path}
        </a>{' '}
        {isMissing && <span class="state quiet">Not created yet</span>}
      </>
    ),
  },
];

export function ZnodesPage({ names }: { names: readonly string[] }) {
  const path = `/${names.join('/')}`;
  const questions = [{ action: 'tree.read', target: { path } }];
  const rights = useQuery('Auth/WhoAmI', { questions }, { live: false, everyMs: 15_000 });
  const trail = ['Znodes', ...names]
    .slice(0, -1)
    .map((name, i): Crumb => [name, href('znodes', ...names.slice(0, i))]);
  return (
    <Page
      title={names.at(-1) ?? 'Znodes'}
      {...(names.length === 0 ? { about: 'The tree that ZooKeeper clients see.' } : { trail })}
    >
      <Loaded query={rights}>
        {({ answers: [mayRead], readable_paths: paths }) =>
          mayRead === true ? (
            <Znode names={names} />
          ) : (
            <Subtrees paths={paths.filter((one) => names.length === 0 || one.startsWith(`${path}/`))} />
          )
        }
      </Loaded>
    </Page>
  );
}

/** What a caller may read below a znode that it may not read. */
function Subtrees({ paths }: { paths: readonly string[] }) {
  const look = (path: string, signal: AbortSignal) =>
    call('Views/GetZnode', { path, page: { limit: 1 } }, signal).then(
      () => ({ path, isMissing: false }),
      (error: unknown) => ({ path, isMissing: asApiError(error).code === 'NO_NODE' }),
    );
  const query = useLoad(
    JSON.stringify(paths),
    (signal) => Promise.all(paths.map((path) => look(path, signal))),
    { live: false },
  );
  return (
    <Card flush title="Your subtrees">
      <Loaded query={query}>
        {(rows) => (
          <Table
            label="Your subtrees"
            columns={SUBTREE_COLUMNS}
            rows={rows}
            keyOf={({ path }) => path}
            empty={
              <Empty
                title="Your token may read nothing here"
                hint="That needs the action `tree.read` on this path."
              />
            }
          />
        )}
      </Loaded>
    </Card>
  );
}

function Znode({ names }: { names: readonly string[] }) {
  const paging = usePaging('name');
  // Changes of znodes are not in the event stream.
  const query = useQuery(
    'Views/GetZnode',
    { path: `/${names.join('/')}`, page: paging.page },
    { everyMs: 2000 },
  );
  if (query.error?.code === 'NO_NODE')
    return (
      <Card>
        <Empty
          title="This znode does not exist now"
          hint="If it was a lock or a contender, it has been released. This page shows the znode as soon as it is created."
        />
      </Card>
    );
  const columns: TableColumn<JsonForm<api.ZnodeChild>>[] = [
    {
      title: 'Name',
      sort: 'name',
      cell: ({ name, children, ephemeral }) => (
        <>
          <a class="with-icon" href={href('znodes', ...names, name)}>
            <Icon name={children > 0 ? 'directory' : 'file'} /> {name}
          </a>{' '}
          {ephemeral && <span class="state quiet">Ephemeral</span>}
        </>
      ),
    },
    ...(query.data?.items.some(({ lock }) => lock !== undefined) === true ? [LOCK_COLUMN] : []),
    {
      title: 'Children',
      right: true,
      from: 'medium',
      width: 110,
      cell: ({ children }) => (children === 0 ? <None /> : number(children)),
    },
    {
      title: 'Data',
      right: true,
      width: 96,
      cell: (child) => (child.data_length === 0 ? <None /> : formatSize(child.data_length)),
    },
    {
      title: 'Modified',
      right: true,
      from: 'medium',
      width: 130,
      cell: (child) => <Ago ms={child.modified_at_ms} />,
    },
  ];
  return (
    <Loaded query={query}>
      {(node) => (
        <>
          {names.length > 0 && <Stat node={node} />}
          {node.lock && <LockCard names={names} lock={node.lock} />}
          {node.data_length > 0 && (
            <Card flush title="Data" aside={<span class="muted">{formatSize(node.data_length)}</span>}>
              <Content
                label="Data"
                data={bytesOf(node.data)}
                truncated={bytesOf(node.data).length < node.data_length}
              />
            </Card>
          )}
          {(node.page!.total > 0 || paging.page.search !== '' || node.data_length === 0) && (
            <Card flush>
              <div class="toolbar">
                <Filter label="Filter children" />
                <span class="muted">
                  {number(node.page!.total)} {node.page!.total === 1 ? 'child' : 'children'}
                </span>
              </div>
              <PagedTable
                label="Children"
                columns={columns}
                query={query}
                paging={paging}
                keyOf={({ name }) => name}
                empty={<Empty title="No children" />}
              />
            </Card>
          )}
        </>
      )}
    </Loaded>
  );
}

function Stat({ node }: { node: JsonForm<api.Znode> }) {
  const zxid = (value: number) => <code>0x{value.toString(16)}</code>;
  return (
    <Card>
      <Facts
        of={[
          ['Created', <Ago ms={node.created_at_ms} />],
          ['Modified', <Ago ms={node.modified_at_ms} />],
          ['Version', number(node.version)],
          ['czxid', zxid(node.czxid)],
          ['mzxid', zxid(node.mzxid)],
          ['Ephemeral owner', node.ephemeral_owner !== '' && <code>0x{node.ephemeral_owner}</code>],
          ['ACL', <Tags of={node.acl} />],
        ]}
      />
    </Card>
  );
}
