import { Action } from '../components/action.js';
import { Ago, None } from '../components/basics.js';
import { Filter, matches, useFilter } from '../components/controls.js';
import { Card, Empty, Loaded, Page } from '../components/page.js';
import { NoMatch } from '../components/paged-table.js';
import { Table, type TableColumn } from '../components/table.js';
import { call } from '../data/connection.js';
import { base64Of, type api } from '../data/http.js';
import { useAllowed, useCan } from '../data/identity.js';
import { useQuery } from '../data/query.js';

/** Without `name`, it asks for one, and adds a secret. */
function SetSecret({ name }: { name?: string }) {
  const set = (form: FormData) => {
    const value = base64Of(new TextEncoder().encode(form.get('value') as string));
    return name === undefined
      ? call('Secrets/CreateSecret', { name: (form.get('name') as string).trim(), value })
      : call('Secrets/SetSecret', { name, value });
  };
  const isNew = name === undefined;
  return (
    <Action
      small={!isNew}
      danger={!isNew}
      label={isNew ? 'Add secret' : 'Replace'}
      question={isNew ? 'Add a secret' : `Replace the value of ${name}?`}
      done="The secret is set."
      run={set}
    >
      {isNew ? (
        <label class="field">
          Name
          <input
            name="name"
            required
            autocomplete="off"
            autocapitalize="off"
            placeholder="shop/db_password"
          />
        </label>
      ) : (
        <p>
          The present value cannot be brought back. Services that use it restart now if they are from a
          Compose file, or have <code>onChange.secrets: restart</code>. Others get the new value at their next
          start.
        </p>
      )}
      <label class="field">
        Value
        <textarea name="value" required rows={3} autocomplete="off" autocapitalize="off" spellcheck={false} />
      </label>
    </Action>
  );
}

function Actions({ name }: { name: string }) {
  if (!useAllowed('secret.write', { secret: name })) return null;
  return (
    <div class="actions">
      <SetSecret name={name} />
      <Action
        small
        danger
        label="Remove"
        question={`Remove ${name}?`}
        done={`${name} is removed.`}
        run={() => call('Secrets/DeleteUnusedSecret', { name })}
      >
        <p>
          Its value cannot be brought back. The masters refuse if a service or job uses the secret, but do not
          check the tasks of other frameworks.
        </p>
      </Action>
    </div>
  );
}

const ACTIONS: TableColumn<api.SecretInfo> = {
  title: 'Actions',
  right: true,
  width: 186,
  cell: ({ name }) => <Actions name={name} />,
};

const COLUMNS: readonly TableColumn<api.SecretInfo>[] = [
  {
    title: 'Secret',
    cell: ({ name }) => (
      <span class="clamped two-lines" title={name}>
        {name}
      </span>
    ),
  },
  { title: 'Changed by', from: 'medium', width: 160, cell: ({ updated_by: by }) => by || <None /> },
  { title: 'Created', from: 'wide', right: true, width: 116, cell: (one) => <Ago ms={one.created_ms} /> },
  { title: 'Changed', from: 'medium', right: true, width: 116, cell: (one) => <Ago ms={one.updated_ms} /> },
];

export function SecretsPage() {
  const query = useQuery('Secrets/ListSecrets', {});
  const mayWrite = useCan()('secret.write');
  const filter = useFilter();
  const empty = (
    <Empty
      title="No secrets yet"
      hint="Tasks get secrets as variables or files."
      command="tepui secrets set NAME"
    />
  );
  return (
    <Page
      title="Secrets"
      about="Only names are shown. No API returns a secret's value."
      actions={mayWrite && <SetSecret />}
    >
      <Card flush>
        <div class="toolbar">
          <Filter label="Filter secrets" />
        </div>
        <Loaded query={query}>
          {({ secrets }) => (
            <Table
              label="Secrets"
              columns={mayWrite ? [...COLUMNS, ACTIONS] : COLUMNS}
              rows={secrets.filter(({ name }) => matches(filter, name))}
              keyOf={({ name }) => name}
              empty={secrets.length === 0 ? empty : <NoMatch />}
            />
          )}
        </Loaded>
      </Card>
    </Page>
  );
}
