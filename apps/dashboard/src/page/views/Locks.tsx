import type { RegionDetail } from "@reefkv/server"
import { counted, duration } from "../parts/format.ts"
import { Term } from "../parts/Term.tsx"

/** The server sends at most this many. */
const LOCKS_MAX = 100

export const Locks = ({ areLocksUnknown, locks }: RegionDetail) => (
  <>
    <h3>
      Current <Term name="lock">locks</Term>
    </h3>
    {locks.length === 0 ? (
      <p className="empty">
        {areLocksUnknown
          ? "The locks are not known, because the region's leader does not answer."
          : "No transaction holds a lock in this region."}
      </p>
    ) : (
      <ul className="plain">
        {locks.map((lock) => (
          <li key={lock.key}>
            <code>{lock.key}</code> {lock.type} lock of transaction {lock.startTs}, expires after {duration(lock.ttlMs)}
            {lock.waiting > 0 && `, ${counted(lock.waiting, "request")} waiting`}
          </li>
        ))}
      </ul>
    )}
    {locks.length >= LOCKS_MAX && <p className="empty">These are the first {LOCKS_MAX} locks. There may be more.</p>}
  </>
)
