import path from 'node:path';
import { TepuiError, formatSize, TEAM_SHARES } from '../../../base/primitives/index.js';
import { SOFTWARE_NAMESPACE, teamOf, type MasterContext } from '../../../cluster/master/index.js';
import { currentState, updateRecords } from '../../../consensus/replica/index.js';
import type { Access } from '../../../protocol/auth/index.js';
import type { Handlers } from '../../../protocol/net/index.js';
import {
  SOFTWARE_PART_BYTES,
  peerSoftwareService,
  platformName,
  type SoftwareMethods,
  type api,
} from '../../../protocol/wire/index.js';
import {
  connectedMasterIds,
  findSoftware,
  listSoftware,
  masterIds,
  softwareWrite,
} from '../../uploads/index.js';
import { checkPart } from '../copies/arrivals.js';
import type { IncomingFile } from '../copies/disk.js';
import { StoreMirror, type StoredKind } from '../copies/mirror.js';
import type { StorePeers } from '../copies/peers.js';

export const SOFTWARE_DIRECTORY = 'software';
const COMPARISON_MS = 3_600_000;

export interface SoftwareConfig {
  readonly maxMb: number;
  readonly maxMbPerPrincipal: number;
  readonly minFreeMb: number;
  readonly keepUnusedMs: number;
}

/** Stores the archives of packages. One master receives an archive and records it, and the others then pull it. */
export class ArchiveStore {
  readonly mirror: StoreMirror;
  private readonly context: MasterContext;
  private readonly config: SoftwareConfig;
  /** Returns the checksums of the archives that specs name, which must not be deleted. Null until the store has started. */
  private namedBySpecs: (() => ReadonlySet<string>) | null = null;

  constructor(context: MasterContext, dataDir: string, config: SoftwareConfig, peers: StorePeers) {
    this.context = context;
    this.config = config;
    const kind: StoredKind = {
      directory: path.join(dataDir, SOFTWARE_DIRECTORY),
      partBytes: SOFTWARE_PART_BYTES,
      minFreeMb: config.minFreeMb,
      minFreeKey: 'software.minFreeMb',
      fullCode: 'SOFTWARE_FULL',
      namespace: SOFTWARE_NAMESPACE,
      readMethod: peerSoftwareService.methods.read,
      comparisonMs: Math.min(COMPARISON_MS, config.keepUnusedMs),
      unrecordedMs: 0,
      sizeOf: (sha256) => findSoftware(context.replica.stateMachine, sha256)?.size ?? null,
      missing: (sha256) =>
        new TepuiError(
          'SOFTWARE_MISSING',
          `no master that answers has the archive ${sha256.slice(0, 12)}; see \`tepui doctor\``,
        ),
      report: async () => {
        await this.recordHoldings();
        if (context.replica.leadership().kind === 'leading') await this.forgetUnused();
      },
    };
    this.mirror = new StoreMirror(context, kind, peers);
  }

  /** Starts the store, and returns a function that stops it. `namedBySpecs` returns the checksums that must stay. */
  start(namedBySpecs: () => ReadonlySet<string>): () => void {
    this.namedBySpecs = namedBySpecs;
    return this.mirror.start();
  }

  /**
   * Returns the handlers of the service Software. An archive that the caller has no permission to use appears unknown until
   * the caller has uploaded all its bytes.
   */
  handlers(mayUse: (access: Access, sha256: string) => boolean): Handlers<SoftwareMethods> {
    return {
      getSoftware: async ({ sha256 }, { access }) => {
        await currentState(this.context.replica);
        return this.status(mayUse(access, sha256) ? sha256 : '');
      },
      writeSoftware: async (request, { access }) => {
        // Delete expired archives when a transfer begins, so that an uninstalled package's space is free for the next
        // package.
        if (request.data.length === 0) await this.forgetUnused(request.sha256);
        return { stored: await this.write(request, access, () => mayUse(access, request.sha256)) };
      },
    };
  }

  private async status(sha256: string): Promise<api.SoftwareStatus> {
    const { replica } = this.context;
    const isListed = findSoftware(replica.stateMachine, sha256)?.holders.includes(replica.memberId);
    if (isListed && !(await this.mirror.verify(sha256))) await this.recordHoldings();
    const { size = 0, holders = [] } = findSoftware(replica.stateMachine, sha256) ?? {};
    const connected = connectedMasterIds(replica);
    return {
      platform: platformName(process),
      size,
      holders: connected.filter((id) => holders.includes(id)),
      lacking: connected.filter((id) => !holders.includes(id)),
    };
  }

