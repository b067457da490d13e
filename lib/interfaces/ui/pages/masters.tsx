import { formatMasterRelease } from '../../../base/primitives/text/index.js';
import { Action } from '../components/action.js';
import { Copyable, Facts, None, State } from '../components/basics.js';
import { Card, Notice, Page } from '../components/page.js';
import { call } from '../data/connection.js';
import { dateTime, number, sentence } from '../data/format.js';
import { useCan } from '../data/identity.js';
import { useQuorum, type MasterListItem } from '../data/masters.js';
import { QuorumCard } from './overview/quorum.js';

export function MastersPage() {
  const quorum = useQuorum();
  if (quorum === null) return <Page title="Masters">{null}</Page>;
  const { cluster_id: clusterId, revision, restored } = quorum.status;
  return (
    <Page
      title="Masters"
      about="Each master has the whole state. A majority of the voters commits every change."
    >
      <QuorumCard quorum={quorum} />
      <div class="tiles">
        {quorum.masters.map((master) => (
          <MasterCard key={master.id} master={master} />
        ))}
      </div>
      <Card title="Cluster">
        <Facts
          wide
          of={[
            ['Id', <Copyable text={clusterId} />],
            ['Revision', number(revision)],
            ['Last restore', restored && dateTime(restored.restored_at_ms)],
          ]}
        />
      </Card>
    </Page>
  );
}

function MasterCard({ master }: { master: MasterListItem }) {
  const { id, role, lag, interruptions } = master;
  const can = useCan();
  const progress = (value: number | null) => (lag === null || value === null ? <None /> : number(value));
  const address = (value: string) => value !== '' && <code>{value}</code>;
  return (
    <Card title={id} aside={<State of={role} />}>
      {master.warnings.map((warning) => (
        <Notice tone="warn">{sentence(warning)}</Notice>
      ))}
      <Facts
        of={[
          ['Lag', progress(lag)],
          ['Applied index', progress(master.applied_index)],
          ['Stalls', progress(interruptions?.loop_gaps ?? null)],
          ['Votes', master.voter ? 'Yes' : 'No'],
          ['Release', formatMasterRelease(master.release, master.command_level)],
          ['Process id', master.pid > 0 && String(master.pid)],
          ['HTTP', address(master.http)],
          ['gRPC', address(master.grpc)],
          ['ZooKeeper', address(master.zk)],
          ['ZooKeeper without TLS', address(master.zk_plain)],
          ['ZooKeeper with TLS', address(master.zk_tls)],
          ['Peers', address(master.peer)],
        ]}
      />
      {can('leader.transfer') && role === 'follower' && (
        <div>
          <Action
            small
            label="Make leader"
            question={`Make ${id} the leader?`}
            done={`${id} is the leader.`}
            run={() => call('Operator/TransferLeadership', { to: id })}
          >
            <p>
              Clients wait for a fraction of a second, and outstanding offers are rescinded. No task stops.
            </p>
          </Action>
        </div>
      )}
    </Card>
  );
}
