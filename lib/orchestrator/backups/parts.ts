import type { VolumeParts } from '../volumes/agent-calls.js';
import type { Repositories } from './repositories.js';

export interface BackupParts extends VolumeParts {
  readonly repositories: Repositories;
}
