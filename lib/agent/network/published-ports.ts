import type { Logger } from '../../base/index.js';
import { mapPorts, type Attachment } from '../images/network/cni.js';
import { runTool } from '../images/tools.js';
import type { Container } from '../isolation/types.js';

const LIST_LIMIT_MS = 20_000;

interface Published {
  readonly attachment: Attachment;
  restored?: Promise<void>;
}

/** Restores the rules of the `portmap` plug-in, which a firewall's reload removes. */
export class PublishedPorts {
  private readonly logger: Logger;
  /** By the container's id. */
  private readonly all: Map<string, Published> = new Map();

  constructor(logger: Logger) {
    this.logger = logger;
  }

  add(attachment: Attachment): void {
    if (attachment.ports.length > 0) this.all.set(attachment.containerId, { attachment });
  }

  /** The task supervisor deletes the rules, but may have done so just before they were restored. */
  async remove({ id }: Container): Promise<void> {
    const one = this.all.get(id);
    this.all.delete(id);
    await one?.restored?.then(() => mapPorts('DEL', one.attachment));
  }

  /** Never rejects. */
  async review(): Promise<void> {
    const due = [...this.all];
    if (due.length === 0) return;
    const failed = (error: Error): undefined => {
      this.logger.warn({ error: error.message }, 'cannot restore the rules of published ports');
    };
    const listed = await runTool('iptables', ['-w', '-t', 'nat', '-S'], { timeoutMs: LIST_LIMIT_MS }).catch(
      failed,
    );
    if (listed === undefined) return;
    const isEntered = /^-A PREROUTING .*-j CNI-HOSTPORT-DNAT$/m.test(listed.toString());
    for (const [id, one] of due) {
      // The plug-in's comment has the id.
      if ((isEntered && listed.includes(id)) || this.all.get(id) !== one) continue;
      await (one.restored = mapPorts('ADD', one.attachment).catch(failed));
    }
  }
}
