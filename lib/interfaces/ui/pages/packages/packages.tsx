import { Copyable, Facts } from '../../components/basics.js';
import { HiddenPairs } from '../../components/hidden-value.js';
import { Card, Empty, Loaded, Page } from '../../components/page.js';
import { Table } from '../../components/table.js';
import type { api } from '../../data/http.js';
import { useCan } from '../../data/identity.js';
import { useQuery } from '../../data/query.js';
import { links } from '../../shell/links.js';
import { href } from '../../shell/router.js';
import { InstallProgress } from './install.js';
import { SERVICE_COLUMNS } from '../services/services.js';

const MANAGER = 'package:';

interface Installed {
  readonly title: string;
  readonly settings?: readonly { name: string; value: string }[];
  /** The role and the author of the record. */
  readonly writer: string;
}

/** One service has the record of the installation, except while it begins or ends. */
function recordOf(name: string, services: readonly api.ServiceStatus[]): Installed | undefined {
  const records = services
    .filter((one) => one.name.startsWith(`${name}/`))
    .flatMap((one) => readRecord(one) ?? []);
  const writers = [...new Set(records.map(({ writer }) => writer))];
  if (writers.length <= 1) return records[0];
  return {
    title: 'Unknown, since several services have a record. The command below names them.',
    writer: writers.join('; '),
  };
}

function readRecord({
  spec_json,
  role,
  restricted_author: author,
}: api.ServiceStatus): Installed | undefined {
  try {
    const { annotations } = JSON.parse(spec_json) as { annotations: Record<string, string> };
    const record = JSON.parse(annotations['tepui.package']!) as {
      package: string;
      version: string;
      settings: Record<string, string>;
    };
    const settings = Object.entries(record.settings).map(([key, value]) => ({ name: key, value }));
    return {
      title: `${record.package} ${record.version}`,
      settings,
      writer: author === undefined ? role : `${role}, by ${author}`,
    };
  } catch {
    return undefined;
  }
}

interface InstallationProps {
  readonly name: string;
  readonly services: readonly api.ServiceStatus[];
  readonly jobs: readonly api.JobStatus[];
}

function Installation({ name, services, jobs }: InstallationProps) {
  const { title, settings, writer } = recordOf(name, services) ?? {};
  const jobLinks = jobs.map((job) => <a href={links.job(job.name)}>{job.name}</a>);
  return (
    <Card title={name} flush>
      <div class="card-body">
        <Facts
          wide
          of={[
            ['Package', title],
            ['Role', writer],
            [
              'Settings',
              settings && (settings.length === 0 ? 'the defaults' : <HiddenPairs of={settings} />),
            ],
            ['Jobs', jobs.length > 0 && <span class="tags">{jobLinks}</span>],
            ['Endpoints', <Copyable text={`tepui catalog status ${name}`} />],
          ]}
        />
      </div>
      <Table
        label={`Services of ${name}`}
        columns={SERVICE_COLUMNS}
        rows={services}
        keyOf={(one) => one.name}
        empty={null}
      />
    </Card>
  );
}

function Installations({ services, jobs }: Omit<InstallationProps, 'name'>) {
  const managers = new Set(services.map(({ manager }) => manager).filter((one) => one.startsWith(MANAGER)));
  if (managers.size === 0)
    return (
      <Card>
        <Empty title="No packages yet" hint="One command installs a data service." command="tepui catalog" />
      </Card>
    );
  return (
    <>
      {[...managers].sort().map((manager) => (
        <Installation
          key={manager}
          name={manager.slice(MANAGER.length)}
          services={services.filter((one) => one.manager === manager)}
          jobs={jobs.filter((one) => one.manager === manager)}
        />
      ))}
    </>
  );
}

export function PackagesPage() {
  const query = useQuery('Orchestrator/ListServices', { details: true }, { everyMs: 5000 });
  // A user who may not read jobs still sees the services.
  const jobs =
    useQuery('Jobs/ListJobs', useCan()('job.read') ? {} : null, { everyMs: 5000 }).data?.jobs ?? [];
  const install = useCan()('service.write') && (
    <a class="button primary" href={href('packages', 'install')}>
      Install a package
    </a>
  );
  return (
    <Page title="Packages" actions={install}>
      <InstallProgress />
      <Loaded query={query}>{({ services }) => <Installations services={services} jobs={jobs} />}</Loaded>
    </Page>
  );
}
