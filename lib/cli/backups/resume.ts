import type { Command } from 'commander';
import { backupsService } from '../../wire/index.js';
import { withOperator } from '../commands/with-operator.js';
import { addClientFlags, type ClientFlags, type Context, type Run } from '../context.js';
import { EXIT } from '../exit.js';

export function addResume(backups: Command, run: Run): void {
  const command = backups
    .command('resume')
    .description(
      'End the rehearsal of `tepui init --from-backup`: start services, jobs, backups and notifications',
    );
  addClientFlags(command).action(() => run(command.optsWithGlobals<ClientFlags>(), resume));
}

function resume(context: Context): Promise<number> {
  return withOperator(context, async (operator) => {
    const { changed } = await operator.invoke(backupsService.methods.resumeCluster, {});
    context.print({ changed }, () =>
      changed
        ? 'This cluster takes over, so keep the old hosts off. `tepui status` shows the progress.\n'
        : 'This cluster is not a rehearsal, so nothing was changed.\n',
    );
    return EXIT.done;
  });
}
