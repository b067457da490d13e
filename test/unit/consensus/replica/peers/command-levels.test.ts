import assert from 'node:assert/strict';
import type { MemberId, NodeId } from '../../../../../lib/base/primitives/index.js';
import { simpleConfiguration } from '../../../../../lib/consensus/raft/index.js';
import { CommandLevels } from '../../../../../lib/consensus/replica/peers/command-levels.js';
import {
  COMMAND_LEVEL,
  encodeWithAccount,
  type ClusterStateView,
} from '../../../../../lib/consensus/state/index.js';
import { SAMPLES } from '../../state/support/samples.js';

const NODE = 'm1@0000000000000001' as NodeId;
const NEWEST = encodeWithAccount(SAMPLES['records-write'], 1);

describe('replica: the command level that all members know', () => {
  let level: number;
  let asked: number;
  let levels: CommandLevels;

  beforeEach(() => {
    level = COMMAND_LEVEL;
    asked = 0;
    const told = () => ({
      member: 'm1' as MemberId,
      listeners: { http: '', grpc: '', peer: '', zookeeper: '' },
      release: '0',
      commandLevel: level,
      memoryBudgetBytes: 1,
    });
    const cluster = { member: told, members: () => [] } as unknown as ClusterStateView;
    levels = new CommandLevels({
      floor: 0,
      cluster: () => cluster,
      configuration: () => {
        asked++;
        return simpleConfiguration([NODE]);
      },
    });
  });

  it('is looked up once for all commands between two turns', () => {
    for (let i = 0; i < 100; i++) assert.equal(levels.fault(NEWEST), null);
    assert.equal(asked, 1);
  });

  it('is looked up again after a turn, because a member with a lower level may have joined', () => {
    assert.equal(levels.fault(NEWEST), null);
    level = COMMAND_LEVEL - 1;
    levels.turn();
    assert.equal(levels.fault(NEWEST)?.code, 'UNSUPPORTED');
  });

  it('is looked up again for each command that not every member knows', () => {
    level = COMMAND_LEVEL - 1;
    assert.equal(levels.fault(NEWEST)?.code, 'UNSUPPORTED');
    level = COMMAND_LEVEL;
    assert.equal(levels.fault(NEWEST), null);
  });
});
