/**
 * Lets virtual time follow real time at a chosen speed, in short time slices between which the worker reads its messages. A
 * cluster that needs more time than it has runs as fast as it can.
 */
import { perform } from "./commands/index.ts"
import { conditionOf } from "./conditionOf.ts"
import { Lab } from "./Lab.ts"
import type { Frame, Recipe, Until } from "./protocol.ts"

/** Real time between two slices, and the most that one slice computes. */
const timeSliceMs = 25
const computeMaxMs = 40
/** A busy machine may wake the worker late. This much real time is caught up, more is lost. */
const catchUpMaxMs = 300
/** Virtual time between two frames at real time. At higher speeds it is longer, at lower ones there is a frame for each slice. */
const frameMs = 50
/** At higher speeds a frame covers as much as a person sees in this time. */
const frameRealMs = 30
/** Sent together while a recipe is repeated. */
const framesOfRepetition = 20

export interface PaceHooks {
  readonly onFrames: (frames: ReadonlyArray<Frame>) => void
  /** Playing, speed or recipe changed. */
  readonly onChange: () => void
}

export class Pace {
  lab: Lab
  playing = false
  speed = 1
  private isReached: (() => boolean) | undefined
  private lastSliceMs = 0
  private debtMs = 0
  private timer: ReturnType<typeof setTimeout> | undefined
  private readonly hooks: PaceHooks

  constructor(recipe: Recipe, untilMs: number, hooks: PaceHooks) {
    this.hooks = hooks
    this.lab = new Lab(recipe)
    let frames: Array<Frame> = []
    const send = (): void => {
      hooks.onFrames(frames)
      frames = []
    }
    const runTo = (atMs: number): void => {
      while (this.lab.nowMs < atMs && this.lab.violation === undefined) {
        this.lab.advance(Math.min(atMs, this.lab.nowMs + frameMs))
        if (frames.push(this.lab.frame()) >= framesOfRepetition) send()
      }
    }
    for (const { atMs, command } of recipe.deeds) {
      if (atMs > untilMs) break
      runTo(atMs)
      perform(this.lab, command)
    }
    runTo(untilMs)
    frames.push(this.lab.frame())
    send()
  }

  play(speed: number, until?: Until): void {
    this.speed = speed
    this.isReached = until === undefined ? undefined : conditionOf(this.lab, until)
    if (!this.playing) {
      this.playing = this.lab.violation === undefined
      this.lastSliceMs = performance.now()
      this.debtMs = 0
      this.next()
    }
    this.hooks.onChange()
  }
  setSpeed(speed: number): void {
    this.speed = speed
    this.hooks.onChange()
  }
  pause(): void {
    this.playing = false
    clearTimeout(this.timer)
    this.hooks.onChange()
  }
  do(command: string): void {
    const until = perform(this.lab, command)
    this.hooks.onFrames([this.lab.frame()])
    if (until !== undefined && !this.playing) this.play(this.speed, until)
    else this.hooks.onChange()
  }
  close(): void {
    this.playing = false
    clearTimeout(this.timer)
  }

  /** Without a pause if the slice took longer than its time; messages are still read in between. */
  private next(): void {
    const spentMs = performance.now() - this.lastSliceMs
    if (this.playing) this.timer = setTimeout(() => this.runSlice(), Math.max(0, timeSliceMs - spentMs))
  }

  private runSlice(): void {
    const nowMs = performance.now()
    this.debtMs = Math.min(this.debtMs + (nowMs - this.lastSliceMs) * this.speed, catchUpMaxMs * this.speed)
    this.lastSliceMs = nowMs
    const longestMs = Math.max(frameMs, frameRealMs * this.speed)
    const frames: Array<Frame> = []
    while (this.debtMs >= 1 && this.playing && performance.now() - nowMs < computeMaxMs) {
      const stepMs = Math.min(longestMs, Math.floor(this.debtMs))
      this.debtMs -= stepMs
      this.lab.advance(this.lab.nowMs + stepMs, this.isReached)
      frames.push(this.lab.frame())
      if (this.lab.violation !== undefined || this.isReached?.() === true) this.playing = false
    }
    if (frames.length > 0) this.hooks.onFrames(frames)
    if (this.playing) this.next()
    else this.hooks.onChange()
  }
}
