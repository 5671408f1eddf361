import type { StoreRow } from "@reefkv/server"
import type { Geometry } from "./geometry.ts"
import type { Span } from "./layout.ts"
import { type Palette, STORE_COLOURS } from "./palette.ts"

/** All that a painter needs beside the regions. */
export interface Scene {
  readonly context: CanvasRenderingContext2D
  readonly geometry: Geometry
  readonly palette: Palette
  readonly span: Span
  readonly stores: ReadonlyArray<StoreRow>
  readonly selectedId: number
  readonly pointed: ReadonlySet<number>
  /** Regions that a critical problem names. */
  readonly troubled: ReadonlySet<number>
}

export const storeColour = (scene: Scene, storeId: number): string => {
  const row = scene.geometry.rows.get(storeId)
  if (row === undefined) return scene.palette.muted
  return scene.stores.length > STORE_COLOURS ? scene.palette.accent : scene.palette.stores[row]!
}
