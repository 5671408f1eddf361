/** The map's canvas: decides when to draw and how. Between changes nothing is drawn and no frame is asked for. */
import type { ClusterState } from "@reefkv/server"
import { membersOf } from "../state/cluster.ts"
import { type Geometry, geometryOf } from "./geometry.ts"
import { edgesOf, isClose, regionAt, type Span, type WidthBy } from "./layout.ts"
import { Motion } from "./Motion.ts"
import { Dense } from "./paintDense.ts"
import { paintMark } from "./paintMark.ts"
import { paintTiles } from "./paintTiles.ts"
import { type Palette, readPalette } from "./palette.ts"
import type { Scene } from "./Scene.ts"
import { TransactionMark } from "./TransactionMark.ts"

export interface View {
  /** In CSS pixels. */
  readonly width: number
  readonly cluster: ClusterState
  readonly by: WidthBy
  readonly span: Span
  readonly selectedId: number
  readonly pointed: ReadonlySet<number>
}

/** Above this many regions, motion would cost more than it explains. */
const MOTION_REGIONS_MAX = 1000
/** If tiles are narrower than this on average, the map is a fabric of cells. */
const TILE_WIDTH_MIN = 3
const FRAME_MS_MAX = 50
/** Sizes and traffic change all the time. The tiles move only when it is worth seeing. */
const LAYOUT_PIXELS = 3

export class Picture {
  edges: Float64Array = new Float64Array(1)
  geometry: Geometry = geometryOf(0, [])
  readonly #canvas: HTMLCanvasElement
  readonly #context: CanvasRenderingContext2D
  readonly #motion = new Motion(() => this.#reduced())
  readonly #still = new Motion(() => true)
  readonly #dense = new Dense()
  readonly #mark = new TransactionMark()
  #palette: Palette
  #view: View | undefined
  #regions: ClusterState["regions"] | undefined
  #by: WidthBy | undefined
  #frame = 0
  #timer: ReturnType<typeof setTimeout> | undefined
  #lastMs = 0

  constructor(canvas: HTMLCanvasElement) {
    this.#canvas = canvas
    this.#context = canvas.getContext("2d")!
    this.#palette = readPalette(canvas)
  }

  readonly recolour = (): void => {
    this.#palette = readPalette(this.#canvas)
    this.#ask()
  }

  /** The regions in view are drawn as a fabric, because there are more than pixels. */
  get dense(): boolean {
    const view = this.#view
    if (view === undefined || view.cluster.regions.length <= MOTION_REGIONS_MAX) return false
    const { from, to } = view.span
    return this.geometry.width / (regionAt(this.edges, to) - regionAt(this.edges, from) + 1) < TILE_WIDTH_MIN
  }

  show(view: View): void {
    this.#view = view
    const { regions, stores } = view.cluster
    if (regions !== this.#regions || view.by !== this.#by) {
      this.#regions = regions
      this.#by = view.by
      const edges = edgesOf(regions, view.by)
      if (!isClose(this.edges, edges, LAYOUT_PIXELS / Math.max(1, this.geometry.width))) this.edges = edges
      if (regions.length <= MOTION_REGIONS_MAX) this.#motion.set(regions, this.edges)
    }
    this.#resize(geometryOf(view.width, membersOf(stores)))
    this.#mark.read(view.cluster.events, performance.now())
    this.#ask()
  }

  close(): void {
    cancelAnimationFrame(this.#frame)
    clearTimeout(this.#timer)
  }

  #resize(geometry: Geometry): void {
    const ratio = devicePixelRatio
    const width = Math.round(geometry.width * ratio)
    const height = Math.round(geometry.height * ratio)
    if (this.#canvas.width !== width || this.#canvas.height !== height) {
      Object.assign(this.#canvas, { width, height })
      this.#canvas.style.height = `${geometry.height}px`
    }
    this.geometry = geometry
  }

  #reduced(): boolean {
    return matchMedia("(prefers-reduced-motion: reduce)").matches
  }

  #ask(): void {
    if (this.#frame === 0) this.#frame = requestAnimationFrame(this.#draw)
  }

  readonly #draw = (nowMs: number): void => {
    this.#frame = 0
    const view = this.#view
    if (view === undefined || this.geometry.width === 0) return
    const elapsedMs = Math.min(FRAME_MS_MAX, nowMs - this.#lastMs)
    this.#lastMs = nowMs
    const { regions } = view.cluster
    const few = regions.length <= MOTION_REGIONS_MAX
    const moving = few && this.#motion.step(elapsedMs)
    const mark = few && !this.#reduced() ? this.#mark.at(nowMs) : undefined
    const scene = this.#scene(view)
    if (few) paintTiles(scene, this.#motion.tiles)
    else if (this.dense) this.#dense.paint(scene, regions, this.edges)
    else {
      const first = regionAt(this.edges, view.span.from)
      const last = regionAt(this.edges, view.span.to)
      this.#still.set(regions.slice(first, last + 1), this.edges.subarray(first, last + 2))
      paintTiles(scene, this.#still.tiles)
    }
    if (mark !== undefined) paintMark(scene, this.#motion.tiles, mark.parts)
    clearTimeout(this.#timer)
    if (moving) this.#ask()
    else if (mark !== undefined) this.#timer = setTimeout(() => this.#ask(), mark.nextMs - nowMs)
  }

  #scene({ cluster, span, selectedId, pointed }: View): Scene {
    const context = this.#context
    context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0)
    context.clearRect(0, 0, this.geometry.width, this.geometry.height)
    context.font = `500 12px ${this.#palette.font}`
    context.textBaseline = "middle"
    return {
      context,
      geometry: this.geometry,
      palette: this.#palette,
      span,
      stores: membersOf(cluster.stores),
      selectedId,
      pointed,
      troubled: new Set(
        cluster.problems.flatMap(({ severity, regionIds }) => (severity === "critical" ? regionIds : []))
      )
    }
  }
}
