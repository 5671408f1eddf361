/** PD's HTTP API, which ReefKV's scheduler serves too. */
import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"

export interface PdRegion {
  readonly id: number
  /** In hexadecimal. */
  readonly start_key: string
  readonly peers: ReadonlyArray<{ readonly store_id: number; readonly role_name: string }>
  readonly pending_peers?: ReadonlyArray<unknown>
  readonly leader?: { readonly store_id?: number }
}

export interface PdStore {
  readonly id: number
  readonly address: string
}

/** It only ends a wait that would last for ever. */
export const waitTimeoutMs = 180_000
const requestTimeoutMs = 60_000
/** Keeps the polling from taking the CPU that the servers need. */
const pollPauseMs = 200

export const until = (what: string, isTrue: () => boolean | Promise<boolean>): Promise<unknown> =>
  awaitCondition(what, async () => (await isTrue()) || Bun.sleep(pollPauseMs), waitTimeoutMs)

/** The paths of the files that `ctl certs` has written into a folder. */
export const pemFiles = (folder: string, owner: "server" | "client") => ({
  ca: join(folder, "ca.pem"),
  cert: join(folder, `${owner}.pem`),
  key: join(folder, `${owner}-key.pem`)
})

/** A GET, or with a body a POST. Rejects unless the status is a success. */
export const request = async (address: string, path: string, certificates?: string, body?: object) => {
  const files = certificates === undefined ? undefined : pemFiles(certificates, "client")
  const reply = await fetch(`${files ? "https" : "http"}://${address}${path}`, {
    proxy: false,
    signal: AbortSignal.timeout(requestTimeoutMs),
    ...(files && { tls: { ca: Bun.file(files.ca), cert: Bun.file(files.cert), key: Bun.file(files.key) } }),
    ...(body && { method: "POST", body: JSON.stringify(body) })
  })
  const text = await reply.text()
  if (!reply.ok) throw new Error(`${path}: ${reply.status} ${text}`)
  return text
}

export class PdApi {
  readonly address: string
  private readonly certificates: string | undefined

  constructor(address: string, certificates?: string) {
    this.address = address
    this.certificates = certificates
  }

  async call<A>(path: string, body?: object): Promise<A> {
    return JSON.parse(await request(this.address, `/pd/api/${path}`, this.certificates, body))
  }

  /** In key order. */
  async regions(): Promise<ReadonlyArray<PdRegion>> {
    const { regions } = await this.call<{ regions: ReadonlyArray<PdRegion> }>("v1/regions")
    return regions.toSorted((a, b) => (a.start_key < b.start_key ? -1 : 1))
  }

  async stores(): Promise<ReadonlyArray<PdStore>> {
    const { stores } = await this.call<{ stores: ReadonlyArray<{ store: PdStore }> }>("v1/stores")
    return stores.map(({ store }) => store)
  }

  async awaitReplicas(count: number): Promise<void> {
    const isComplete = ({ leader, peers, pending_peers = [] }: PdRegion) =>
      leader?.store_id !== undefined &&
      pending_peers.length === 0 &&
      peers.filter(({ role_name }) => role_name === "Voter").length === count
    await until(`each region has a leader and ${count} voters`, async () => {
      const regions = await this.regions()
      return regions.length > 0 && regions.every(isComplete)
    })
  }
}
