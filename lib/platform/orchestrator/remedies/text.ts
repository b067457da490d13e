import { formatAge, shellWord } from '../../../base/primitives/index.js';
import type { Precondition, Remedy, RemedyOption, RemedyStep } from './remedy.js';

/** Returns the remedy as text, with one sentence or more for each option. */
export function describeRemedy(remedy: Remedy): string {
  return remedy
    .map(describeOption)
    .map((text, i) => (i === 0 ? capitalised(text) : `Or ${text[0]!.toLowerCase()}${text.slice(1)}`))
    .join(' ');
}

function capitalised(text: string): string {
  return text[0]!.toUpperCase() + text.slice(1);
}

function describeOption({ given, steps }: RemedyOption): string {
  const text = [...given.map(describePrecondition), steps.map(describeStep).join(', and then ')].join(' ');
  return text.endsWith('.') ? text : `${text}.`;
}

function describePrecondition(one: Precondition): string {
  switch (one.kind) {
    case 'host-off':
      return `make sure that the host of ${one.agent.name} is off, and`;
    case 'host-gone':
      return `if the host of ${one.agent.name} is gone for good,`;
    case 'data-given-up':
      return 'if you can do without the data,';
    case 'newer-copy-given-up':
      return `if you can do without the newer copy on ${one.on.name},`;
    case 'spare-agent':
      return 'if another agent has enough resources,';
    case 'cause-removed':
      return `${one.advice} Then`;
  }
}

function command(verb: string, name: string, flags = ''): string {
  const words = name.startsWith('-') ? [flags, '--', shellWord(name)] : [shellWord(name), flags];
  return `\`${['tepui', verb, ...words].filter(Boolean).join(' ')}\``;
}

function describeStep(step: RemedyStep): string {
  switch (step.kind) {
    case 'start-agent':
      return step.agent.state === 'removed'
        ? `let the removed agent ${step.agent.name} join again (run \`tepui join agent\` there with a new token, or see docs/operations/maintenance.md)`
        : `start agent ${step.agent.name} again`;
    case 'repair-agent':
      return `repair the host of agent ${step.agent.name}`;
    case 'reactivate-agent':
      return `run ${command('agents reactivate', step.agent.id)}`;
    case 'remove-agent':
      return `run ${command('agents remove', step.agent.id)}`;
    case 'add-agent':
      return 'add an agent that has enough resources and meets the constraints';
    case 'fail-over':
      return `go on with a copy: ${command('volumes failover', step.volume, '--host-is-off')}`;
    case 'move-volume':
      return `run ${command('volumes move', step.volume)}`;
    case 'cancel-restore':
      return `give the restore up with ${command('backups restore', step.volume, '--cancel')}`;
    case 'replace-volume':
      return `start empty with ${command('volumes replace', step.volume)}`;
    case 'run-backup':
      return `run ${command('backups run', step.volume)}`;
    case 'adopt-volume':
      return `get the data back with ${command('volumes adopt', step.volume, `--on ${shellWord(step.agent.id)}`)}`;
    case 'restore-backup': {
      const loss =
        step.ageMs === undefined
          ? ''
          : `, which loses the writes since the backup of ${formatAge(step.ageMs)} ago`;
      return `run ${command('backups restore', step.volume, step.allowEmpty ? '--allow-empty' : '')}${loss}`;
    }
    case 'export-leftover':
      return `save the files with ${command(`volumes export ${shellWord(step.agent.id)}`, step.id, '-f FILE')}`;
    case 'remove-leftover':
      return `run ${command(`volumes remove ${shellWord(step.agent.id)}`, step.id)}`;
    case 'resize-volume':
      return `run ${command('volumes resize', step.volume, `--size ${step.sizeMb}M`)}, which restarts its writers, and raise \`size\` in your spec file too`;
    case 'export-trash':
      return `save the files with ${command('volumes export', step.entryId, '--from-trash -f FILE')}`;
    case 'purge-trash':
      return `run ${command('volumes purge', step.entryId)}`;
    case 'restart-service':
      return `try this version again with ${command('services restart', step.service)}`;
    case 'wait':
      return `wait until ${step.until}`;
    case 'manual':
      return step.advice;
  }
}
