import { useCallback, useState } from "react"
import type { Player } from "../state/Player.ts"
import { type Tour, tours } from "./tours.ts"

export interface TourState {
  readonly tour: Tour | undefined
  readonly at: number
  readonly fromMs: number
  readonly begin: (name: string) => void
  readonly step: (at: number) => void
  readonly close: () => void
}

const none = { tour: undefined, at: 0, fromMs: 0 }

/** The worker handles messages in their order, so the commands of a step wait until its cluster is there. */
const play = (player: Player, { steps }: Tour, at: number): void => {
  const { commands = [], speed, until } = steps[at]!
  for (const command of commands) player.do(command)
  if (Object.keys(until).length > 0) player.play(speed, until)
}

export const useTour = (player: Player): TourState => {
  const [state, setState] = useState<Pick<TourState, "at" | "fromMs" | "tour">>(none)
  const { at, fromMs, tour } = state
  const start = useCallback(
    (next: Tour) => {
      setState({ tour: next, at: 0, fromMs: next.atMs })
      player.begin(next.recipe, next.atMs)
      play(player, next, 0)
    },
    [player]
  )
  return {
    tour,
    at,
    fromMs,
    begin: useCallback(
      (name) => {
        const next = tours.find((one) => one.name === name)
        if (next === undefined)
          return player.refuse(`There is no tour "${name}". This page has: ${tours.map((one) => one.name).join(", ")}.`)
        history.replaceState(undefined, "", `?tour=${name}`)
        start(next)
      },
      [player, start]
    ),
    step: (next) => {
      if (tour === undefined) return
      if (next === 0) return start(tour)
      player.look(undefined)
      setState({ tour, at: next, fromMs: player.snapshot().endMs })
      play(player, tour, next)
    },
    close: () => setState(none)
  }
}
