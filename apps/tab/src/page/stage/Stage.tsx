/** The machines and the messages between them. What can be done to a store is below, when one is chosen. */
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "react"
import { type StageStore, storesMax } from "../../world/protocol.ts"
import { emptyStage } from "../state/History.ts"
import { usePlayer, useShown } from "../state/usePlayer.ts"
import { Flights } from "./Flights.ts"
import { Links } from "./Links.tsx"
import { pointsOf } from "./points.ts"
import { Shapes } from "./Shapes.tsx"
import { StoreNode } from "./StoreNode.tsx"

const seedMax = 10_000

/** The address says which one it is. */
const startAnother = (): void => {
  location.search = `?seed=${Math.ceil(Math.random() * seedMax)}`
}

const Harm = ({ store }: { readonly store: StageStore }) => {
  const player = usePlayer()
  const isUp = store.phase === "up"
  const actions: ReadonlyArray<readonly [name: string, command: string, isPossible: boolean]> = [
    isUp ? ["Kill", "kill", true] : ["Start", "start", store.phase === "down"],
    store.isCut ? ["Connect", "join", true] : ["Cut off", "cut", true],
    store.isSlow ? ["Make fast", "fast", true] : ["Make slow", "slow", true],
    store.isPaused ? ["Thaw", "thaw", isUp] : ["Freeze", "freeze", isUp],
    ["Corrupt a byte on its disk", "rot", isUp]
  ]
  return (
    <>
      <b>Store {store.id}</b>
      {actions.map(([name, command, isPossible]) => (
        <button key={name} type="button" disabled={!isPossible} onClick={() => player.do(`${command} ${store.id}`)}>
          {name}
        </button>
      ))}
    </>
  )
}

const Machines = ({ count, isUp }: { readonly count: number; readonly isUp: boolean }) => {
  const player = usePlayer()
  return (
    <>
      <span className="hint">Drag a store away to cut it off, or click it for more faults.</span>
      <button type="button" disabled={count >= storesMax} onClick={() => player.do("add")}>
        Add a store
      </button>
      <button type="button" onClick={() => player.do(isUp ? "scheduler off" : "scheduler on")}>
        {isUp ? "Kill the scheduler" : "Start the scheduler"}
      </button>
      <button type="button" title="Starts a new cluster with another random seed" onClick={startAnother}>
        New cluster
      </button>
    </>
  )
}

/** In a tour the page says what to do next, so it offers harm only for a store that a person has chosen. */
export const Stage = ({ isGuided }: { readonly isGuided: boolean }) => {
  const player = usePlayer()
  const { moment, run } = useShown()
  const stage = moment?.stage ?? emptyStage
  const canvas = useRef<HTMLCanvasElement>(null)
  const flights = useRef<Flights>(undefined)
  const [chosenId, setChosenId] = useState(0)
  const stores = stage.stores.filter(({ id, phase }) => phase !== "absent" && id !== 0)
  const names = stores.map(({ name }) => name).join(" ")
  const points = useMemo(() => pointsOf(names === "" ? [] : names.split(" ")), [names])
  const chosen = stores.find(({ id }) => id === chosenId)

  useLayoutEffect(() => {
    const painter = new Flights(canvas.current!)
    flights.current = painter
    const dark = matchMedia("(prefers-color-scheme: dark)")
    dark.addEventListener("change", painter.recolour)
    const isStill = matchMedia("(prefers-reduced-motion: reduce)").matches
    const stop = isStill ? () => {} : player.onFlights(painter.add)
    return () => {
      stop()
      dark.removeEventListener("change", painter.recolour)
      painter.close()
    }
  }, [player])
  useEffect(() => flights.current?.setPoints(points), [points])

  return (
    <section className="stage" aria-label="Stores and the network">
      <div className="network">
        <Links stores={stores} points={points} />
        <canvas ref={canvas} />
        <Shapes />
        {run === undefined && (
          <>
            <span className="host you">you</span>
            <span className="host others">other clients</span>
          </>
        )}
        <span className={stage.schedulerIsUp ? "host scheduler" : "host scheduler down"}>scheduler</span>
        {stores.map((store) => (
          <StoreNode
            key={store.name}
            store={store}
            point={points.get(store.name)!}
            isChosen={store.id === chosenId}
            onChoose={() => setChosenId(store.id === chosenId ? 0 : store.id)}
            onCut={(isCut) => player.do(`${isCut ? "cut" : "join"} ${store.id}`)}
          />
        ))}
      </div>
      {run === undefined && (chosen !== undefined || !isGuided) && (
        <div className="harm">
          {chosen === undefined ? (
            <Machines count={stores.length} isUp={stage.schedulerIsUp} />
          ) : (
            <Harm store={chosen} />
          )}
        </div>
      )}
    </section>
  )
}
