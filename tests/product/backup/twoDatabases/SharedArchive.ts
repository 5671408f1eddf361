/** One archive in memory, which `open`, nodes and `ctl` reach by a location. Each process has its own connection. */
import { spyOn } from "bun:test"
import { makeMemoryArchive, within } from "@reefkv/backup"
import { Effect, Latch, Stream } from "effect"
import * as archives from "../../../../packages/backup/src/archive/openArchive.ts"

/** In an outage, the requests of a process either fail or get no answer. */
export type Outage = "failing" | "silent"

export class Connection {
  readonly archive
  firstRequestMs: number | undefined
  /** How long the upload of the object with this name is under way before it reaches the archive. */
  uploadMs = (_name: string): number => 0
  private readonly answers = Latch.makeUnsafe(true)

  constructor(name: string, objects: Map<string, Uint8Array>, onLogObject: () => void) {
    // Report an object when it is stored, because its sender may never get the answer.
    const store = (key: string, content: Uint8Array) => {
      if (/^log\/\d+\/\d+$/.test(key)) onLogObject()
      return objects.set(key, content)
    }
    const watched = new Proxy(objects, {
      get: (_, member) => (member === "set" ? store : objects[member].bind(objects))
    })
    const direct = makeMemoryArchive({ name, objects: watched })
    const send = (request) =>
      Effect.suspend(() => {
        this.firstRequestMs ??= Date.now()
        return Effect.andThen(this.answers.await, request)
      })
    this.archive = {
      ...direct,
      create: (key, content) =>
        Effect.suspend(() => {
          const [delayMs, upload] = [this.uploadMs(key), send(direct.create(key, content))]
          return delayMs === 0 ? upload : Effect.delay(upload, delayMs)
        }),
      read: (key) => send(direct.read(key)),
      delete: (key) => send(direct.delete(key)),
      list: (prefix, options) => Stream.unwrap(send(Effect.sync(() => direct.list(prefix, options))))
    }
  }

  setOutage(outage: Outage | undefined): void {
    this.archive.faults.isAway = outage !== undefined
    if (outage === "silent") this.answers.closeUnsafe()
    else this.answers.openUnsafe()
  }
}

export class SharedArchive {
  private readonly objects = new Map<string, Uint8Array>()
  private readonly connections = new Map<string, Connection>()
  private readonly spy = spyOn(archives, "openArchive").mockImplementation(({ location }) =>
    Effect.sync(() => {
      const [, name, folder] = /^(memory:\/\/[^/]+)\/?(.*)$/.exec(location)
      return within(this.connections.get(name).archive, folder)
    })
  )

  /**
   * Makes the connection of a machine's next process. Its location is `archive.name`, which differs between machines
   * like a mount point. The real `openArchive` refuses that location, so no request can leave this process.
   */
  connect(machine: string, onLogObject = () => {}): Connection {
    const name = `memory://${machine}`
    const connection = new Connection(name, this.objects, onLogObject)
    this.connections.set(name, connection)
    return connection
  }

  [Symbol.dispose](): void {
    this.spy.mockRestore()
  }
}
