/** What a log object says about a writer that hands its archive over when it is asked. handover/README.md has the protocol. */
import { Schema } from "effect"

export const Holder = Schema.Struct({
  /** Of two living databases, the one whose rank sorts later gets the archive. In a release it is the successor's rank, or empty. */
  rank: Schema.String,
  /**
   * The handover round, under its stored name. It is the number of the object with which the holder took the archive,
   * or answered the last request. It names the next request.
   */
  turn: Schema.Int,
  /** The archive has every write that the holder has acknowledged, and the holder acknowledges no more. */
  isReleased: Schema.optionalKey(Schema.Boolean),
  /** The holder declines every request, and releases the archive only when it closes. */
  isDurable: Schema.optionalKey(Schema.Boolean),
  /** The database has no keys, and accepts no write before its first base is complete. */
  isEmpty: Schema.optionalKey(Schema.Boolean)
})
export type Holder = typeof Holder.Type

/** Such a holder may still run, and acknowledges each commit whose object it can create. */
export const holdsDurably = (holder: Holder | undefined): boolean =>
  holder?.isDurable === true && holder.isReleased !== true
