import { LEVEL_OF, exactBackoffMs, type TimerHandle } from '../../../base/primitives/index.js';
import type { api } from '../../../protocol/wire/index.js';
import { hexDigest, type StoredTask, type TaskRecord } from '../records.js';
import { isInRun } from '../runs.js';
import type { CommitDraft } from './draft.js';
import type { SchedulerPorts } from './ports.js';
import { lookUpTag, type TagAnswer, type TagQuestion } from './tag-lookup.js';

const LIMITS = {
  /** The most tags that a run pins, and the most answers that a queue remembers. Further tags are looked up again. */
  tags: 1_000,
  lookupsAtOnce: 4,
} as const;
const LOOKUP_BACKOFF = { firstMs: 500, maxMs: 10_000 };
const UNKNOWN: TagAnswer = { kind: 'unknown' };

interface Tag extends TagQuestion {
  /** The latest answer. It serves the tasks up to this `sequence`, which were submitted before the lookup began. */
  known: { readonly answer: TagAnswer; readonly sequence: number } | null;
  /** The waiting tasks that need a newer answer. */
  readonly tasks: Set<string>;
  /** Whether a lookup is due, under way, or pausing after a failure. */
  isWanted: boolean;
  failures: number;
  pause: TimerHandle | null;
}

export interface ImageTagsHost {
  /** Makes the queue read these tasks again, and take a step. */
  reread(ids: Iterable<string>): void;
}

export function hasTag({ image }: api.ScheduledTask): boolean {
  return image !== '' && !image.includes('@');
}

/**
 * Says which build each task of one scheduler runs. Within a run, the first answer for a tag is stored as a pin. Without a
 * pin, a task gets the build that the tag named at some time after the task's submission.
 */
export class ImageTags {
  private readonly ports: SchedulerPorts;
  private readonly host: ImageTagsHost;
  /** By the image and the role. */
  private readonly tags: Map<string, Tag> = new Map();
  private readonly due: Set<Tag> = new Set();
  private readonly looking: Set<Tag> = new Set();
  private readonly byTask: Map<string, Tag> = new Map();
  private lastAgent = '';

  constructor(ports: SchedulerPorts, host: ImageTagsHost) {
    this.ports = ports;
    this.host = host;
  }

  get isLooking(): boolean {
    return this.looking.size > 0;
  }

  /** Returns what the task's tag means, and pins that if a run is open. Returns null, and asks the registry, if it is not known yet. */
  resolve(draft: CommitDraft, record: TaskRecord): TagAnswer | null {
    const { head } = draft;
    if (!hasTag(record.spec) || !this.ports.replica.allKnow(LEVEL_OF.schedulerRuns)) return UNKNOWN;
    const key = pinKey(record);
    const pin = isInRun(head) ? draft.pins[key] : undefined;
    if (pin?.released_in === 0) return { kind: 'digest', digest: pin.digest };
    const tag = this.tagOf(draft, record);
    if (tag.known === null || tag.known.sequence < record.sequence) {
      if (!tag.isWanted) this.due.add(tag);
      tag.isWanted = true;
      return null;
    }
    const { answer } = tag.known;
    // A released tag stays unpinned while this replica is active. Otherwise its other tasks would pin the faulty build again.
    const mayPin = pin
      ? pin.released_in !== head.replica_number
      : Object.keys(draft.pins).length < LIMITS.tags;
    if (answer.kind === 'digest' && isInRun(head) && mayPin)
      draft.setPin(key, { digest: answer.digest, released_in: 0 });
    return answer;
  }

  /** Notes the present record of a task, and returns whether the task must wait for the registry. */
  sort(draft: CommitDraft, id: string, task: StoredTask | null): boolean {
    this.byTask.get(id)?.tasks.delete(id);
    this.byTask.delete(id);
    if (task?.phase !== 'WAITING' || this.resolve(draft, task.record) !== null) return false;
    const tag = this.tagOf(draft, task.record);
    tag.tasks.add(id);
    this.byTask.set(id, tag);
    return true;
  }

  /** Returns why the task's tag has no answer yet, or null if its lookup has met no trouble. */
  troubleOf(draft: CommitDraft, record: TaskRecord): string | null {
    return describeTrouble(this.tagOf(draft, record));
  }

  /** Returns a reason for each group of waiting tasks whose lookup has met trouble. */
  waits(): api.SchedulerProgressWait[] {
    return [...this.tags.values()].flatMap((tag) => {
      const [[id], reason] = [tag.tasks, describeTrouble(tag)];
      return id === undefined || reason === null ? [] : { id, tasks: tag.tasks.size, reason };
    });
  }

  /** Starts the lookups that are due. Call it at the end of each step. */
  startLookups({ storedSequence }: CommitDraft): void {
    for (const tag of this.due) {
      if (this.looking.size >= LIMITS.lookupsAtOnce) return;
      this.due.delete(tag);
      this.looking.add(tag);
      void lookUpTag(this.ports, tag).then((answer) => this.lookedUp(tag, answer, storedSequence));
    }
  }

  /** Forgets all answers and lookups, since a new replica must see what has been pushed before its start. */
  clear(): void {
    for (const { pause } of this.tags.values()) pause?.cancel();
    this.host.reread(this.byTask.keys());
    for (const collection of [this.tags, this.due, this.looking, this.byTask]) collection.clear();
  }

  private lookedUp(tag: Tag, answer: TagAnswer | null, sequence: number): void {
    if (!this.looking.delete(tag)) return;
    if (answer === null) {
      // After the pause, the tasks that still wait ask again.
      tag.pause = this.ports.timers.after(exactBackoffMs(LOOKUP_BACKOFF, tag.failures++), () => {
        tag.isWanted = false;
        this.host.reread([...tag.tasks].slice(0, 1));
      });
      return this.host.reread([]);
    }
    Object.assign(tag, { known: { answer, sequence }, isWanted: false, failures: 0, trouble: '' });
    this.lastAgent = tag.preferred[0]!;
    this.host.reread(tag.tasks);
  }

  private tagOf({ head }: CommitDraft, { spec: { image, role }, agent }: TaskRecord): Tag {
    const key = `${image} ${role}`;
    const found = this.tags.get(key);
    if (found !== undefined) return found;
    for (const [oldKey, { isWanted, tasks }] of this.tags) {
      if (this.tags.size < LIMITS.tags) break;
      if (!isWanted && tasks.size === 0) this.tags.delete(oldKey);
    }
    const tag: Tag = {
      image,
      roles: role === '' ? head.settings.roles : [role],
      preferred: [this.lastAgent, agent?.id ?? ''],
      offset: 0,
      trouble: '',
      known: null,
      tasks: new Set(),
      isWanted: false,
      failures: 0,
      pause: null,
    };
    this.tags.set(key, tag);
    return tag;
  }
}

/** Releases the pin of a task that has failed, so that a fixed image counts in the same run. */
export function releasePin(draft: CommitDraft, record: TaskRecord): void {
  const pin = hasTag(record.spec) ? draft.pins[pinKey(record)] : undefined;
  if (pin?.released_in === 0 && pin.digest === record.used?.image_digest)
    draft.setPin(pinKey(record), { ...pin, released_in: draft.head.replica_number });
}

function pinKey({ spec }: TaskRecord): string {
  return hexDigest(spec.image, 24);
}

function describeTrouble({ image, trouble }: Tag): string | null {
  return trouble === ''
    ? null
    : `the registry has not said which build ${image} names: ${trouble}`.slice(0, 500);
}
