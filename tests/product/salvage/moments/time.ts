/** Virtual time for the checkout's embedded databases. It moves only while all threads sleep. */
import { startVirtualTime } from "../../virtualTime.ts"
import { inCheckout } from "../product.ts"

const client = await import(inCheckout("client/src/index.ts"))
const { realTimers } = client
startVirtualTime(client)

const virtualNow = Date.now

/** What a store cleans up depends on the age of its data, so each run starts at the same time of day. */
export const setClock = (ms: number): void => {
  const offsetMs = ms - virtualNow()
  Date.now = () => virtualNow() + offsetMs
}

export const pause = (ms: number): Promise<void> => new Promise((resolve) => realTimers.setTimeout(resolve, ms))

/** Waits for the work of RocksDB's own threads. */
export const threadsAsleep = (): Promise<void> => pause(1)
