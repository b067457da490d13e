import { read, type SendCall } from './calls.js';

/** Reads and changes the weights of roles, as `operator.weights`. A role's fair share is proportional to its weight. */
export class Weights {
  private readonly send: SendCall;

  constructor(send: SendCall) {
    this.send = send;
  }

  /** Lists the weights that were set. Every other role has the weight 1. */
  async list(): Promise<{ readonly role: string; readonly weight: number }[]> {
    const { weight_infos: infos = [] } = (await read(this.send, 'GET_WEIGHTS')).get_weights;
    return infos.map(({ role = '', weight }) => ({ role, weight }));
  }

  /** Sets the weights of the given roles, such as `{ web: 2 }`. Other roles keep their weights. */
  async set(weights: Readonly<Record<string, number>>): Promise<void> {
    const infos = Object.entries(weights).map(([role, weight]) => ({ role, weight }));
    await this.send({ type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: infos } });
  }
}
