/** The services and jobs of `tepui dev --apply`. */
import { TepuiError } from '../../base/primitives/index.js';
import type { JobStatus, Operator, Service, Spec } from '../../client/index.js';
import type { DevSpecs } from './plan.js';

const MAX_LINES = 4;
const MAX_ADDRESSES = 2;
/** Asking again would not help. */
const REFUSALS: readonly string[] = ['INVALID_ARGUMENT', 'BAD_SPEC', 'USAGE', 'TOO_LARGE'];

function serviceLine({ name, ready, desired, instances, spec }: Service): string {
  const scheme = (spec?.health ?? spec?.ready)?.type === 'http' ? 'http://' : '';
  const addresses = instances.flatMap((one) =>
    one.ready && one.ports[0] ? [` ${scheme}${one.ip}:${one.ports[0].port}`] : [],
  );
  return `service ${name}: ${ready} of ${desired} ready${addresses.slice(0, MAX_ADDRESSES).join('')}`;
}

function jobLine({ name, schedule, lastRun: last }: JobStatus): string {
  const when = schedule === '' ? '' : ` (${schedule})`;
  return `job ${name}${when}: ${last === undefined ? 'no run yet' : `run ${last.number} ${last.state}`}`;
}

/** Applies the specs once the cluster serves, and then keeps a line about each service and job. */
export class DevWorkloads {
  lines: readonly string[] = [];
  private pending: readonly Spec[];
  private asking = false;
  private readonly operator: Operator;
  private readonly report: (text: string) => void;
  private readonly submit: () => Promise<void>;

  constructor(
    { specs, gitIgnored, describe, takeSteps }: DevSpecs,
    operator: Operator,
    masters: string,
    report: (text: string) => void,
    warn: (lines: string) => void,
  ) {
    this.submit = async () => {
      const ready = (await takeSteps?.(operator, masters)) ?? { specs, manager: 'dev', warnings: '' };
      const { warnings, changes } = await operator.services.apply(ready.specs, {
        manager: ready.manager,
        uploadFrom: takeSteps === undefined ? '.' : undefined,
        gitIgnored,
      });
      warn(ready.warnings + describe(warnings) + ((await ready.afterApply?.(changes)) ?? ''));
    };
    this.pending = specs;
    this.operator = operator;
    this.report = report;
  }

  get isApplied(): boolean {
    return this.pending.length === 0;
  }

  /** Does not wait: the view must go on while there is no leader. */
  refresh(): void {
    if (this.asking) return;
    this.asking = true;
    void (this.isApplied ? this.list() : this.apply())
      // The next look asks again.
      .catch(() => undefined)
      .finally(() => (this.asking = false));
  }

  private async apply(): Promise<void> {
    try {
      await this.submit();
    } catch (error) {
      if (!(error instanceof TepuiError) || !REFUSALS.includes(error.code)) throw error;
      this.report(`--apply: ${error.message.replaceAll('\n', '; ')}`);
    }
    this.pending = [];
  }

  private async list(): Promise<void> {
    const { items } = await this.operator.services.list({ details: true });
    const { items: jobs } = await this.operator.jobs.list();
    const all = [...items.map(serviceLine), ...jobs.map(jobLine)];
    this.lines =
      all.length <= MAX_LINES
        ? all
        : [...all.slice(0, MAX_LINES - 1), `… and ${all.length - MAX_LINES + 1} more services and jobs`];
  }
}
