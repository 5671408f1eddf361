import type { StoreRow } from "@reefkv/server"
import { drainQuestion, useAsk } from "../parts/ask.ts"
import { bytes, duration, whole } from "../parts/format.ts"
import { StoreName } from "../parts/StoreName.tsx"
import { Table } from "../parts/Table.tsx"
import { faultText, isInTrouble } from "../parts/words.ts"
import { useCluster } from "../state/useLive.ts"

/** Stores in trouble come first, then by id. */
const urgency = (store: StoreRow): number => (isInTrouble(store) ? 0 : store.state !== "up" ? 1 : 2)

const columns = [
  "Store",
  { title: "Address", className: "address" },
  "State",
  { title: "Leaders", className: "number" },
  { title: "Peers", className: "number" },
  "Engine",
  "Disk",
  { title: "Reads", className: "number" },
  { title: "Writes", className: "number" },
  { title: <span className="hidden">Actions</span> }
]

export const StoresView = () => {
  const { stores, nowMs } = useCluster()
  const ask = useAsk()
  const sorted = [...stores].sort((a, b) => urgency(a) - urgency(b) || a.id - b.id)
  return (
    <section aria-labelledby="stores">
      <h2 id="stores">Stores</h2>
      <Table columns={columns}>
        {sorted.map((store) => (
          <tr key={store.id}>
            <td>
              <StoreName stores={stores} id={store.id} />
            </td>
            <td className="address">
              <code>{store.address}</code>
            </td>
            <td className={isInTrouble(store) ? "bad" : ""}>
              {store.liveness === "alive"
                ? (faultText(store) ?? (store.state === "offline" ? "draining" : store.state))
                : `${store.liveness}, no heartbeat for ${duration(Math.max(0, nowMs - store.lastHeartbeatMs))}`}
            </td>
            <td className="number">{whole(store.leaders)}</td>
            <td className="number">{whole(store.peers)}</td>
            <td>{store.engine ?? "unknown"}</td>
            <td>
              {store.isInMemory === true ? (
                "none"
              ) : store.capacityBytes === 0 ? (
                "not known"
              ) : (
                <>
                  <span className="share">
                    <i style={{ width: `${(1 - store.availableBytes / Math.max(1, store.capacityBytes)) * 100}%` }} />
                  </span>{" "}
                  {bytes(store.availableBytes)} free
                </>
              )}
            </td>
            <td className="number">{bytes(store.readBytesRate)}/s</td>
            <td className="number">{bytes(store.writeBytesRate)}/s</td>
            <td>
              {store.state !== "tombstone" && (
                <button type="button" onClick={() => ask(drainQuestion(store))}>
                  {store.state === "up" ? "Drain" : "Stop draining"}
                </button>
              )}
            </td>
          </tr>
        ))}
      </Table>
      {stores.length === 0 && <p className="empty">A store appears here as soon as it has joined.</p>}
    </section>
  )
}
