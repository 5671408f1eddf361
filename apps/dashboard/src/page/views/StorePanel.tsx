import { drainQuestion, useAsk } from "../parts/ask.ts"
import { bytes, duration, whole } from "../parts/format.ts"
import { faultText, isInTrouble } from "../parts/words.ts"
import { useCluster } from "../state/useLive.ts"
import { PanelFrame } from "./PanelFrame.tsx"

export const StorePanel = ({ id }: { readonly id: number }) => {
  const { stores, nowMs } = useCluster()
  const ask = useAsk()
  const store = stores.find((one) => one.id === id)
  if (store === undefined) {
    return (
      <PanelFrame title={`Store ${id}`}>
        <p className="empty">The scheduler knows no store {id}.</p>
      </PanelFrame>
    )
  }
  const labels = Object.entries(store.labels)
  return (
    <PanelFrame title={`Store ${id}`}>
      <dl className="facts">
        <dt>Address</dt>
        <dd>
          <code>{store.address}</code>
        </dd>
        <dt>State</dt>
        <dd className={isInTrouble(store) ? "bad" : ""}>
          {store.state === "offline" ? "being drained, " : ""}
          {faultText(store) ?? store.liveness}, last heartbeat {duration(Math.max(0, nowMs - store.lastHeartbeatMs))}{" "}
          ago
        </dd>
        <dt>Regions</dt>
        <dd>
          {whole(store.peers)}, leader of {whole(store.leaders)}
        </dd>
        <dt>Engine</dt>
        <dd>{store.engine ?? "unknown"}</dd>
        <dt>Disk</dt>
        <dd>
          {store.isInMemory === true
            ? `none, ${bytes(store.usedBytes)} in memory`
            : store.capacityBytes === 0
              ? "not known"
              : `${bytes(store.usedBytes)} used, ${bytes(store.availableBytes)} of ${bytes(store.capacityBytes)} free`}
        </dd>
        <dt>Traffic</dt>
        <dd>
          reads {bytes(store.readBytesRate)}/s, writes {bytes(store.writeBytesRate)}/s
        </dd>
        {labels.length > 0 && (
          <>
            <dt>Labels</dt>
            <dd>{labels.map(([name, value]) => `${name} ${value}`).join(", ")}</dd>
          </>
        )}
      </dl>
      {store.state !== "tombstone" && (
        <div className="buttons">
          <button type="button" onClick={() => ask(drainQuestion(store))}>
            {store.state === "up" ? "Drain" : "Stop draining"}
          </button>
        </div>
      )}
    </PanelFrame>
  )
}
