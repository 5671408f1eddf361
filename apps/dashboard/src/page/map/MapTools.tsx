import { type FormEvent, useState } from "react"
import { Choice } from "../parts/Choice.tsx"
import { counted } from "../parts/format.ts"
import { ZoomButtons } from "../parts/ZoomButtons.tsx"
import { membersOf, positionOf, positionOfKey } from "../state/cluster.ts"
import { open, regionLink } from "../state/route.ts"
import { useCluster } from "../state/useLive.ts"
import type { Span, WidthBy } from "./layout.ts"

export const widths = { size: "size", traffic: "traffic", count: "equal" } as const

/** Reads `12` and `region 12` as an id. Any other text is a key. */
const regionIdOf = (text: string): number | undefined => {
  const digits = /^\s*(?:region\s+)?(\d+)\s*$/i.exec(text)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

export const MapTools = (props: {
  readonly by: WidthBy
  readonly onBy: (by: WidthBy) => void
  readonly span: Span
  readonly onZoom: (factor: number) => void
  readonly onWhole: () => void
}) => {
  const { regions, stores } = useCluster()
  const [wanted, setWanted] = useState("")
  /** The last search, if it found nothing. */
  const [missed, setMissed] = useState<string>()
  const holderOf = (key: string) => regions[positionOfKey(regions, key)]
  const find = (event: FormEvent): void => {
    event.preventDefault()
    if (wanted === "") return
    const id = regionIdOf(wanted)
    const found = id === undefined ? holderOf(wanted) : regions[positionOf(regions, id)]
    setMissed(found === undefined ? wanted : undefined)
    if (found !== undefined) open(regionLink(found.id))
  }
  const missedId = missed === undefined ? undefined : regionIdOf(missed)
  const holder = missed === undefined ? undefined : holderOf(missed)
  return (
    <div className="tools">
      <h2>
        {counted(regions.length, "region")} on {counted(membersOf(stores).length, "store")}
      </h2>
      <Choice label="Width by" value={props.by} options={widths} onChange={props.onBy} />
      <form className="find" onSubmit={find}>
        <input
          type="search"
          placeholder="Key or region id"
          aria-label="Find a key or region id"
          value={wanted}
          onChange={(event) => {
            setWanted(event.target.value)
            setMissed(undefined)
          }}
        />
      </form>
      <ZoomButtons span={props.span} onZoom={props.onZoom} onWhole={props.onWhole} />
      {missed !== undefined && (
        <p className="missed" role="alert">
          {missedId === undefined ? "No region holds this key." : `There is no region ${missedId}.`}{" "}
          {holder && (
            <>
              The key <code>{missed}</code> belongs to{" "}
              <a href={regionLink(holder.id)} onClick={() => setMissed(undefined)}>
                region {holder.id}
              </a>
              .
            </>
          )}
        </p>
      )}
    </div>
  )
}
