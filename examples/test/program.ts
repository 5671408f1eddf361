/** Starts the programs of this folder, and reads what their servers send. */
import { join } from "node:path"

/** Starts a web server on a free port. */
export const startServer = async (name: string, args: ReadonlyArray<string> = [], env = {}) => {
  const path = join(import.meta.dir, "..", name)
  const program = Bun.spawn([process.execPath, path, ...args], {
    stdout: "pipe",
    env: { ...process.env, ...env, PORT: "0" }
  })
  const { value } = await program.stdout.getReader().read()
  const [, url = "no address"] = /(http:\/\/localhost:\d+)/.exec(new TextDecoder().decode(value)) ?? []
  const stop = (signal: NodeJS.Signals = "SIGINT"): Promise<number> => {
    program.kill(signal)
    return program.exited
  }
  return { url, stop }
}

/** The data of server-sent events, and the id of the last one. */
export const eventsOf = async (url: string, lastEventId?: string) => {
  const headers: Record<string, string> = lastEventId === undefined ? {} : { "last-event-id": lastEventId }
  const response = await fetch(url, { headers })
  const reader = (response.body as ReadableStream<Uint8Array>).getReader()
  const decoder = new TextDecoder()
  let text = ""
  let lastId = ""
  const next = async (): Promise<unknown> => {
    while (!text.includes("\n\n")) {
      const { done, value } = await reader.read()
      if (done) throw new Error("the stream has ended")
      text += decoder.decode(value, { stream: true })
    }
    const [event = "", ...rest] = text.split("\n\n")
    text = rest.join("\n\n")
    lastId = /^id: (.*)$/m.exec(event)?.[1] ?? lastId
    return JSON.parse(/^data: (.*)$/m.exec(event)?.[1] ?? "")
  }
  return { next, lastId: () => lastId, close: () => reader.cancel() }
}
