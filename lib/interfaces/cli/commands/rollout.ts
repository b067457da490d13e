import type { Command } from 'commander';
import { addClientFlags, wholeNumber, type ClientFlags, type CommandRunner } from '../context.js';
import { EXIT } from '../exit.js';
import { follow } from '../services/follow.js';
import { lostGuardWarnings } from '../services/route-warnings.js';
import { ABANDON_HELP, changing, serviceVerb } from './change-service.js';
import { printVersions } from './services.js';
import { withOperator } from './with-operator.js';

export function addRollout(program: Command, run: CommandRunner): void {
  const noun = program.command('rollout').description('Follow, undo or promote the deployment of a service');
  const status = serviceVerb(
    noun,
    'status',
    'Follow the current deployment until it is over; exit with 1 if it fails or is a rollback',
  );
  addClientFlags(status).action((name: string, flags: ClientFlags) =>
    run(flags, (context) =>
      withOperator(context, async (operator) => {
        const { version, deployment, state } = await operator.services.get(name);
        return follow(context, operator, [
          { name, version: state === 'deleting' ? null : deployment?.rollbackOf || version, orLater: true },
        ]);
      }),
    ),
  );
  const history = serviceVerb(noun, 'history', 'List the versions, and which of them ran well or failed');
  addClientFlags(history).action((name: string, flags: ClientFlags) =>
    run(flags, (context) =>
      withOperator(context, async (operator) => {
        await printVersions(context, operator, name);
        return EXIT.done;
      }),
    ),
  );
  const undo = serviceVerb(noun, 'undo', 'Deploy an earlier version again')
    .option(
      '--to <version>',
      'the version (default: the stable one during a deployment, otherwise the last good one that differs)',
    )
    .option('--abandon-volumes', ABANDON_HELP);
  changing(undo, run, (name, _, { to, abandonVolumes }) => {
    const version = to === undefined ? undefined : wholeNumber('--to', to, 1);
    return {
      make: (services) => services.undo(name, version, { abandonVolumes }),
      begun: 'going back',
      warnings: (services) => lostGuardWarnings(services, name),
    };
  });
  changing(serviceVerb(noun, 'promote', 'Let a canary or blue/green deployment go on'), run, (name) => ({
    make: (services) => services.promote(name),
    begun: 'promoted',
  }));
}
