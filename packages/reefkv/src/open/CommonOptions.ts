/** The options that `open`, `connect` and `simulate` share. */
import type { Isolation } from "@reefkv/client/facade"
import type { OnEvent } from "@reefkv/database/internal/api"

export interface CommonOptions {
  /** The timeout of a call in milliseconds, including all of its retries. Default 15,000. */
  readonly timeoutMs?: number
  /**
   * The default isolation of `db.transaction` and `db.raw.transaction`. With `"serializable"`, transactions behave as if
   * they ran one at a time. Default `"snapshot"`.
   */
  readonly isolation?: Isolation | undefined
  /**
   * Receives the events of background work. By default, failures are reported as process warnings. The function may be `async`, but
   * nothing waits for it. If it throws or rejects, its error becomes a process warning. Only an exception for the events `location`,
   * `half-restored`, `index-unused`, `transform-skipped` and `value-not-stored` fails the call that has sent the event.
   */
  readonly onEvent?: OnEvent
  /**
   * A call that takes so many milliseconds gives the event `slow-call`, except `consume`, `live`, `load`, `lock` and `watch`,
   * which last as long as the program wants. By default no call is timed.
   */
  readonly slowMs?: number | undefined
}
