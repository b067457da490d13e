import { useState } from 'preact/hooks';
import { Ago, State } from '../../components/basics.js';
import { Changes } from '../../components/changes.js';
import { Card, Loaded } from '../../components/page.js';
import type { api } from '../../data/http.js';
import { useQuery } from '../../data/query.js';
import { RollBack } from './roll-back.js';

const CAUSES: Readonly<Record<string, string>> = {
  apply: 'Applied',
  restart: 'Restarted',
  undo: 'Rolled back',
  rollback: 'Rolled back automatically',
};

/** The spec with which a version began. Scaling changes the stored spec without making a version. */
function firstSpec({ spec_json: json, first_instances: instances }: api.ServiceVersion): string {
  return instances === undefined ? json : JSON.stringify({ ...(JSON.parse(json) as object), instances });
}

export function Versions({ name, mayWrite }: { name: string; mayWrite: boolean }) {
  const [revealed, reveal] = useState<string | null>(null);
  return (
    <Loaded query={useQuery('Orchestrator/ListVersions', { name })}>
      {({ versions }) =>
        versions.map(({ version, spec_json: json, created_ms: createdMs, cause, stable, verdict }, i) => (
          <Card
            key={version}
            title={`Version ${version}`}
            aside={
              <div class="actions">
                {verdict !== '' && <State of={verdict} />}
                {stable && <State of="stable" tone="good" />}
                {i === 0 && <State of="current" tone="busy" />}
                {i + 1 < versions.length && (
                  <button
                    type="button"
                    class="button small"
                    onClick={() => reveal(revealed === json ? null : json)}
                  >
                    {revealed === json ? 'Hide values' : 'Show values'}
                  </button>
                )}
                {i > 0 && mayWrite && <RollBack name={name} version={version} />}
              </div>
            }
          >
            <p class="muted">
              {CAUSES[cause] ?? cause} <Ago ms={createdMs} />
            </p>
            {i + 1 < versions.length && (
              <Changes
                from={versions[i + 1]!.spec_json}
                to={firstSpec(versions[i]!)}
                showsAll={revealed === json}
              />
            )}
          </Card>
        ))
      }
    </Loaded>
  );
}
