/**
 * The metadata in a log object about the holder: a writer that hands its archive over on request. handover/README.md
 * has the protocol.
 */
import { Schema } from "effect"

export const Holder = Schema.Struct({
  /**
   * The holder's rank. Of two running databases, the database whose rank sorts later gets the archive. In an object
   * that releases the archive, this is the successor's rank, or empty if there is no successor.
   */
  rank: Schema.String,
  /**
   * Identifies the handover round; `turn` is its name in the stored format. The value is the number of the log object
   * with which the holder took the archive, or answered the last request. The name of the next request contains it.
   */
  turn: Schema.Int,
  /**
   * True if the holder has released the archive: the archive has every write that the holder has acknowledged, and the
   * holder acknowledges no more.
   */
  isReleased: Schema.optionalKey(Schema.Boolean),
  /**
   * True if the holder has the option `durable`. It then declines every request, and releases the archive only when it
   * closes.
   */
  isDurable: Schema.optionalKey(Schema.Boolean),
  /** True if the holder has no keys, and accepts no write before its first base backup is complete. */
  isEmpty: Schema.optionalKey(Schema.Boolean)
})
export type Holder = typeof Holder.Type

/**
 * True for a durable holder that has not released the archive. It may still be running, and acknowledges each commit
 * whose log object it can create.
 */
export const holdsDurably = (holder: Holder | undefined): boolean =>
  holder?.isDurable === true && holder.isReleased !== true
