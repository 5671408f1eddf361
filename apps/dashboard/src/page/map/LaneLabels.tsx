import type { StoreRow } from "@reefkv/server"
import { duration, whole } from "../parts/format.ts"
import { colourClass } from "../parts/StoreName.tsx"
import { faultText, isInTrouble } from "../parts/words.ts"
import { membersOf } from "../state/cluster.ts"
import { storeLink } from "../state/route.ts"
import { LABELLED_STORES_MAX } from "./geometry.ts"

const note = (store: StoreRow, nowMs: number): string => {
  if (store.liveness !== "alive") return `silent ${duration(Math.max(0, nowMs - store.lastHeartbeatMs))}`
  return faultText(store) ?? (store.state === "offline" ? "draining" : `leads ${whole(store.leaders)}`)
}

interface Props {
  readonly stores: ReadonlyArray<StoreRow>
  readonly nowMs: number
}

export const LaneLabels = ({ stores, nowMs }: Props) => {
  const shown = membersOf(stores)
  if (shown.length > LABELLED_STORES_MAX) return <Profile stores={shown} nowMs={nowMs} />
  return (
    <ul className={shown.length > 5 ? "labels low" : "labels"}>
      {shown.map((store) => (
        <li key={store.id}>
          <a href={storeLink(store.id)}>
            <i className={colourClass(stores, store.id)} />
            store {store.id} <small className={isInTrouble(store) ? "bad" : ""}>{note(store, nowMs)}</small>
          </a>
        </li>
      ))}
    </ul>
  )
}

/** Many lanes are too low for names: a bar for each store says how many regions it leads. The table of stores has the names. */
const Profile = ({ stores, nowMs }: Props) => {
  const most = Math.max(1, ...stores.map((store) => store.leaders))
  return (
    <div className="labels profile">
      <small>leads</small>
      <ul aria-hidden="true">
        {stores.map((store) => (
          <li key={store.id}>
            <a href={storeLink(store.id)} tabIndex={-1} title={`store ${store.id}: ${note(store, nowMs)}`}>
              <i
                className={store.liveness === "alive" ? "" : "silent"}
                style={{ width: store.liveness === "alive" ? `${(store.leaders / most) * 100}%` : "100%" }}
              />
            </a>
          </li>
        ))}
      </ul>
    </div>
  )
}
