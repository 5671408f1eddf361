/** A store on the stage. A person drags it away to cut it off, and back to connect it. */
import { colourClass, useCluster } from "@reefkv/app-dashboard/page"
import { type PointerEvent, useRef, useState } from "react"
import type { StageStore } from "../../world/protocol.ts"
import type { Point } from "./points.ts"

/** A drag that ends this far from the store's position cuts it off. */
const awayPx = 56
const dragPx = 6

export const stateOf = (store: StageStore): string => {
  if (store.phase === "down") return "down"
  if (store.phase === "stopping") return "stopping"
  if (store.isPaused) return "frozen"
  const candidate = store.peers.some(({ role }) => role === "candidate" || role === "preCandidate")
  const leads = store.peers.filter(({ role }) => role === "leader").length
  const words = [
    store.isCut ? "cut off" : "",
    store.isSlow ? "slow" : "",
    candidate ? "asks for votes" : leads > 0 ? `leads ${leads}` : store.peers.length > 0 ? "follows" : "empty"
  ]
  return words.filter((word) => word !== "").join(", ")
}

export const StoreNode = (props: {
  readonly store: StageStore
  readonly point: Point
  readonly isChosen: boolean
  readonly onChoose: () => void
  readonly onCut: (isCut: boolean) => void
}) => {
  const { isChosen, onChoose, onCut, point, store } = props
  const { stores } = useCluster()
  const from = useRef<{ readonly x: number; readonly y: number } | undefined>(undefined)
  const [moved, setMoved] = useState({ x: 0, y: 0 })
  const distance = Math.hypot(moved.x, moved.y)

  const move = (event: PointerEvent): void => {
    if (from.current !== undefined) setMoved({ x: event.clientX - from.current.x, y: event.clientY - from.current.y })
  }
  const drop = (): void => {
    if (from.current === undefined) return
    from.current = undefined
    setMoved({ x: 0, y: 0 })
    if (distance < dragPx) onChoose()
    else if (distance >= awayPx !== store.isCut) onCut(!store.isCut)
  }
  const classes = [
    "store-node",
    store.phase === "up" ? "" : "down",
    store.isCut ? "cut" : "",
    store.isPaused ? "frozen" : "",
    distance >= dragPx ? "dragged" : "",
    distance >= awayPx ? "away" : ""
  ]
  return (
    <button
      type="button"
      className={classes.filter((name) => name !== "").join(" ")}
      style={{ left: `${point.x * 100}%`, top: `${point.y * 100}%`, translate: `${moved.x}px ${moved.y}px` }}
      aria-pressed={isChosen}
      onPointerDown={(event) => {
        event.currentTarget.setPointerCapture(event.pointerId)
        from.current = { x: event.clientX, y: event.clientY }
      }}
      onPointerMove={move}
      onPointerUp={drop}
      onPointerCancel={() => {
        from.current = undefined
        setMoved({ x: 0, y: 0 })
      }}
      onKeyDown={(event) => {
        if (event.key !== "Enter" && event.key !== " ") return
        event.preventDefault()
        onChoose()
      }}
    >
      <i className={colourClass(stores, store.id)} aria-hidden="true" />
      <b>store {store.id}</b>
      <span>{distance >= awayPx ? (store.isCut ? "" : "drop to cut off") : stateOf(store)}</span>
    </button>
  )
}
