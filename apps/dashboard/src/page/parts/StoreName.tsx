import type { StoreRow } from "@reefkv/server"
import { STORE_COLOURS } from "../map/palette.ts"
import { membersOf } from "../state/cluster.ts"
import { storeLink } from "../state/route.ts"

/** The class that gives a store its colour on the map; none if there are more stores than colours. */
export const colourClass = (stores: ReadonlyArray<StoreRow>, id: number): string => {
  const shown = membersOf(stores)
  const row = shown.findIndex((store) => store.id === id)
  return row === -1 || shown.length > STORE_COLOURS ? "swatch plain" : `swatch colour-${row + 1}`
}

export const StoreName = ({ stores, id }: { readonly stores: ReadonlyArray<StoreRow>; readonly id: number }) => (
  <a className="name" href={storeLink(id)}>
    <i className={colourClass(stores, id)} />
    store {id}
  </a>
)
