/**
 * Shares the event loop with the program. All tables of a database that are being copied take turns, with one slice of
 * work in each tick. If each only yielded, a call would wait for a slice of every table, and in each of its steps.
 */
import { yieldToEventLoop } from "@reefkv/client"
import type { Host } from "@reefkv/database"

const lastTurns = new WeakMap<Host, Promise<void>>()

export const nextTurn = (host: Host): Promise<void> => {
  const turn = (lastTurns.get(host) ?? Promise.resolve()).then(yieldToEventLoop)
  lastTurns.set(host, turn)
  return turn
}