  /**
   * Stores a part of an archive, and resolves with the offset of the next part. If the masters already have the archive,
   * the upload ends at once, but only for a caller with permission to use it.
   */
  private async write(
    request: api.WriteSoftwareRequest,
    access: Access,
    mayUse: () => boolean,
  ): Promise<number> {
    checkPart(request, SOFTWARE_PART_BYTES);
    const { replica } = this.context;
    const { arrivals } = this.mirror;
    const { sha256, size, offset, data } = request;
    if (size === 0) throw new TepuiError('INVALID_ARGUMENT', 'the archive is empty');
    const delivery = { sha256, size, sender: access.principal.name };
    if (data.length === 0 || arrivals.find(delivery) === undefined) {
      await arrivals.dropAbandoned();
      const known = findSoftware(await currentState(replica), sha256);
      const isStored =
        known?.size === size && connectedMasterIds(replica).some((id) => known.holders.includes(id));
      if (isStored && mayUse()) {
        await this.record(delivery, access, 'kept');
        return size;
      }
      this.checkLimits(delivery, access);
    }
    const arrival = await this.mirror.append(delivery, offset, data);
    if (arrival.stored === size)
      await this.record(delivery, access, 'received').finally(() => arrivals.close(arrival));
    return arrival.stored;
  }

  private async record(delivery: IncomingFile, access: Access, event: 'received' | 'kept'): Promise<void> {
    const { replica, clock } = this.context;
    const { sha256, size } = delivery;
    await updateRecords(replica, (stateMachine) => {
      // Check again, since other masters may have received archives meanwhile.
      this.checkLimits(delivery, access);
      const {
        principal = access.principal.name,
        holders = [],
        teams = [],
      } = findSoftware(stateMachine, sha256) ?? {};
      const adding = (list: readonly string[], item: string | undefined): readonly string[] =>
        event === 'kept' || item === undefined || list.includes(item) ? list : [...list, item];
      return [
        softwareWrite(stateMachine, sha256, {
          size,
          principal,
          wanted_ms: clock.wallMs(),
          holders: adding(holders, replica.memberId),
          teams: adding(teams, teamOf(access)),
        }),
      ];
    });
  }

  private checkLimits(delivery: IncomingFile, access: Access): void {
    const { stateMachine } = this.context.replica;
    if (findSoftware(stateMachine, delivery.sha256)?.size === delivery.size) return;
    const { arrivals } = this.mirror;
    const own = arrivals.find(delivery);
    const others = [
      ...listSoftware(stateMachine).map(({ sha256, size, principal, teams }) => ({
        sha256,
        size,
        sender: teams.includes(teamOf(access) ?? '') ? delivery.sender : principal,
      })),
      ...arrivals.list().filter((one) => one !== own),
    ];
    const check = (
      kept: readonly IncomingFile[],
      key: keyof SoftwareConfig,
      most: number,
      whose: string,
    ): void => {
      const [bytes, limit] = [kept.reduce((sum, { size }) => sum + size, 0), this.config[key] * 2 ** 20];
      if (bytes + delivery.size <= limit && kept.length < most) return;
      throw new TepuiError(
        'SOFTWARE_FULL',
        `the archive has ${formatSize(delivery.size)}, the masters already keep ${formatSize(bytes)} of ${whose}, and the limit is ${formatSize(limit)} in ${most} archives. Raise software.${key} on the masters, or uninstall a package`,
      );
    };
    check(others, 'maxMb', TEAM_SHARES.archives.total, 'software');
    if (access.allows('backup.configure')) return;
    const ofPrincipal = others.filter(({ sender }) => sender === delivery.sender);
    check(ofPrincipal, 'maxMbPerPrincipal', TEAM_SHARES.archives.team, 'your software');
  }

  private async recordHoldings(): Promise<void> {
    const { replica } = this.context;
    const self: string = replica.memberId;
    await updateRecords(replica, async (stateMachine) => {
      const present = await this.mirror.disk.names();
      return listSoftware(stateMachine).flatMap(({ sha256, ...record }) => {
        const holders = masterIds(replica).filter((id) =>
          id === self ? present.has(sha256) : record.holders.includes(id),
        );
        return holders.includes(self) === record.holders.includes(self)
          ? []
          : softwareWrite(stateMachine, sha256, { ...record, holders });
      });
    });
  }

  private async forgetUnused(except?: string): Promise<void> {
    const { replica, clock } = this.context;
    await updateRecords(replica, (stateMachine) => {
      const old = listSoftware(stateMachine).filter(
        (one) => one.sha256 !== except && one.wanted_ms + this.config.keepUnusedMs <= clock.wallMs(),
      );
      if (old.length === 0 || this.namedBySpecs === null) return [];
      const named = this.namedBySpecs();
      return old.flatMap(({ sha256 }) =>
        named.has(sha256) ? [] : softwareWrite(stateMachine, sha256, null),
      );
    });
  }
}
