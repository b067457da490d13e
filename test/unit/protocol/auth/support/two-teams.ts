import { SecuredCluster } from './secured-cluster.js';
import { TASK_USER } from './team.js';

export interface TwoTeams {
  readonly cluster: SecuredCluster;
  /** Ann has the role a, and Bob has b. Both also have the role common. */
  readonly tokens: Readonly<Record<'admin' | 'ann' | 'bob', string>>;
}

/** Starts one master and one agent, with two teams that each have the policy that the guide gives a team. */
export async function startTwoTeams(): Promise<TwoTeams> {
  const cluster = await SecuredCluster.create(1);
  await cluster.startMasters();
  await cluster.startAgent();
  for (const role of ['a', 'b'])
    await cluster.put({
      name: role,
      rules: [
        {
          actions: ['framework', 'task.exec', 'service.*', 'job.*'],
          roles: [role, 'common'],
          users: [TASK_USER],
        },
        { actions: ['secret.use', 'secret.list'], secrets: [`${role}/*`] },
        { actions: ['agent.read'] },
      ],
    });
  const [ann, bob] = [await cluster.token('ann', ['a']), await cluster.token('bob', ['b'])];
  return { cluster, tokens: { admin: cluster.bootstrap.token, ann, bob } };
}
