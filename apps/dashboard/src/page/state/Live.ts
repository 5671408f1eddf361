/**
 * The page's one source of truth: follows the server's stream of messages and tells React when there is something new. While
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

  /** Any bytes, such as a ping or a part of a large message, show that the scheduler answers. */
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

const RECONNECT_MS = 2000
/** The server sends a comment every 2 s, so a scheduler that sends no byte for this long is reported as not answering. */
const ANSWER_MS_MAX = 7000
/** A silent stream is closed only after this time, because a busy scheduler would have to build the whole state again. */
const SILENT_MS_MAX = 40_000

/**
 * Reads server-sent events until the stream ends, fails or becomes silent. `EventSource` cannot detect silence, because
 * it reports neither comments nor the progress of a large message on a slow link.
 */
const readStream = async (live: Live, url: string, lastId: string, onMessage: (id: string, data: string) => void) => {
  const connection = new AbortController()
  const watch = () => [
    setTimeout(() => live.connectionLost(), ANSWER_MS_MAX),
    setTimeout(() => connection.abort(), SILENT_MS_MAX)
  ]
  const lost = () => undefined
  let timers = watch()
  try {
    const headers = { accept: "text/event-stream", ...(lastId !== "" && { "last-event-id": lastId }) }
    const response = await fetch(url, { headers, cache: "no-store", signal: connection.signal }).catch(lost)
    const reader = response?.ok ? response.body?.getReader() : undefined
    const decoder = new TextDecoder()
    for (let held = ""; ;) {
      const piece = await reader?.read().catch(lost)
      if (piece === undefined || piece.done) return
      for (const timer of timers) clearTimeout(timer)
      timers = watch()
      live.bytesArrived()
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

/** Connects again after each loss, and continues after the last message. Returns a function that stops reconnecting. */
export const follow = (live: Live, url: string): (() => void) => {
  let lastId = ""
  let isStopped = false
  const onMessage = (id: string, data: string): void => {
    lastId = id
    live.receive(JSON.parse(data) as LiveMessage)
  }
  const connect = (): void => {
    if (isStopped) return
    void readStream(live, url, lastId, onMessage).finally(() => {
      live.connectionLost()
      setTimeout(connect, RECONNECT_MS)
    })
  }
  connect()
  return () => {
    isStopped = true
  }
}
