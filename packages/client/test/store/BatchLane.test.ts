/** Tests a lane with a fake channel: when requests are sent, and what their waiters receive. */

import { describe, expect, test } from "bun:test"
import { type GrpcChannel, GrpcCode, GrpcError, type StreamListener } from "@reefkv/rpc"
import { drainNotice, kvrpcpb, type tikvpb } from "@reefkv/wire"
import { BatchLane, type BatchWaiter, type Ticket } from "../../src/store/BatchLane.ts"

interface FakeStream {
  readonly sent: Array<tikvpb.BatchCommandsRequest>
  readonly listener: StreamListener<tikvpb.BatchCommandsResponse>
}

const setUp = (batchMax = 4) => {
  const tasks: Array<() => void> = []
  const streams: Array<FakeStream> = []
  const state = { room: true }
  const channel = {
    bidi: (_: unknown, listener: StreamListener<tikvpb.BatchCommandsResponse>) => {
      const stream: FakeStream = { sent: [], listener }
      streams.push(stream)
      return {
        write: (request: tikvpb.BatchCommandsRequest) => {
          stream.sent.push(request)
          return state.room
        },
        end: () => {},
        cancel: () => {},
        pause: () => {},
        resume: () => {}
      }
    }
  } as unknown as GrpcChannel
  const lane = new BatchLane(channel, (task) => void tasks.push(task), batchMax)
  const log: Array<string> = []
  const send = (name: string): Ticket => {
    const waiter: BatchWaiter = {
      onReply: (reply) => log.push(`${name} ${reply?.case}`),
      onLost: (_, sent) => log.push(`${name} lost${sent ? ", sent" : ""}`)
    }
    const ticket: Ticket = {
      waiter,
      request: { case: "rawGet", value: kvrpcpb.RawGetRequest.create({ cf: name }) },
      id: 0
    }
    lane.send(ticket)
    return ticket
  }
  const turn = () => {
    for (const task of tasks.splice(0)) task()
  }
  const messages = (stream = streams[0]) =>
    stream?.sent.map(({ requests }) =>
      requests.map(({ cmd }) => (cmd?.case === "rawGet" ? cmd.value.cf : "?")).join("")
    )
  const reply = (stream: FakeStream | undefined, ...ids: ReadonlyArray<number>) =>
    stream?.listener.message({
      requestIds: [...ids],
      responses: ids.map(() => ({ cmd: { case: "rawGet", value: kvrpcpb.RawGetResponse.create() } })),
      transportLayerLoad: 0,
      healthFeedback: undefined,
      tikvSendTimeNs: 0n
    })
  return { lane, streams, state, send, turn, messages, reply, log, tasks }
}

