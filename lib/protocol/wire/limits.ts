import { KILOBYTE, MEGABYTE } from '../../base/primitives/index.js';

/** Size limits that clients, masters and agents share. A message above its limit is refused with TOO_LARGE. */

/**
 * The size limit of a message to or from a client. A znode's data takes at most 1 MiB, and the rest leaves space for
 * names.
 */
export const CLIENT_MESSAGE_LIMIT_BYTES: number = 4 * MEGABYTE;

/**
 * The maximum number of fields in one client request, counting list items and nested fields. For comparison, a 4 MiB
 * RECONCILE call with UUIDs as task ids has 300,000.
 */
export const REQUEST_FIELD_LIMIT = 400_000;

/** The maximum number of items in all lists of one client request together. */
export const REQUEST_ITEM_LIMIT = 100_000;

/** The size limit of a reply to a client. It is high because the listings of a large cluster are long. */
export const CLIENT_REPLY_LIMIT_BYTES: number = 64 * MEGABYTE;

/**
 * The maximum amount of file data or process output in one request or reply that a master relays between a client and
 * an agent.
 */
export const RELAY_CHUNK_BYTES: number = 128 * KILOBYTE;

/**
 * The maximum amount of data in one part of a volume's export. It bounds the delay of an agent's heartbeat, which waits
 * behind at most one part.
 */
export const VOLUME_PART_BYTES: number = 512 * KILOBYTE;

/**
 * The HTTP/2 flow control window for downloads from a master. With the default window, the sender waits for a round
 * trip after every 64 KiB.
 */
export const DOWNLOAD_WINDOW_BYTES: number = 1 * MEGABYTE;

/** The HTTP/2 flow control window between a client and a master, in both directions. It holds a znode of any size. */
export const CLIENT_WINDOW_BYTES: number = 2 * MEGABYTE;

/**
 * The size limit of a message between an agent and a master. It is high because a registration lists all of the agent's
 * tasks.
 */
export const AGENT_MESSAGE_LIMIT_BYTES: number = 16 * MEGABYTE;

/**
 * The size limit of a message between masters. Batches of frames normally end at `FRAME_BATCH_BYTES`, but a single
 * frame may be larger than that.
 */
export const PEER_MESSAGE_LIMIT_BYTES: number = 64 * MEGABYTE;

/** The frames that are queued for another master are sent in messages of about this size. */
export const FRAME_BATCH_BYTES: number = 1 * MEGABYTE;

/** The size limit of a single frame between masters. It leaves space for the header of the enclosing message. */
export const FRAME_LIMIT_BYTES: number = PEER_MESSAGE_LIMIT_BYTES - 64 * KILOBYTE;

/**
 * gRPC's own size limit is set to this multiple of Tepui's limit. gRPC aborts a stream without a Tepui error code, so a
 * message that is only slightly too large should reach Tepui's check and get TOO_LARGE.
 */
export const HARD_LIMIT_FACTOR = 4;

/** The HTTP/2 flow control window of a stream between masters. The default of 64 KiB stalls bulk transfers. */
export const PEER_WINDOW_BYTES: number = 4 * MEGABYTE;

/** How many entries of its trash an agent lists in one reply. */
export const TRASH_PAGE_ENTRIES: number = 2_000;
