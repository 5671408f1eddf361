/**
 * The page's side of the cluster in the worker: sends what a person does, keeps what was seen, and tells React what to show.
 *
 * Looking back shows moments that the page has kept. Going on from there starts the cluster again from its seed, repeats what was
 * done until then, and forgets the rest.
 */
import type { Action, RegionDetail } from "@reefkv/server"
import type { Flight, FromWorker, RanResult, Recipe, RunName, ToWorker, Until } from "../../world/protocol.ts"
import { History, type Mark, type Moment } from "./History.ts"

export interface Shown {
  readonly moment: Moment | undefined
  /** The end of what has happened. */
  readonly endMs: number
  /** True while the page shows an earlier moment than the last. */
  readonly isPast: boolean
  readonly isPlaying: boolean
  readonly speed: number
  readonly recipe: Recipe
  readonly hash: string
  readonly violation: string | undefined
  readonly marks: ReadonlyArray<Mark>
  /** Set while a run is shown to which nothing can be done. */
  readonly run: RunName | undefined
  readonly ran: RanResult | undefined
  /** Why the address cannot be shown. */
  readonly error: string | undefined
  /** The time up to which a cluster is being repeated; undefined once it is there. */
  readonly repeatsToMs: number | undefined
}

/** The page is drawn at most so often while time goes on. */
const showEveryMs = 80
/** While a cluster is repeated, only its progress matters. */
const showRepetitionEveryMs = 400

export class Player {
  private readonly worker = new Worker(new URL("./world.js", document.baseURI), { type: "module" })
  private history = new History()
  private shown: Shown
  private readonly listeners = new Set<() => void>()
  private readonly flightListeners = new Set<(flights: ReadonlyArray<Flight>) => void>()
  private readonly asks = new Map<number, (detail: RegionDetail | undefined) => void>()
  private lastAsk = 0
  /** The id of the cluster that is shown. */
  private id = 0
  private lookMs: number | undefined
  private timer: ReturnType<typeof setTimeout> | undefined
  private replaying: ReturnType<typeof setInterval> | undefined

  constructor() {
    this.shown = {
      moment: undefined,
      endMs: 0,
      isPast: false,
      isPlaying: false,
      speed: 1,
      recipe: { seed: 1, stores: 0, deeds: [] },
      hash: "",
      violation: undefined,
      marks: [],
      run: undefined,
      ran: undefined,
      error: undefined,
      repeatsToMs: undefined
    }
    this.worker.addEventListener("message", ({ data }: MessageEvent<FromWorker>) => this.receive(data))
  }

  readonly subscribe = (listener: () => void): (() => void) => {
    this.listeners.add(listener)
    return () => this.listeners.delete(listener)
  }
  readonly snapshot = (): Shown => this.shown
  /** Not part of the snapshot: messages between hosts are drawn without React. */
  readonly onFlights = (listener: (flights: ReadonlyArray<Flight>) => void): (() => void) => {
    this.flightListeners.add(listener)
    return () => this.flightListeners.delete(listener)
  }

  begin(recipe: Recipe, untilMs: number): void {
    this.reset()
    this.change({ recipe, repeatsToMs: untilMs })
    this.send({ type: "begin", id: this.id, recipe, untilMs })
  }
  watch(run: RunName): void {
    this.reset()
    this.change({ run, recipe: { seed: run.seed, stores: 0, deeds: [] } })
    this.send({ type: "watch", id: this.id, run })
  }
  /** Shows an error in place of a cluster. */
  refuse(error: string): void {
    this.reset()
    this.change({ error })
  }
  play(speed = this.shown.speed, until?: Until): void {
    if (this.shown.run !== undefined) {
      this.replay()
      return
    }
    this.goOnFromHere()
    this.send(until === undefined ? { type: "play", speed } : { type: "play", speed, until })
  }
  pause(): void {
    if (this.shown.run !== undefined) this.endReplay()
    else this.send({ type: "pause" })
  }
  setSpeed(speed: number): void {
    this.change({ speed })
    this.send({ type: "speed", speed })
  }
  do(command: string): void {
    if (this.shown.run !== undefined) return
    this.goOnFromHere()
    this.send({ type: "do", command })
  }
  act(action: Action): void {
    this.goOnFromHere()
    this.send({ type: "act", action })
  }
  /** Shows an earlier moment; undefined shows the last one again. */
  look(atMs: number | undefined): void {
    if (atMs !== undefined && this.shown.isPlaying) this.pause()
    this.lookAt(atMs)
  }
  region(regionId: number): Promise<RegionDetail | undefined> {
    if (this.shown.run !== undefined || this.shown.isPast) return Promise.resolve(undefined)
    return new Promise((resolve) => {
      this.asks.set(++this.lastAsk, resolve)
      this.send({ type: "region", ask: this.lastAsk, regionId })
    })
  }

