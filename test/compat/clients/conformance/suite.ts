import { addressCases } from './cases/addresses.js';
import { fileCases } from './cases/files.js';
import { itemCases } from './cases/items.js';
import { loadCases } from './cases/load.js';
import { lockCases } from './cases/locks.js';
import { outageCases } from './cases/outages.js';
import { recipeCases } from './cases/recipes.js';
import { schedulerCases } from './cases/scheduler.js';
import { sharedLockCases } from './cases/shared-locks.js';
import { tlsCases } from './cases/tls.js';
import { watchCases } from './cases/watches.js';
import { writeCases } from './cases/writes.js';
import { ConformanceRig, type ProgramCommand } from './rig.js';

type Topics = Readonly<Record<string, (rig: ConformanceRig) => void>>;

/** The topics that the clients of the previous release pass. The others have gained cases since. */
export const PREVIOUS_TOPICS: Topics = {
  writes: writeCases,
  locks: lockCases,
  watches: watchCases,
  items: itemCases,
  'shared locks': sharedLockCases,
  outages: outageCases,
  addresses: addressCases,
  load: loadCases,
};

const ALL_TOPICS: Topics = {
  ...PREVIOUS_TOPICS,
  scheduler: schedulerCases,
  files: fileCases,
  recipes: recipeCases,
  TLS: tlsCases,
};

/** Declares the tests of one client. `prepare` installs or builds its program, as in clients/conformance/README.md. */
export function describeConformance(
  client: string,
  prepare: () => ProgramCommand | Promise<ProgramCommand>,
  topics: Topics = ALL_TOPICS,
): void {
  describe(`the conformance of ${client}`, function () {
    this.timeout(600_000);
    const rig = new ConformanceRig();
    before(async () => rig.start(await prepare()));
    afterEach(() => rig.endCase());
    after(() => rig.stop());
    for (const [topic, declare] of Object.entries(topics)) describe(`${topic}:`, () => declare(rig));
  });
}
