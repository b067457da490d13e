import { TepuiError } from '../../base/primitives/index.js';
import type { MasterContext } from '../../cluster/master/index.js';
import type { SecretStore } from '../../cluster/master/secrets/index.js';
import type { Handlers } from '../../protocol/net/index.js';
import { isRehearsal } from '../orchestrator/index.js';
import { currentState, updateRecords } from '../../consensus/replica/index.js';
import type { StateMachine } from '../../consensus/state/index.js';
import { FINDING_CODES, type NotificationsMethods, type api } from '../../protocol/wire/index.js';
import { addressCodec, addressFault, readAddress } from './addresses.js';
import { deliver } from './deliver.js';
import { testMessage } from './message.js';
import { NOTICE_CODES } from './notices.js';
import {
  ADDRESS,
  KINDS,
  NO_PROGRESS,
  PROGRESS,
  SETTINGS,
  listReceivers,
  readReceivers,
  receiverDeletions,
  receiverInfo,
  recordWrite,
  type NotificationReceiver,
} from './records.js';
import { plainLine } from './text.js';

const MOST_RECEIVERS = 16;
const PERIOD_MS = { least: 1000, usual: 60_000, most: 86_400_000 } as const;
const LONGEST_LABEL = 64;

export function notificationsHandlers(
  { replica, clock }: Pick<MasterContext, 'replica' | 'clock'>,
  secrets: SecretStore,
): Handlers<NotificationsMethods> {
  const sendTest = async (
    { name, kind, label }: NotificationReceiver,
    address: api.ReceiverAddress,
    remedy: string,
  ): Promise<void> => {
    const failure = isRehearsal(replica.stateMachine)
      ? 'this cluster is a rehearsal, and sends nothing until it is resumed'
      : await deliver(kind, address, testMessage(label));
    if (failure !== null)
      throw new TepuiError(
        'NOT_DELIVERED',
        `master ${replica.memberId} could not send a test to ${name}: ${failure}. ${remedy}`,
      );
  };
  return {
    async listReceivers() {
      const stateMachine = await currentState(replica);
      return { receivers: listReceivers(stateMachine), suspended: isRehearsal(stateMachine) };
    },

    async addReceiver(request, { access }) {
      const { address, ...settings } = parseRequest(request);
      const receiver: NotificationReceiver = {
        ...settings,
        updatedMs: clock.wallMs(),
        updatedBy: access.principal.name,
      };
      const { name } = receiver;
      checkVacancy(await currentState(replica), name);
      if (!request.skip_test)
        await sendTest(receiver, address, 'Nothing was changed; --no-test adds the receiver anyway');
      await secrets.set(ADDRESS + name, addressCodec.encode(address), receiver.updatedBy, (stateMachine) => {
        checkVacancy(stateMachine, name);
        return [
          recordWrite(stateMachine, SETTINGS + name, receiver),
          recordWrite(stateMachine, PROGRESS + name, NO_PROGRESS),
        ];
      });
      return receiverInfo(receiver, NO_PROGRESS);
    },

    async testReceiver({ name }) {
      const receiver = findReceiver(await currentState(replica), name);
      await sendTest(
        receiver,
        await readAddress(secrets, name),
        'To change its address, add the receiver again',
      );
      return {};
    },

    async removeReceiver({ name }) {
      await updateRecords(replica, (stateMachine) => {
        findReceiver(stateMachine, name);
        return receiverDeletions(name);
      });
      return {};
    },
  };
}

function findReceiver(stateMachine: StateMachine, name: string): NotificationReceiver {
  const receiver = readReceivers(stateMachine).find((one) => one.name === name);
  if (receiver !== undefined) return receiver;
  throw new TepuiError(
    'UNKNOWN_RECEIVER',
    `there is no receiver ${JSON.stringify(name.slice(0, 100))}; \`tepui notifications\` lists them`,
  );
}

function checkVacancy(stateMachine: StateMachine, name: string): void {
  if (readReceivers(stateMachine).filter((one) => one.name !== name).length >= MOST_RECEIVERS)
    throw new TepuiError('TOO_LARGE', `a cluster has at most ${MOST_RECEIVERS} receivers; remove one`);
}

function refuse(message: string): never {
  throw new TepuiError('INVALID_ARGUMENT', message);
}

function parseRequest(
  request: api.AddReceiverRequest,
): Omit<NotificationReceiver, 'updatedMs' | 'updatedBy'> & { readonly address: api.ReceiverAddress } {
  const { name, address, ignore, label } = request;
  const kind = KINDS.find((one) => one === request.kind);
  const periodMs = request.period_ms || PERIOD_MS.usual;
  const unknown = ignore.find(
    (code) => !NOTICE_CODES.includes(code) && !FINDING_CODES.some((one) => one === code),
  );
  if (!/^[a-z\d][\w.-]{0,62}$/i.test(name))
    refuse(
      "a receiver's name has 1 to 63 letters, digits, dots, dashes and underscores, and begins with a letter or digit",
    );
  if (kind === undefined) refuse(`the kind must be one of ${KINDS.join(', ')}`);
  if (address === undefined) refuse('a receiver needs an address');
  if (periodMs < PERIOD_MS.least || periodMs > PERIOD_MS.most)
    refuse(`${kind === 'heartbeat' ? '--every' : '--after'} must be between a second and a day`);
  if (unknown !== undefined)
    refuse(
      `no finding has the code ${JSON.stringify(unknown.slice(0, 100))}; there are ${FINDING_CODES.join(', ')}`,
    );
  if (plainLine(label, LONGEST_LABEL) !== label)
    refuse(`the label must be one line of at most ${LONGEST_LABEL} characters`);
  const fault = addressFault(kind, address);
  if (fault !== null) refuse(fault);
  return { name, kind, periodMs, ignore: [...new Set(ignore)], label: label || 'Tepui', address };
}
