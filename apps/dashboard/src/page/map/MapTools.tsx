import { type FormEvent, useState } from "react"
import { Choice } from "../parts/Choice.tsx"
import { counted } from "../parts/format.ts"
import { ZoomButtons } from "../parts/ZoomButtons.tsx"
import { membersOf, positionOf, positionOfKey } from "../state/cluster.ts"
import { open, regionLink } from "../state/route.ts"
import { useCluster } from "../state/useLive.ts"
import type { Span, WidthBy } from "./layout.ts"

const widths = { size: "size", traffic: "traffic", count: "equal" } as const

export const MapTools = (props: {
  readonly by: WidthBy
  readonly onBy: (by: WidthBy) => void
  readonly span: Span
  readonly onZoom: (factor: number) => void
  readonly onWhole: () => void
}) => {
  const { regions, stores } = useCluster()
  const [wanted, setWanted] = useState("")
  const find = (event: FormEvent): void => {
    event.preventDefault()
    const byId = /^\d+$/.test(wanted) ? positionOf(regions, Number(wanted)) : -1
    const found = regions[byId === -1 ? positionOfKey(regions, wanted) : byId]
    if (found !== undefined) open(regionLink(found.id))
  }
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
          onChange={(event) => setWanted(event.target.value)}
        />
      </form>
      <ZoomButtons span={props.span} onZoom={props.onZoom} onWhole={props.onWhole} />
    </div>
  )
}