  /** Shows the moments of a run one after the other, from the one that is shown, or from the first after the last. */
  private replay(): void {
    clearInterval(this.replaying)
    let atMs = this.lookMs ?? 0
    this.lookAt(atMs)
    this.change({ isPlaying: true })
    this.replaying = setInterval(() => {
      atMs += showEveryMs * this.shown.speed
      this.lookAt(atMs)
      if (atMs >= this.shown.endMs) this.endReplay()
    }, showEveryMs)
  }
  private endReplay(): void {
    clearInterval(this.replaying)
    this.change({ isPlaying: false })
  }
  private lookAt(atMs: number | undefined): void {
    this.lookMs = atMs === undefined || atMs >= this.shown.endMs ? undefined : atMs
    this.show()
  }

  private goOnFromHere(): void {
    const { moment, recipe } = this.shown
    if (!this.shown.isPast || moment === undefined) return
    const { atMs } = moment
    this.begin({ ...recipe, deeds: recipe.deeds.filter((deed) => deed.atMs <= atMs) }, atMs)
  }

  private reset(): void {
    this.id++
    clearInterval(this.replaying)
    this.history = new History()
    this.lookMs = undefined
    this.change({
      isPast: false,
      isPlaying: false,
      run: undefined,
      ran: undefined,
      error: undefined,
      violation: undefined
    })
  }
  private send(message: ToWorker): void {
    this.worker.postMessage(message)
  }

  private receive(message: FromWorker): void {
    if ("of" in message && message.of !== this.id) return
    switch (message.type) {
      case "frames":
        for (const frame of message.frames) {
          this.history.add(frame)
          if (this.lookMs === undefined && this.shown.repeatsToMs === undefined) this.fly(frame.flights)
        }
        this.showSoon()
        break
      case "pace": {
        const { deeds, hash, playing, speed, violation } = message
        this.shown = {
          ...this.shown,
          recipe: { ...this.shown.recipe, deeds },
          hash,
          isPlaying: playing,
          speed,
          violation,
          repeatsToMs: undefined
        }
        this.show()
        break
      }
      case "region":
        this.asks.get(message.ask)?.(message.detail)
        this.asks.delete(message.ask)
        break
      case "failed":
        this.change({ error: message.error })
        break
      case "ran":
        this.shown = { ...this.shown, ran: message.result, hash: message.result.hash }
        this.show()
    }
  }

  private showSoon(): void {
    const everyMs = this.shown.repeatsToMs === undefined ? showEveryMs : showRepetitionEveryMs
    this.timer ??= setTimeout(() => this.show(), everyMs)
  }
  private show(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    const { last } = this.history
    const moment = this.lookMs === undefined ? last : this.history.at(this.lookMs)
    if (this.lookMs !== undefined && moment !== this.shown.moment) this.fly(moment?.flights ?? [])
    this.change({ moment, endMs: last?.atMs ?? 0, isPast: this.lookMs !== undefined, marks: [...this.history.marks] })
  }
  private fly(flights: ReadonlyArray<Flight>): void {
    if (flights.length > 0) for (const listener of this.flightListeners) listener(flights)
  }
  private change(part: Partial<Shown>): void {
    this.shown = { ...this.shown, ...part }
    for (const listener of this.listeners) listener()
  }
}
