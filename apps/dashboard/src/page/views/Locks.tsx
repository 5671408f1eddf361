import type { RegionDetail } from "@reefkv/server/dashboard"
import { counted, duration } from "../parts/format.ts"
import { Term } from "../parts/Term.tsx"

export const Locks = ({ locks }: { readonly locks: RegionDetail["locks"] }) => (
  <>
    <h3>
      Current <Term name="lock">locks</Term>
    </h3>
    {locks.length === 0 ? (
      <p className="empty">No transaction holds a lock in this region.</p>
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
  </>
)
