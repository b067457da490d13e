// Groups that were written without apps. Any other group exists through the names of its services.
import { accountOf, type Access, type Action } from '../../../../protocol/auth/index.js';
import { TepuiError, TEAM_SHARES } from '../../../../base/primitives/index.js';
import { updateRecords, type Replica } from '../../../../consensus/replica/index.js';
import { isInGroup } from '../../../../workloads/spec/marathon/index.js';

/** A key is `GROUP#PRINCIPAL`, so one caller's group never stands in the way of another's. The value is the time, in decimal. */
const NAMESPACE = 'marathon-groups';
const { total: MOST_GROUPS, team: MOST_PER_TEAM } = TEAM_SHARES.emptyGroups;
const LONGEST_NAME = 200;
const NAME = /^[a-z\d](?:[a-z\d.-]*[a-z\d])?$/;

export interface EmptyGroup {
  readonly key: string;
  readonly name: string;
  readonly principal: string;
  readonly updated_ms: number;
}

export function isWithin(name: string, group: string): boolean {
  return name === group || isInGroup(name, group);
}

/** A caller has its own groups, and those whose first segment is a role of its own. */
export class EmptyGroups {
  private readonly replica: Replica;
  private readonly access: Access;

  constructor(replica: Replica, access: Access) {
    this.replica = replica;
    this.access = access;
  }

  /** At or below `group`. They are as fresh as the last listing of services. */
  within(group: string, action: Action = 'service.read'): EmptyGroup[] {
    const { access } = this;
    return this.stored().filter(
      ({ name, principal }) =>
        isWithin(name, group) &&
        (principal === access.principal.name ||
          access.allows(action, { role: name.split('/', 1)[0]!, name: `${name}/` })),
    );
  }

  /** Throws if `change` would. */
  check(names: readonly string[], removed: readonly EmptyGroup[]): void {
    const bad = names.find(
      (name) => name.length > LONGEST_NAME || !name.split('/').every((one) => NAME.test(one)),
    );
    if (bad !== undefined)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `The group id '/${bad.slice(0, LONGEST_NAME)}' must have at most ${LONGEST_NAME} lower-case letters, digits, dots and dashes between slashes`,
      );
    const added = this.missing(names).length;
    if (added === 0) return;
    const gone = new Set(removed.map(({ key }) => key));
    const kept = this.stored().filter(({ key }) => !gone.has(key));
    const { store } = this.replica.stateMachine;
    const account = accountOf(this.access);
    const own = kept.filter(
      ({ key, principal }) =>
        principal === this.access.principal.name ||
        (account !== 0 && store.accountOf(NAMESPACE, key) === account),
    );
    if (kept.length + added > MOST_GROUPS || own.length + added > MOST_PER_TEAM)
      throw new TepuiError(
        'INVALID_ARGUMENT',
        `A team may have ${MOST_PER_TEAM} groups that were made without apps, and the cluster ${MOST_GROUPS}; delete some`,
      );
  }

  async change(names: readonly string[], removed: readonly EmptyGroup[]): Promise<void> {
    const value = Buffer.from(String(Date.now()));
    const changes = [
      ...removed.map(({ key }) => ({ key, value: null })),
      ...this.missing(names).map((key) => ({ key, value })),
    ];
    for (let at = 0; at < changes.length; at += MOST_PER_TEAM)
      await updateRecords(
        this.replica,
        ({ store }) =>
          changes.slice(at, at + MOST_PER_TEAM).flatMap((one) => {
            const expectedVersion = store.get(NAMESPACE, one.key)?.version ?? 0;
            return (expectedVersion === 0) === (one.value === null)
              ? []
              : { ...one, namespace: NAMESPACE, expectedVersion };
          }),
        { account: accountOf(this.access) },
      );
  }

  /** The keys that the caller's groups of these names would have. */
  private missing(names: readonly string[]): string[] {
    const keys = names.map((name) => `${name}#${encodeURIComponent(this.access.principal.name)}`);
    return [...new Set(keys)].filter((key) => this.replica.stateMachine.store.get(NAMESPACE, key) === null);
  }

  private stored(): EmptyGroup[] {
    return this.replica.stateMachine.store.list(NAMESPACE).map(({ key, value }) => {
      const [name = '', principal = ''] = key.split('#');
      return {
        key,
        name,
        principal: decodeURIComponent(principal),
        updated_ms: Number(Buffer.from(value).toString()),
      };
    });
  }
}
