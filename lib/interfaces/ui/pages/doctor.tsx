import { Copyable, Prose, State } from '../components/basics.js';
import { Link } from '../components/link.js';
import { Card, Empty, Loaded, Page, Tabs } from '../components/page.js';
import { subjectLink } from '../components/timeline.js';
import { call, status } from '../data/connection.js';
import { plural } from '../data/format.js';
import type { api } from '../data/http.js';
import { useCan } from '../data/identity.js';
import { useLoad, type QueryState } from '../data/query.js';
import { useStore } from '../data/store.js';
import { HostLosses } from './host-loss.js';

const ON_OVERVIEW = 4;
const KINDS_WITH_PAGES = ['master', 'agent', 'framework', 'task', 'service', 'job', 'volume'];

/** An examination asks every master, so events do not cause one. A change among the masters does. */
function useDoctor(): QueryState<api.DoctorReply> {
  const roles = useStore(status)?.members.map(({ role }) => role) ?? [];
  return useLoad(roles.join(), (signal) => call('Diagnostics/Doctor', {}, signal), {
    live: false,
    everyMs: 10_000,
  });
}

const HEALTHY = (
  <Empty
    title="The doctor finds nothing wrong"
    hint="It checks the quorum, clocks, disks, certificates, backups, agents, tasks and offers."
  />
);

export function DoctorPage({ tab }: { tab: string }) {
  const can = useCan();
  return (
    <Page title="Doctor" about="What is wrong, what the loss of a host would stop, and what to do next.">
      <Tabs base="#/doctor" current={tab}>
        {{ Findings: () => <Findings />, 'What-if': can('agent.read') && (() => <HostLosses />) }}
      </Tabs>
    </Page>
  );
}

function Findings() {
  return (
    <Loaded query={useDoctor()}>
      {({ findings }) =>
        findings.length === 0 ? (
          <Card>{HEALTHY}</Card>
        ) : (
          findings.map((finding) => <Finding finding={finding} />)
        )
      }
    </Loaded>
  );
}

/** Returns the page of what a finding is about, or null if that has no page, as a token has not. */
function subjectPage({ subject, subject_kind: kind }: api.DoctorFinding): string | null {
  return subject !== '' && KINDS_WITH_PAGES.includes(kind) ? subjectLink(kind, subject) : null;
}

function Finding({ finding }: { finding: api.DoctorFinding }) {
  const { subject_kind: kind, evidence, command } = finding;
  const page = subjectPage(finding);
  return (
    <Card title={finding.summary} aside={<State of={finding.severity} />}>
      <ul class="evidence" aria-label="Evidence" hidden={evidence.length === 0}>
        {evidence.map((line) => (
          <li>
            <Prose text={line} />
          </li>
        ))}
      </ul>
      <p>
        <Prose text={finding.remedy} /> {page !== null && <a href={page}>Show the {kind}</a>}
      </p>
      {command !== '' && (
        <div class="code">
          <Copyable text={command} />
        </div>
      )}
    </Card>
  );
}

/** Nothing while the project's services, jobs and volumes have no findings. */
export function ProjectFindings({ name }: { name: string }) {
  const own = useDoctor().data?.findings.filter(({ subject }) => subject.startsWith(`${name}/`)) ?? [];
  return own.length === 0 ? null : (
    <Card title="Doctor" aside={<a href="#/doctor">{plural(own.length, 'finding')}</a>}>
      <Summaries of={own} />
    </Card>
  );
}

export function FindingsCard() {
  const query = useDoctor();
  const count = query.data?.findings.length ?? 0;
  return (
    <Card title="Doctor" aside={count > 0 && <a href="#/doctor">{plural(count, 'finding')}</a>}>
      <Loaded query={query}>
        {({ findings }) =>
          count === 0 ? <p class="pulse good">Nothing needs attention.</p> : <Summaries of={findings} />
        }
      </Loaded>
    </Card>
  );
}

function Summaries({ of: findings }: { of: readonly api.DoctorFinding[] }) {
  return (
    <ul class="findings">
      {findings.slice(0, ON_OVERVIEW).map((finding) => (
        <li>
          <State of={finding.severity} />{' '}
          <Link to={subjectPage(finding) ?? '#/doctor'}>{finding.summary}</Link>
        </li>
      ))}
    </ul>
  );
}
