/**
 * Clients of the etcd key-value API, whose history must be linearizable, and a watch of all keys that moves from member
 * to member.
 */
import type { RequestStream } from "@reefkv/rpc"
import type { Operation } from "@reefkv/sim"
import { etcdserverpb, type Method, type mvccpb, services } from "@reefkv/wire"
import { NeverFalls } from "../../checkers/NeverFalls.ts"
import type { Run } from "../../Run.ts"
import { Caller, isRefusal } from "./Caller.ts"
import { bytesOf, type Client, decodeUtf8, untilAnswered } from "./Client.ts"

const { methods } = services.KV
const keyCount = 4
/** A watch that receives nothing for this long is reopened, because its stream may have lost its last message. */
const idleMs = 800

interface WithHeader {
  readonly header: etcdserverpb.ResponseHeader | undefined
}

const valueIn = (kvs: ReadonlyArray<mvccpb.KeyValue>): string | undefined => kvs[0] && decodeUtf8(kvs[0].value)
const changeText = ({ key, value }: Pick<mvccpb.KeyValue, "key" | "value">): string =>
  `${decodeUtf8(key)}=${decodeUtf8(value)}`

export class EtcdKeys {
  private readonly run: Run
  private readonly revision: NeverFalls
  /** The acknowledged puts, keyed by revision. */
  private readonly written = new Map<number, string>()
  private values = 0

  constructor(run: Run) {
    this.run = run
    this.revision = new NeverFalls(run.world, "etcd's revision")
  }

  client(name: string): Client {
    const { cluster, rng } = this.run
    const { history } = cluster
    const caller = new Caller(this.run, name)
    const seen = new Map<string, string | undefined>()
    /**
     * Sends a request and adds it to the history. `unknown` is the operation to record if the request gets no answer.
     */
    const call = <Request, Response extends WithHeader>(
      key: string,
      method: Method<Request, Response>,
      request: Partial<Request>,
      unknown: Operation | undefined,
      answered: (response: Response, revision: number) => Operation
    ): void => {
      const called = history.now()
      const add = (operation: Operation, returned: number) =>
        history.add(key, { client: name, called, returned, operation }, "etcd")
      const onRevision = this.revision.ask()
      caller.call(
        method,
        request,
        (response) => {
          const revision = response.header?.revision ?? 0
          onRevision(BigInt(revision))
          add(answered(response, revision), history.now())
        },
        (error) => {
          if (unknown !== undefined && !isRefusal(error)) add(unknown, Number.POSITIVE_INFINITY)
        }
      )
    }
    const get = (name: string, done = () => {}): void =>
      call(name, methods.Range, { key: bytesOf(name) }, undefined, ({ kvs }) => {
        seen.set(name, valueIn(kvs))
        done()
        return { type: "get", found: valueIn(kvs) }
      })
    const act = (): void => {
      const keyName = `k${rng.below(keyCount)}`
      const text = `v${++this.values}`
      const [key, value] = [bytesOf(keyName), bytesOf(text)]
      const what = rng.below(10)
      if (what < 2) {
        const put = { type: "put", value: text } as const
        call(keyName, methods.Put, { key, value }, put, (_, revision) => {
          this.onPut(revision, changeText({ key, value }))
          return put
        })
      } else if (what < 3) call(keyName, methods.DeleteRange, { key }, { type: "delete" }, () => ({ type: "delete" }))
      else if (what < 5) {
        const expected = seen.get(keyName)
        const swap = { type: "cas", expected, value: text, result: undefined } as const
        call(keyName, methods.Txn, swapOf(key, expected, value), swap, ({ responses, succeeded }, revision) => {
          const read = responses[0]?.response
          const previous = read?.case === "responseRange" ? valueIn(read.value.kvs) : expected
          if (succeeded) this.onPut(revision, changeText({ key, value }))
          return { ...swap, result: { succeeded, previous } }
        })
      } else get(keyName)
    }
    const finish = (): void => {
      for (let i = 0; i < keyCount; i++) untilAnswered(this.run, `etcd's key k${i}`, (done) => get(`k${i}`, done))
    }
    return { everyMs: 70, act, finish }
  }

  /** A client that watches all keys. Each revision changes a key, so the events must have consecutive revisions. */
  watcher(): Client {
    const { world } = this.run
    const caller = new Caller(this.run, "watch")
    const watched = new Map<number, string>()
    /** The next expected revision. An empty etcd is at revision 1. */
    let next = 2
    let stream: RequestStream<etcdserverpb.WatchRequest> | undefined
    let heardMs = 0
    const message = ({ canceled, cancelReason, events }: etcdserverpb.WatchResponse): void => {
      heardMs = world.nowMs
      if (canceled) world.fail(`the watch from revision ${next} is cancelled: ${cancelReason}`)
      const first = next
      for (const { kv } of events) {
        const revision = kv!.modRevision
        if (revision === next) watched.set(next++, changeText(kv!))
        else if (revision !== next - 1 || revision < first)
          world.fail(`the watch has revision ${revision}, not ${next}`)
      }
    }
    const ended = (): void => {
      stream = undefined
      caller.move()
    }
    const act = (): void => {
      if (world.nowMs - heardMs > idleMs) stream?.cancel()
      if (stream !== undefined) return
      heardMs = world.nowMs
      const all = Uint8Array.of(0)
      const value = etcdserverpb.WatchCreateRequest.create({ key: all, rangeEnd: all, startRevision: next })
      stream = caller.channel().bidi(services.Watch.methods.Watch, { message, ended })
      stream.write({ requestUnion: { case: "createRequest", value } })
    }
    const finish = (): void => {
      this.run.until("the watch has all revisions", () => {
        act()
        return next > this.revision.highest ? undefined : `it waits for ${next}`
      })
      for (const [revision, put] of this.written) {
        const change = watched.get(revision)
        this.run.assert(change === put, `revision ${revision} is the put ${put}, but the watch has ${change}`)
      }
    }
    return { everyMs: 100, act, finish }
  }

  private onPut(revision: number, put: string): void {
    const other = this.written.get(revision)
    if (other !== undefined) this.run.world.fail(`revision ${revision} is acknowledged for ${other} and for ${put}`)
    this.written.set(revision, put)
  }
}

/** Builds an etcd transaction that puts `value` if the key has the expected value, and reads the key otherwise. */
const swapOf = (key: Uint8Array, expected: string | undefined, value: Uint8Array): Partial<etcdserverpb.TxnRequest> => {
  const { Compare, Compare_CompareTarget: Target, PutRequest, RangeRequest } = etcdserverpb
  const compare =
    expected === undefined
      ? Compare.create({ key, target: Target.VERSION, targetUnion: { case: "version", value: 0n } })
      : Compare.create({ key, target: Target.VALUE, targetUnion: { case: "value", value: bytesOf(expected) } })
  return {
    compare: [compare],
    success: [{ request: { case: "requestPut", value: PutRequest.create({ key, value }) } }],
    failure: [{ request: { case: "requestRange", value: RangeRequest.create({ key }) } }]
  }
}
