import { useState } from 'preact/hooks';
import { Ago, State, type Tone } from '../components/basics.js';
import { Choice, Filter, useFilter } from '../components/controls.js';
import { Card, Empty, Loaded, Page } from '../components/page.js';
import { NoMatch } from '../components/paged-table.js';
import { Table, type TableColumn } from '../components/table.js';
import { number } from '../data/format.js';
import type { api } from '../data/http.js';
import { useQuery } from '../data/query.js';
import { useParam } from '../shell/router.js';

const PAGE = 200;
const TONES: Readonly<Record<string, Tone>> = {
  done: 'good',
  allowed: 'good',
  refused: 'bad',
  failed: 'bad',
};

function twoLines(first: string, second: string) {
  return (
    <span class="named">
      <span title={first}>{first}</span>
      <small title={second}>{second}</small>
    </span>
  );
}

const COLUMNS: readonly TableColumn<api.AuditEntry>[] = [
  { title: 'When', from: 'medium', width: 120, cell: (entry) => <Ago ms={entry.time_ms} /> },
  { title: 'Who', width: 104, cell: (entry) => twoLines(entry.principal || 'anonymous', entry.address) },
  {
    title: 'What',
    cell: ({ action, count, target, route }) =>
      twoLines(count > 1 ? `${action} ×${number(count)}` : action, target || route),
  },
  { title: 'Result', width: 108, cell: ({ result }) => <State of={result} tone={TONES[result] ?? 'warn'} /> },
  { title: 'Code', from: 'wide', width: 180, cell: ({ code }) => <code>{code}</code> },
  { title: 'Master', from: 'wide', right: true, width: 100, cell: ({ master }) => master },
];

export function AuditPage() {
  const [show, setShow] = useParam('show', 'all');
  const filter = useFilter().trim();
  return (
    <Page title="Audit" about="Who changed what, and who was refused.">
      <Card flush>
        <div class="toolbar">
          <Filter label="Filter entries" />
          <Choice
            label="Result"
            value={show}
            onChange={setShow}
            options={[
              ['all', 'All'],
              ['refused', 'Refused or failed'],
            ]}
          />
        </div>
        <Entries key={show + filter} filter={filter} refused={show === 'refused'} />
      </Card>
    </Page>
  );
}

function Entries({ filter, refused }: { filter: string; refused: boolean }) {
  // The position that each page ends before; the last is shown.
  const [pages, setPages] = useState([0]);
  const query = useQuery(
    'Audit/SearchEntries',
    { words: filter, request: { refused, before: pages.at(-1)!, limit: PAGE } },
    { everyMs: 2000 },
  );
  return (
    <Loaded query={query}>
      {({ entries, more, enabled }) => {
        const none = (
          <Empty
            title="No entries"
            hint={
              enabled
                ? 'Changes and refusals appear here.'
                : 'This master records nothing. See `audit` in the configuration.'
            }
          />
        );
        return (
          <>
            <Table
              label="Audit entries"
              columns={COLUMNS}
              rows={entries.toReversed()}
              keyOf={(entry) => JSON.stringify(entry)}
              empty={filter === '' ? none : <NoMatch />}
            />
            {(more || pages.length > 1) && (
              <div class="actions pager note">
                <button
                  class="button small"
                  disabled={pages.length === 1}
                  onClick={() => setPages(pages.slice(0, -1))}
                >
                  Newer
                </button>
                <button
                  class="button small"
                  disabled={!more}
                  onClick={() => setPages([...pages, entries[0]!.position])}
                >
                  Older
                </button>
              </div>
            )}
          </>
        );
      }}
    </Loaded>
  );
}
