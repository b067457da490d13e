import { TepuiError } from '../../../base/primitives/index.js';
import { LeaderTimer, voterAddresses, type MasterContext } from '../../../cluster/master/index.js';
import { hasSecret, type SecretStore } from '../../../cluster/master/secrets/index.js';
import { CertificateAuthority, type KeyRing } from '../../../cluster/pki/index.js';

const REVIEW_MS = 1000;
const RETRY_MS = 10_000;
const PRINCIPAL = 'tepui master';
/** Matches the names of the packages' secrets that hold the masters' addresses or CA certificates. */
const MAINTAINED = /^packages\/[^/]+\/(api-ca|api-masters|zookeeper-ca|zookeeper-servers)$/;

interface Parts extends Pick<MasterContext, 'replica' | 'timers' | 'logger'> {
  readonly secrets: SecretStore;
  /** The cluster's keys, from which the CA certificates are derived. Null unless the cluster runs its own CA. */
  readonly ring: KeyRing | null;
}

/** While this master leads, keeps the masters' addresses and the CAs current in the secrets of installed packages. */
export class PackageSecrets {
  private readonly parts: Parts;
  private readonly timer: LeaderTimer;
  /** The secrets' versions, masters' addresses and key ids at the last update. The next is skipped if they match. */
  private reviewed: string = '';

  constructor(parts: Parts) {
    this.parts = parts;
    this.timer = new LeaderTimer(parts, () => this.review());
  }

  /** Starts to follow the masters and the CAs, and returns a function that stops it. */
  start(): () => void {
    const wake = (): void => this.timer.after(REVIEW_MS);
    const forget = this.parts.replica.listen({ applied: wake });
    this.parts.ring?.onChange(wake);
    const stop = this.timer.start(wake);
    return () => {
      forget();
      stop();
    };
  }

  private async review(): Promise<void> {
    try {
      await this.updateAll();
    } catch (error) {
      this.parts.logger.warn({ err: error }, "cannot give the masters' addresses and CAs to packages yet");
      this.timer.after(RETRY_MS);
    }
  }

  private async updateAll(): Promise<void> {
    const { replica, secrets, ring } = this.parts;
    const stored = secrets.versions('packages/').filter(({ name }) => MAINTAINED.test(name));
    if (stored.length === 0) return;
    const [grpc, zookeeper] = [voterAddresses(replica, 'grpc'), voterAddresses(replica, 'zookeeper')];
    const keyIds = ring?.keys.flatMap(({ id, secret }) => (secret === undefined ? [] : id));
    const inputs = JSON.stringify([stored, grpc, zookeeper, keyIds]);
    if (inputs === this.reviewed) return;
    const ca = ring === null ? undefined : new CertificateAuthority(ring.keys).bundle;
    for (const { name } of stored) {
      const value = name.endsWith('-ca') ? ca : (name.endsWith('/api-masters') ? grpc : zookeeper)?.join(',');
      if (value !== undefined) await this.update(name, Buffer.from(value));
    }
    this.reviewed = inputs;
  }

  private async update(name: string, value: Buffer): Promise<void> {
    const { secrets } = this.parts;
    if (value.equals(await secrets.valueOf(name))) return;
    await secrets.set(name, value, PRINCIPAL, (stateMachine) => {
      if (hasSecret(stateMachine, name)) return [];
      throw new TepuiError('UNKNOWN_SECRET', `the secret ${name} was deleted meanwhile`);
    });
  }
}
