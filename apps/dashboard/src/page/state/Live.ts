/**
 * The page's one source of truth: polls the server for its messages and tells React when there is something new. While
 * the page is held, messages are still applied, but the page goes on showing the state of that moment.
 */
import type { ClusterState, LiveMessage } from "@reefkv/server"
import { applyMessage } from "./cluster.ts"

export type Connection = "connecting" | "live" | "lost"

export interface Snapshot {
  readonly cluster: ClusterState | undefined
  readonly connection: Connection
  readonly held: boolean
}

export class Live {
  #cluster: ClusterState | undefined
  #snapshot: Snapshot = { cluster: undefined, connection: "connecting", held: false }
  readonly #listeners = new Set<() => void>()

  readonly subscribe = (listener: () => void): (() => void) => {
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  readonly snapshot = (): Snapshot => this.#snapshot

  receive(message: LiveMessage): void {
    this.#cluster = applyMessage(this.#cluster, message)
    this.#show({ ...this.#snapshot, connection: "live" })
  }

  connectionLost(): void {
    this.#show({ ...this.#snapshot, connection: "lost" })
  }

  /** An empty response, or a part of a large message, shows that the scheduler answers. */
  bytesArrived(): void {
    if (this.#snapshot.connection !== "lost") return
    this.#show({ ...this.#snapshot, connection: this.#cluster === undefined ? "connecting" : "live" })
  }

  readonly toggleHeld = (): void => this.#show({ ...this.#snapshot, held: !this.#snapshot.held })

  #show(next: Snapshot): void {
    this.#snapshot = next.held && next.cluster !== undefined ? next : { ...next, cluster: this.#cluster }
    for (const listener of this.#listeners) listener()
  }
}

/** The pause between two requests. The server makes a change at most this often. */
const POLL_MS = 250
const RECONNECT_MS = 2000
/** The server answers at once, so a scheduler that sends no byte for this long is reported as not answering. */
const ANSWER_MS_MAX = 7000
/** A silent request is given up only after this time, because a busy scheduler would have to build the whole state again. */
const SILENT_MS_MAX = 40_000

/**
 * Asks for the messages after `lastId`, and returns false if the request fails or becomes silent. The response is read in
 * pieces, so that a large message on a slow link does not count as silence.
 */
const poll = async (
  live: Live,
  url: string,
  lastId: string,
  onMessage: (id: string, data: string) => void
): Promise<boolean> => {
  const connection = new AbortController()
  const watch = () => [
    setTimeout(() => live.connectionLost(), ANSWER_MS_MAX),
    setTimeout(() => connection.abort(), SILENT_MS_MAX)
  ]
  const lost = () => undefined
  let timers = watch()
  try {
    const headers = { accept: "text/event-stream", ...(lastId !== "" && { "last-event-id": lastId }) }
    const response = await fetch(`${url}?once`, { headers, cache: "no-store", signal: connection.signal }).catch(lost)
    const reader = response?.ok ? response.body?.getReader() : undefined
    const decoder = new TextDecoder()
    for (let held = ""; ;) {
      const piece = await reader?.read().catch(lost)
      if (piece === undefined) return false
      live.bytesArrived()
      if (piece.done) return true
      for (const timer of timers) clearTimeout(timer)
      timers = watch()
      const messages = (held + decoder.decode(piece.value, { stream: true })).split("\n\n")
      held = messages.pop() ?? ""
      for (const message of messages) {
        const lines = message.split("\n")
        const field = (start: string) => lines.find((line) => line.startsWith(start))?.slice(start.length)
        const data = field("data: ")
        if (data !== undefined) onMessage(field("id: ") ?? "", data)
      }
    }
  } finally {
    for (const timer of timers) clearTimeout(timer)
    connection.abort()
  }
}

/**
 * Keeps `live` current, until the returned function is called. The page polls instead of holding a stream open, because
 * all tabs of a browser share six connections to a host. Six streams would leave none for any other request.
 */
export const follow = (live: Live, url: string): (() => void) => {
  let lastId = ""
  let isStopped = false
  const onMessage = (id: string, data: string): void => {
    lastId = id
    live.receive(JSON.parse(data) as LiveMessage)
  }
  const again = async (): Promise<void> => {
    if (isStopped) return
    let isAnswered = false
    try {
      isAnswered = await poll(live, url, lastId, onMessage)
    } finally {
      if (!isAnswered) live.connectionLost()
      setTimeout(again, isAnswered ? POLL_MS : RECONNECT_MS)
    }
  }
  void again()
  return () => {
    isStopped = true
  }
}
