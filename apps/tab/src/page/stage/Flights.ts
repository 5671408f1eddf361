/** Draws the messages between hosts as they pass: a shape for each kind, so that colour says nothing alone. */
import type { Flight, FlightKind } from "../../world/protocol.ts"
import type { Point } from "./points.ts"

interface Flying {
  readonly from: Point
  readonly to: Point
  readonly kind: FlightKind
  readonly isLost: boolean
  readonly startMs: number
}

const flightMs = 480
/** Messages of one frame leave within this time, not all at once. */
const spreadMs = 160
const flyingMax = 240
/** How far a message flies beside the straight line, as a share of it. So both directions can be seen. */
const bend = 0.06
/** Where a message fades whose link is cut. */
const lostAt = 0.5

type Colours = Readonly<Record<FlightKind, string>>

export class Flights {
  private flying: Array<Flying> = []
  private points: ReadonlyMap<string, Point> = new Map()
  private colours: Colours | undefined
  private frame = 0
  private readonly canvas: HTMLCanvasElement

  constructor(canvas: HTMLCanvasElement) {
    this.canvas = canvas
  }

  setPoints(points: ReadonlyMap<string, Point>): void {
    this.points = points
  }
  readonly recolour = (): void => {
    this.colours = undefined
  }

  readonly add = (flights: ReadonlyArray<Flight>): void => {
    const nowMs = performance.now()
    for (const { from, isLost, kind, to } of flights) {
      const start = this.points.get(from)
      const end = this.points.get(to)
      if (start === undefined || end === undefined || this.flying.length >= flyingMax) continue
      this.flying.push({ from: start, to: end, kind, isLost, startMs: nowMs + Math.random() * spreadMs })
    }
    if (this.frame === 0 && this.flying.length > 0) this.frame = requestAnimationFrame(this.paint)
  }
  close(): void {
    cancelAnimationFrame(this.frame)
  }

  private readonly paint = (nowMs: number): void => {
    const { canvas } = this
    const context = canvas.getContext("2d")!
    const scale = devicePixelRatio
    const width = canvas.clientWidth
    const height = canvas.clientHeight
    if (canvas.width !== width * scale || canvas.height !== height * scale) {
      canvas.width = width * scale
      canvas.height = height * scale
    }
    context.setTransform(scale, 0, 0, scale, 0, 0)
    context.clearRect(0, 0, width, height)
    this.colours ??= coloursOf(canvas)
    this.flying = this.flying.filter(({ startMs }) => nowMs < startMs + flightMs)
    for (const { from, isLost, kind, startMs, to } of this.flying) {
      const way = (nowMs - startMs) / flightMs
      if (way < 0) continue
      context.globalAlpha = isLost ? Math.max(0, 1 - way / lostAt) : 1
      const eased = way * way * (3 - 2 * way)
      const side = Math.sin(Math.PI * way) * bend
      const x = (from.x + (to.x - from.x) * eased) * width - (to.y - from.y) * height * side
      const y = (from.y + (to.y - from.y) * eased) * height + (to.x - from.x) * width * side
      context.fillStyle = this.colours[kind]
      context.strokeStyle = this.colours[kind]
      drawKind[kind](context, x, y)
    }
    this.frame = this.flying.length > 0 ? requestAnimationFrame(this.paint) : 0
  }
}

const dot =
  (radius: number) =>
  (context: CanvasRenderingContext2D, x: number, y: number): void => {
    context.beginPath()
    context.arc(x, y, radius, 0, 2 * Math.PI)
    context.fill()
  }
const drawKind: Readonly<Record<FlightKind, (context: CanvasRenderingContext2D, x: number, y: number) => void>> = {
  heartbeat: dot(1.6),
  report: dot(1.6),
  request: dot(2.8),
  append: (context, x, y) => context.fillRect(x - 4, y - 2, 8, 4),
  vote: (context, x, y) => {
    context.lineWidth = 2
    context.beginPath()
    context.arc(x, y, 4.5, 0, 2 * Math.PI)
    context.stroke()
  },
  snapshot: (context, x, y) => context.fillRect(x - 5, y - 5, 10, 10)
}

const coloursOf = (element: Element): Colours => {
  const style = getComputedStyle(element)
  const colour = (name: string): string => style.getPropertyValue(`--${name}`).trim()
  return {
    heartbeat: colour("muted"),
    report: colour("muted"),
    request: colour("ink"),
    append: colour("accent"),
    vote: colour("warning"),
    snapshot: colour("accent")
  }
}
