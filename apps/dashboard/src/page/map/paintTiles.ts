/** Draws regions that are wide enough to be seen one by one. */
import type { RegionRow } from "@reefkv/server"
import { RULER, STRIP, toPixel } from "./geometry.ts"
import type { Bar, Tile } from "./Motion.ts"
import { paintKeys } from "./paintKeys.ts"
import { type Palette, textOn } from "./palette.ts"
import { type Scene, storeColour } from "./Scene.ts"

const LABEL_MIN = 22
const MIDDLE = RULER + STRIP / 2 + 1
const labelFont = (font: string): string => `600 12.5px ${font}`
const smallFont = (font: string): string => `400 11px ${font}`

export const paintTiles = (scene: Scene, tiles: ReadonlyArray<Tile>): void => {
  const { context, geometry, span } = scene
  const seen = tiles.filter((tile) => tile.right > span.from && tile.left < span.to)
  for (const tile of seen) {
    const left = toPixel(tile.left, span, geometry.width)
    const width = toPixel(tile.right, span, geometry.width) - left
    // Tiles touch when they are narrow; else a hairline of paper parts them.
    const inner = width > 6 ? width - 2 : width
    paintBand(scene, tile, left, width)
    paintHead(scene, tile, left, inner)
    for (const [storeId, bar] of tile.bars) paintBar(scene, storeId, bar, left, inner)
    context.globalAlpha = 1
  }
  paintKeys(
    scene,
    seen.map((tile) => ({ key: tile.region.start, place: tile.left }))
  )
}

/** The column that ties a region's tile to its replicas. */
const paintBand = (
  { context, geometry, palette, selectedId, pointed }: Scene,
  tile: Tile,
  left: number,
  width: number
): void => {
  const { id } = tile.region
  if (id !== selectedId && !pointed.has(id)) return
  context.globalAlpha = id === selectedId ? 0.09 : 0.06
  context.fillStyle = palette.ink
  context.fillRect(left - 1, RULER, Math.max(3, width), geometry.height - RULER)
  context.globalAlpha = 1
}

const paintHead = (scene: Scene, tile: Tile, left: number, width: number): void => {
  const { context, palette, selectedId, troubled } = scene
  const { id, leaderStoreId } = tile.region
  const leaderless = leaderStoreId === 0
  const colour = leaderless ? palette.paper : storeColour(scene, leaderStoreId)
  context.fillStyle = colour
  context.fillRect(left, RULER, width, STRIP)
  if (leaderless || troubled.has(id)) {
    context.strokeStyle = palette.critical
    context.lineWidth = 2
    context.strokeRect(left + 1, RULER + 1, Math.max(0, width - 2), STRIP - 2)
  }
  if (id === selectedId) {
    context.fillStyle = palette.ink
    context.fillRect(left, RULER + STRIP + 2, width, 3)
  } else if (tile.news > 0) {
    context.globalAlpha = tile.news
    context.fillStyle = palette.accent
    context.fillRect(left, RULER + STRIP + 2, width, 3)
    context.globalAlpha = 1
  }
  if (width < LABEL_MIN) return
  context.fillStyle = leaderless ? palette.critical : textOn(colour)
  paintLabel(context, palette, tile.region, left, width)
}

/** The id, and where there is room the epoch's version, which goes up with each split. */
const paintLabel = (
  context: CanvasRenderingContext2D,
  { font }: Palette,
  region: RegionRow,
  left: number,
  width: number
): void => {
  const id = String(region.id)
  const version = ` v${region.version}`
  context.font = labelFont(font)
  const idWidth = context.measureText(id).width
  if (idWidth > width - 6) return
  context.font = smallFont(font)
  const versionWidth = context.measureText(version).width
  const both = idWidth + versionWidth < width - 14
  const start = left + (width - idWidth - (both ? versionWidth : 0)) / 2
  context.textAlign = "left"
  if (both) context.fillText(version, start + idWidth, MIDDLE + 0.5)
  context.font = labelFont(font)
  context.fillText(id, start, MIDDLE)
}

/** Thick leads, thin follows; a frame alone is a learner or a replica that does not answer. */
const paintBar = (scene: Scene, storeId: number, bar: Bar, left: number, width: number): void => {
  const { context, geometry, palette } = scene
  const row = geometry.rows.get(storeId)
  if (row === undefined) return
  const room = geometry.laneHeight - (geometry.laneHeight > 12 ? 6 : 1)
  const height = Math.max(1, room * bar.height)
  const top = geometry.lanesTop + row * geometry.laneHeight + (geometry.laneHeight - height) / 2
  const down = bar.peer.health === "down"
  const colour = down ? palette.critical : storeColour(scene, storeId)
  if (down || bar.peer.role === "learner" || bar.peer.health === "pending") {
    context.strokeStyle = colour
    context.lineWidth = 1.5
    context.setLineDash(down ? [] : [4, 3])
    context.strokeRect(left + 1, top + 0.5, Math.max(0, width - 2), Math.max(1, height - 1))
    context.setLineDash([])
    return
  }
  context.fillStyle = colour
  context.globalAlpha = bar.height > 0.5 ? 1 : 0.6
  context.fillRect(left, top, width, height)
  context.globalAlpha = 1
}
