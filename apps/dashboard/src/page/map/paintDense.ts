/**
 * Draws more regions than there are pixels, as a fabric: a cell for each store and piece of the key space, stronger where the
 * store leads or holds more than its share. Cells are written as bytes and then stretched, so 20,000 regions take few ms.
 */
import type { RegionRow } from "@reefkv/server"
import { RULER, STRIP, toPixel, toPlace } from "./geometry.ts"
import { regionAt } from "./layout.ts"
import { paintKeys } from "./paintKeys.ts"
import { type Palette, rgb } from "./palette.ts"
import type { Scene } from "./Scene.ts"

/** In CSS pixels. Narrower cells hold too few regions to be more than noise. */
const CELL = 6
const FOLLOWER_WEIGHT = 0.4
/** Opacity of a cell with an even share; four times the share is twice as strong, because small numbers vary by chance. */
const EVEN_ALPHA = 56
const KEY_LABEL_EVERY = 150

type Rgb = readonly [number, number, number]

/** A pixel as ImageData has it on little-endian machines, on which all browsers run. */
const pixel = ([red, green, blue]: Rgb, alpha: number): number =>
  ((Math.min(255, Math.round(alpha)) << 24) | (blue << 16) | (green << 8) | red) >>> 0

/** What one frame counts: the first row is the strip, the others are the stores. */
interface Cells {
  readonly columns: number
  readonly weights: Float32Array
  readonly troubled: Uint8Array
  readonly traffic: Float32Array
}

const count = (scene: Scene, regions: ReadonlyArray<RegionRow>, edges: Float64Array): Cells => {
  const { span, geometry, troubled: named } = scene
  const { rows, width } = geometry
  const columns = Math.ceil(width / CELL)
  const weights = new Float32Array(columns * rows.size)
  const troubled = new Uint8Array(columns * (rows.size + 1))
  const traffic = new Float32Array(columns)
  for (let i = 0; i < regions.length; i++) {
    if (edges[i + 1]! <= span.from || edges[i]! >= span.to) continue
    const region = regions[i]!
    const from = Math.max(0, Math.floor(toPixel(edges[i]!, span, columns)))
    const to = Math.min(columns, Math.max(from + 1, Math.floor(toPixel(edges[i + 1]!, span, columns))))
    for (let x = from; x < to; x++) {
      traffic[x]! += region.readKeysRate + region.writeKeysRate
      if (region.leaderStoreId === 0 || named.has(region.id)) troubled[x] = 1
      for (const peer of region.peers) {
        const row = rows.get(peer.storeId)
        if (row === undefined) continue
        weights[row * columns + x]! += peer.storeId === region.leaderStoreId ? 1 : FOLLOWER_WEIGHT
        if (peer.health === "down") troubled[(row + 1) * columns + x] = 1
      }
    }
  }
  return { columns, weights, troubled, traffic }
}

const fill = (pixels: Uint32Array, { columns, weights, troubled, traffic }: Cells, palette: Palette): void => {
  const accent = rgb(palette.accent)
  const critical = rgb(palette.critical)
  const busiest = traffic.reduce((a, b) => Math.max(a, b), 1)
  const stores = weights.length / columns
  for (let x = 0; x < columns; x++) {
    let total = 0
    for (let row = 0; row < stores; row++) total += weights[row * columns + x]!
    const even = Math.max(total / stores, 1e-9)
    pixels[x] = troubled[x] === 1 ? pixel(critical, 255) : pixel(accent, 30 + (traffic[x]! / busiest) * 225)
    for (let row = 0; row < stores; row++) {
      const at = (row + 1) * columns + x
      const alpha = Math.sqrt(weights[row * columns + x]! / even) * EVEN_ALPHA
      pixels[at] = troubled[at] === 1 ? pixel(critical, Math.max(90, alpha)) : pixel(accent, alpha)
    }
  }
}

/** Keys at even distances: the regions are too narrow to have their own. */
const evenMarks = ({ geometry, span }: Scene, regions: ReadonlyArray<RegionRow>, edges: Float64Array) =>
  Array.from({ length: Math.ceil(geometry.width / KEY_LABEL_EVERY) }, (_, i) => {
    const place = toPlace(i * KEY_LABEL_EVERY, span, geometry.width)
    return { place, key: regions[regionAt(edges, place)]!.start }
  })

/** Kept between frames: a new canvas for each would be most of the work. */
export class Dense {
  readonly #canvas = document.createElement("canvas")
  #image: ImageData | undefined

  paint(scene: Scene, regions: ReadonlyArray<RegionRow>, edges: Float64Array): void {
    const { context, geometry, palette } = scene
    const cells = count(scene, regions, edges)
    const height = geometry.rows.size + 1
    if (this.#image?.width !== cells.columns || this.#image.height !== height) {
      this.#image = new ImageData(cells.columns, height)
      Object.assign(this.#canvas, { width: cells.columns, height })
    }
    fill(new Uint32Array(this.#image.data.buffer), cells, palette)
    this.#canvas.getContext("2d")!.putImageData(this.#image, 0, 0)
    const wide = cells.columns * CELL
    context.imageSmoothingEnabled = false
    context.drawImage(this.#canvas, 0, 0, cells.columns, 1, 0, RULER, wide, STRIP)
    const lanes = geometry.laneHeight * geometry.rows.size
    context.drawImage(this.#canvas, 0, 1, cells.columns, height - 1, 0, geometry.lanesTop, wide, lanes)
    paintKeys(scene, evenMarks(scene, regions, edges))
  }
}
