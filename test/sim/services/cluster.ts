import { Balancer } from './balancer.js';
import { Capacity } from './capacity.js';
import { Cases } from './cases.js';
import { Fleet } from './fleet.js';
import { Neighbour } from './neighbour.js';
import { Operator } from './operator.js';
import type { Product } from './platform/load.js';
import type { Scenario } from './scenario.js';
import type { RunOptions } from './time.js';

/** Everything in one run. The checkers read from it what really happened. */
export class Cluster extends Fleet {
  readonly balancer = new Balancer(this);
  readonly capacity = new Capacity(this);
  readonly neighbour = new Neighbour(this);
  readonly operator = new Operator(this);
  readonly cases: Cases;

  constructor(scenario: Scenario, options: RunOptions, product?: Product) {
    super(scenario, options, product);
    this.cases = options.cases ?? new Cases();
    this.events.observers.push(this.balancer, this.capacity, this.neighbour);
  }
}
