import type { Cluster } from '../cluster.js';
import type { Open } from '../events.js';
import { check } from '../../violation.js';

export type Rule =
  | 'safety'
  | 'success'
  | 'last-good'
  | 'no-outage'
  | 'local-failure'
  | 'placement'
  | 'progress'
  | 'generations'
  | 'truth'
  | 'durations'
  | 'gangs'
  | 'gang-queue';

export abstract class Checker {
  protected abstract readonly rule: Rule;
  protected readonly cluster: Cluster;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  protected expect(holds: boolean, otherwise: () => string): void {
    check(holds, this.rule, otherwise);
  }

  protected open(what: string | undefined): Open | undefined {
    return what === undefined ? undefined : { rule: this.rule, what };
  }
}

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