describe("a lane", () => {
  test("knows the features of its store only while the stream lasts", () => {
    const { lane, log, send, streams, turn } = setUp()
    send("a")
    turn()
    expect(lane.features).toBe(0)
    const announce = () => streams[0].listener.message({ requestIds: [], responses: [], features: 3 })
    announce()
    expect(lane.features).toBe(3)
    send("b")
    streams[0].listener.ended(undefined)
    announce()
    expect([lane.features, log]).toEqual([0, ["a lost, sent", "b lost"]])
  })

  test("ends a message by the bytes of keys too", () => {
    const { lane, streams, turn } = setUp(128)
    const key = new Uint8Array(1024 * 1024)
    const waiter = { onReply: () => {}, onLost: () => {} }
    for (const request of [
      { case: "rawGet", value: kvrpcpb.RawGetRequest.create({ key }) },
      { case: "batchGet", value: kvrpcpb.BatchGetRequest.create({ keys: [key] }) },
      { case: "scan", value: kvrpcpb.ScanRequest.create({ endKey: key }) },
      { case: "prewrite", value: kvrpcpb.PrewriteRequest.create({ primaryLock: key }) },
      { case: "rawGet", value: kvrpcpb.RawGetRequest.create() }
    ] as const) {
      lane.send({ waiter, request, id: 0 })
    }
    turn()
    expect(streams[0]?.sent.map(({ requests }) => requests.length)).toEqual([1, 1, 1, 1, 1])
  })

  test("sends the requests of one turn in messages of limited size, on one stream", () => {
    const { lane, messages, send, streams, tasks, turn } = setUp()
    for (const name of "abcdefghij") send(name)
    expect(streams.length).toBe(0)
    expect(tasks.length).toBe(1)
    turn()
    expect(messages()).toEqual(["abcd", "efgh", "ij"])
    send("k")
    turn()
    expect(messages()?.at(-1)).toBe("k")
    expect(streams.length).toBe(1)
    expect(lane.waiting).toBe(11)
  })

  test("sends large values in several messages", () => {
    const { lane, streams, turn } = setUp(128)
    const value = new Uint8Array(600_000)
    const waiter: BatchWaiter = { onReply: () => {}, onLost: () => {} }
    for (let id = 0; id < 5; id++) {
      lane.send({ waiter, request: { case: "rawPut", value: kvrpcpb.RawPutRequest.create({ value }) }, id })
    }
    turn()
    expect(streams[0]?.sent.map(({ requests }) => requests.length)).toEqual([2, 2, 1])
  })

  test("matches responses by id, in any order, and ignores unknown ids", () => {
    const { lane, log, reply, send, streams, turn } = setUp()
    for (const name of "abc") send(name)
    turn()
    reply(streams[0], 3, 99, 1)
    reply(streams[0], 3, 2)
    expect(log).toEqual(["c rawGet", "a rawGet", "b rawGet"])
    expect(lane.waiting).toBe(0)
  })

  test("stops while the transport is full, and continues after `writable`", () => {
    const { messages, send, state, streams, turn } = setUp(2)
    state.room = false
    for (const name of "abcde") send(name)
    turn()
    expect(messages()).toEqual(["ab"])
    send("f")
    turn()
    expect(messages()).toEqual(["ab"])
    state.room = true
    streams[0]?.listener.writable?.()
    expect(messages()).toEqual(["ab", "cd", "ef"])
  })

  test("when the stream ends all requests fail, and the next request opens a new stream", () => {
    const { log, messages, reply, send, state, streams, turn } = setUp(2)
    state.room = false
    for (const name of "abcd") send(name)
    turn()
    streams[0]?.listener.ended(new GrpcError({ code: GrpcCode.unavailable, message: "gone" }))
    expect(log).toEqual(["a lost, sent", "b lost, sent", "c lost", "d lost"])
    state.room = true
    send("e")
    turn()
    expect(messages(streams[1])).toEqual(["e"])
    // Late events of the old stream are ignored.
    streams[0]?.listener.ended(undefined)
    streams[0]?.listener.writable?.()
    reply(streams[1], 3)
    expect(log.slice(4)).toEqual(["e rawGet"])
  })

  test("a withdrawn request is not sent, or its response is ignored", () => {
    const { lane, log, messages, reply, send, streams, turn } = setUp()
    const a = send("a")
    send("b")
    expect(lane.withdraw(a)).toBe(false)
    turn()
    expect(messages()).toEqual(["b"])
    const c = send("c")
    turn()
    expect(lane.withdraw(c)).toBe(true)
    reply(streams[0], c.id)
    expect(log).toEqual([])
  })

  test("requests withdrawn while the transport is full are removed from the queue", () => {
    const { lane, messages, send, state, streams, turn } = setUp()
    state.room = false
    send("a")
    turn()
    const kept = send("b")
    for (let i = 0; i < 10_000; i++) lane.withdraw(send("c"))
    expect(lane.waiting).toBeLessThan(2_000)
    state.room = true
    streams[0]?.listener.writable?.()
    expect(messages()).toEqual(["a", "b"])
    expect(lane.withdraw(kept)).toBe(true)
    expect(lane.waiting).toBe(1)
  })

  test("close fails all requests, and all later ones", () => {
    const { lane, log, send, streams, turn } = setUp()
    send("a")
    turn()
    send("b")
    lane.close()
    expect(log).toEqual(["a lost, sent", "b lost"])
    send("c")
    turn()
    expect(log.at(-1)).toBe("c lost")
    expect(streams.length).toBe(1)
  })
})

test("after a drain notice nothing more is sent, and only accepted requests count as sent", () => {
  const { log, send, streams, turn } = setUp()
  send("accepted")
  send("late")
  turn()
  streams[0].listener.message(drainNotice(1))
  send("queued")
  streams[0].listener.writable()
  turn()
  expect(streams[0].sent).toHaveLength(1)
  streams[0].listener.ended(undefined)
  send("on the next stream")
  turn()
  streams[1].listener.ended(undefined)
  expect(log).toEqual(["accepted lost, sent", "late lost", "queued lost", "on the next stream lost, sent"])
})

test("a request that is withdrawn after a drain notice counts as sent if the store has accepted it", () => {
  const { lane, send, streams, turn } = setUp()
  const tickets = [send("accepted"), send("late")]
  turn()
  streams[0].listener.message(drainNotice(1))
  expect(tickets.map((ticket) => lane.withdraw(ticket))).toEqual([true, false])
})
