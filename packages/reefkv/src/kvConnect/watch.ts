/**
 * Sends the values of the watched keys, and again when one has changed. Changes that follow each other quickly are sent as
 * one, which the protocol allows.
 */
import { once } from "node:events"
import type { Writable } from "node:stream"
import { setTimeout as sleep } from "node:timers/promises"
import { compareBytes, denokv, encode } from "@reefkv/wire"
import type { DenoStore } from "./DenoStore.ts"
import type { Response } from "./listen.ts"

/** The least time between two reads of the keys, while other keys change all the time. */
const pauseMs = 20
/** An empty message at least this often shows clients and proxies that the connection lives. */
const silenceMsMax = 5_000

export const watchKeys = async (store: DenoStore, request: denokv.Watch, response: Response): Promise<void> => {
  const closed = new AbortController()
  response.once("close", () => closed.abort())
  const { signal } = closed
  const output: Writable = response
  const send = async (message: Uint8Array): Promise<void> => {
    const length = Buffer.alloc(4)
    length.writeUInt32LE(message.length)
    // One slow reader must not collect messages in memory.
    if (!output.write(Buffer.concat([length, message]))) await once(output, "drain", { signal })
  }

  const keys = request.keys.map(({ key }) => key)
  const changes = store.changes(signal)
  let sent: ReadonlyArray<denokv.KvEntry | undefined> | undefined
  let sentMs = performance.now()
  try {
    while (!signal.aborted) {
      const entries = await store.readKeys(keys)
      if (sent === undefined) {
        response.setHeader("content-type", "application/octet-stream")
        // Otherwise nginx holds the messages back until its buffer is full.
        response.setHeader("x-accel-buffering", "no")
      }
      if (entries.some((entry, i) => sent === undefined || !isSame(entry, sent[i]))) {
        // Deno shows a key that is marked as unchanged as deleted, so every message has all values.
        const outputs = entries.map((entry) => denokv.WatchKeyOutput.create({ changed: true, entryIfChanged: entry }))
        const message = denokv.WatchOutput.create({ status: denokv.SnapshotReadStatus.SR_SUCCESS, keys: outputs })
        await send(encode(denokv.WatchOutput, message))
        sentMs = performance.now()
      } else if (performance.now() - sentMs > silenceMsMax) {
        await send(new Uint8Array())
        sentMs = performance.now()
      }
      sent = entries
      await changes.next(silenceMsMax)
      await sleep(pauseMs, undefined, { signal })
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
}

const isSame = (a: denokv.KvEntry | undefined, b: denokv.KvEntry | undefined): boolean =>
  a === undefined || b === undefined ? a === b : compareBytes(a.versionstamp, b.versionstamp) === 0
