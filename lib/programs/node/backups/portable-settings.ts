import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../../base/documents/index.js';
import { masterSchema } from '../config/master-schema.js';
import type { MasterConfig } from '../config/master-config.js';

type Section = Record<string, unknown>;

/** The part of a master's configuration that is also right on another host. */
export interface PortableSettings {
  /** Only values that differ from the defaults, so that a later release applies its own defaults. */
  readonly settings: Section;
  /** The keys that were set, but name files or the location of the old host. */
  readonly omitted: readonly string[];
}

/** `tepui init` chooses these anew. The state has the settings of the cluster network. */
const CHOSEN_BY_INIT =
  /^(id|dataDir|keysDir|listen|advertise|members|membersOnly|join|insecure|openListeners|localUsers|network|tls\.(cert|key|ca|managed|allowUnnamed)|auth\.bootstrapToken)$/;
const TIED_TO_HOST =
  /^(modules|backup|domain|memoryBudgetMb|tls\.agentCa|auth\.credentialsFile|zookeeper\.(clientCa|cert|key|portUnification|superUsers)|zookeeper\.kerberos|zookeeper\.saslUsers\..+\.file)$/;

export function portableSettings(config: MasterConfig): PortableSettings {
  const omitted: string[] = [];
  const differences = (section: object, defaults: unknown, prefix: string): Section => {
    const kept: Section = {};
    for (const [name, value] of Object.entries(section)) {
      const key = prefix + name;
      const fallback = isRecord(defaults) ? defaults[name] : undefined;
      if (CHOSEN_BY_INIT.test(key) || isDeepStrictEqual(value, fallback)) continue;
      if (TIED_TO_HOST.test(key)) omitted.push(key);
      else if (!isRecord(value)) kept[name] = value;
      else {
        const inner = differences(value, fallback, `${key}.`);
        if (Object.keys(inner).length > 0) kept[name] = inner;
      }
    }
    return kept;
  };
  const defaults = masterSchema.parse({ id: config.id, dataDir: config.dataDir, auth: {} });
  return { settings: differences(config, defaults, ''), omitted };
}
