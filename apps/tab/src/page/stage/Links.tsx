import type { StageStore } from "../../world/protocol.ts"
import type { Point } from "./points.ts"

/** The connections between stores. Those of a store that is cut off are broken. */
export const Links = (props: {
  readonly stores: ReadonlyArray<StageStore>
  readonly points: ReadonlyMap<string, Point>
}) => {
  const { points, stores } = props
  return (
    <svg aria-hidden="true">
      {stores.flatMap((a, i) =>
        stores.slice(i + 1).map((b) => {
          const from = points.get(a.name)!
          const to = points.get(b.name)!
          const ends = { x1: `${from.x * 100}%`, y1: `${from.y * 100}%`, x2: `${to.x * 100}%`, y2: `${to.y * 100}%` }
          return <line key={`${a.name} ${b.name}`} className={a.isCut || b.isCut ? "broken" : ""} {...ends} />
        })
      )}
    </svg>
  )
}
