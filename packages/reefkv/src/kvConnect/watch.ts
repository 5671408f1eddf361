/**
 * Sends the values of the watched keys, and sends them again whenever any of them changes. Changes in quick succession
 * are combined into one message, which the protocol allows.
 */
import { once } from "node:events"
import type { Writable } from "node:stream"
import { setTimeout as sleep } from "node:timers/promises"
import { compareBytes, denokv, encode } from "@reefkv/wire"
import type { DenoStore } from "./DenoStore.ts"
import type { Response } from "./listen.ts"

/** The shortest time between two reads of the watched keys. Each of their changes triggers a read. */
const pauseMs = 20
/**
 * After this much silence the keys are read again, because the store's watch may have been interrupted. If none has
 * changed, an empty message shows clients and proxies that the connection is alive.
 */
const silenceMsMax = 5_000

export const watchKeys = async (store: DenoStore, request: denokv.Watch, response: Response): Promise<void> => {
  const closed = new AbortController()
  response.once("close", () => closed.abort())
  const { signal } = closed
  const output: Writable = response
  const send = async (message: Uint8Array): Promise<void> => {
    const length = Buffer.alloc(4)
    length.writeUInt32LE(message.length)
    // Wait for the socket to drain, so that a slow reader does not make messages pile up in memory.
    if (!output.write(Buffer.concat([length, message]))) await once(output, "drain", { signal })
  }

  const keys = request.keys.map(({ key }) => key)
  const changes = store.changes(keys, signal)
  let sent: ReadonlyArray<denokv.KvEntry | undefined> | undefined
  let sentMs = performance.now()
  try {
    while (!signal.aborted) {
      const { entries, expireAtMs } = await store.readKeys(keys)
      if (sent === undefined) {
        response.setHeader("content-type", "application/octet-stream")
        // Turn off nginx's buffering, which would hold the messages back until its buffer is full.
        response.setHeader("x-accel-buffering", "no")
      }
      if (entries.some((entry, i) => sent === undefined || !isSame(entry, sent[i]))) {
        // Send all values in every message, because Deno treats a key that is marked as unchanged as deleted.
        const outputs = entries.map((entry) => denokv.WatchKeyOutput.create({ changed: true, entryIfChanged: entry }))
        const message = denokv.WatchOutput.create({ status: denokv.SnapshotReadStatus.SR_SUCCESS, keys: outputs })
        await send(encode(denokv.WatchOutput, message))
        sentMs = performance.now()
      } else if (performance.now() - sentMs > silenceMsMax) {
        await send(new Uint8Array())
        sentMs = performance.now()
      }
      sent = entries
      // An expiry writes nothing, so it rings no alarm.
      await changes.wait(Math.max(0, Math.min(silenceMsMax, expireAtMs - Date.now())))
      await sleep(pauseMs, undefined, { signal })
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
}

const isSame = (a: denokv.KvEntry | undefined, b: denokv.KvEntry | undefined): boolean =>
  a === undefined || b === undefined ? a === b : compareBytes(a.versionstamp, b.versionstamp) === 0
