/** PD's HTTP API on the port of the gRPC services: formats for pd-ctl and dashboards, errors, and changes. */

import { describe, expect, spyOn, test } from "bun:test"
import { connect } from "node:net"
import { etcdBytesMax, schedulerError } from "@reefkv/scheduler"
import { metapb, pdpb, services, shortSizeText } from "@reefkv/wire"
import { Effect } from "effect"
import { configChangeOf } from "../../src/pd/http/configJson.ts"
import { operatorRequestOf } from "../../src/pd/http/operatorJson.ts"
import { durationText } from "../../src/pd/http/regionJson.ts"
import { HTTP_BODY_BYTES_MAX } from "../../src/port/HttpServer.ts"
import { CLUSTER_ID, MEMBER_ID, peer, region, store } from "./memoryScheduler.ts"
import { type Fixture, header, within, withPd } from "./rawClient.ts"

const at = (fixture: Fixture, path: string) => `http://${fixture.server.address}${path}`
const get = async (fixture: Fixture, path: string): Promise<{ status: number; body: unknown }> => {
  const reply = await within(path, fetch(at(fixture, path)))
  return { status: reply.status, body: await reply.json() }
}
const send = async (fixture: Fixture, method: string, path: string, body?: unknown) => {
  const init =
    body === undefined ? { method } : { method, body: typeof body === "string" ? body : JSON.stringify(body) }
  const reply = await within(path, fetch(at(fixture, path), init))
  return { status: reply.status, body: (await reply.json()) as unknown }
}

/** Without `fetch`, which changes a target and hides a body after HEAD. */
const sendAsIs = async ({ server }: Fixture, method: string, target: string) => {
  const socket = connect(server.port, "127.0.0.1")
  socket.write(`${method} ${target} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`)
  const [head = "", body = ""] = Buffer.concat(await socket.toArray())
    .toString()
    .split("\r\n\r\n")
  const [first = "", ...lines] = head.split("\r\n")
  const { date, ...headers } = Object.fromEntries(
    lines.map((line) => line.split(": ")).map(([name, value]) => [name.toLowerCase(), value])
  )
  return { status: Number(first.split(" ")[1]), headers, body }
}

describe("reading", () => {
  test("regions: count, hex upper keys, epoch, peers with role names, leader", () =>
    withPd(async (fixture) => {
      const learner = metapb.Peer.create({ id: 9, storeId: 2, role: metapb.PeerRole.Learner })
      fixture.memory.setRegions([region(2, "", "az\u007f", [peer(3, 1), learner]), region(4, "az\u007f", "")])
      const { status, body } = await get(fixture, "/pd/api/v1/regions")
      expect(status).toBe(200)
      expect(body).toMatchObject({
        count: 2,
        regions: [
          {
            id: 2,
            start_key: "",
            end_key: "617A7F",
            epoch: { conf_ver: 1, version: 1 },
            peers: [
              { id: 3, store_id: 1, role_name: "Voter" },
              { id: 9, store_id: 2, role: 1, role_name: "Learner", is_learner: true }
            ],
            leader: { id: 3, store_id: 1, role_name: "Voter" },
            approximate_size: 3,
            approximate_keys: 42
          },
          { id: 4, start_key: "617A7F", end_key: "" }
        ]
      })
      expect((await get(fixture, "/pd/api/v1/regions/count")).body).toEqual({ count: 2 })
      expect((await get(fixture, "/pd/api/v1/regions/store/2")).body).toMatchObject({ count: 1 })
      expect((await get(fixture, "/pd/api/v1/regions/key?key=b&limit=5")).body).toMatchObject({ count: 1 })
    }))

  test("one region by id, by plain key, by hex key; null for an unknown one", () =>
    withPd(async (fixture) => {
      fixture.memory.setRegions([region(2, "", "m"), region(4, "m", "")])
      expect((await get(fixture, "/pd/api/v1/region/id/4")).body).toMatchObject({ id: 4 })
      expect((await get(fixture, "/pd/api/v1/region/key/a%2Fb")).body).toMatchObject({ id: 2 })
      expect((await get(fixture, "/pd/api/v1/region/key/6D00?format=hex")).body).toMatchObject({ id: 4 })
      expect(await get(fixture, "/pd/api/v1/region/id/99")).toEqual({ status: 200, body: null })
      expect((await get(fixture, "/pd/api/v1/region/id/x")).status).toBe(400)
      expect((await get(fixture, "/pd/api/v1/region/key/xyz?format=hex")).status).toBe(400)
    }))

  test("keys are percent-encoded bytes, in the path and in the query, and + is a space", () =>
    withPd(async (fixture) => {
      const bounds = ["", "2e", "2f", "6120", "6121", "748001", "748002", "74ef", ""].map((key) =>
        Buffer.from(key, "hex")
      )
      fixture.memory.setRegions(
        bounds.slice(1).map((endKey, i) => {
          const made = region(i + 1, "", "")
          return { ...made, startKey: bounds[i], endKey }
        })
      )
      const asked = async (path: string) => {
        const { body, status } = await sendAsIs(fixture, "GET", `/pd/api/v1/${path}`)
        const found = JSON.parse(body)
        return status === 200 ? (found.regions ?? [found]).map(({ start_key }) => start_key).join() : status
      }
      const starts = {
        "t%80%01%05": "748001",
        "t%ef": "74EF",
        "%2E": "2E",
        "%2e%2E": "2E",
        "a+b": "6120",
        "a%2Bb": "6121",
        "a%zz": 400,
        "%": 400
      }
      for (const [key, start] of Object.entries(starts)) {
        expect([key, await asked(`region/key/${key}`), await asked(`regions/key?limit=1&key=${key}`)]).toEqual([
          key,
          start,
          start
        ])
      }
      expect(await asked("regions/key?end_key=t%80%02&key=t%80%01")).toBe("748001")
      for (const limit of ["-1", "0", ""])
        expect(await asked(`regions/key?key=t%80%01&limit=${limit}`)).toBe("748001,748002,74EF")
    }))

  test("HEAD has the status and the headers of GET without a body, also for streams; OPTIONS and 405 list the methods", () =>
    withPd(async (fixture) => {
      for (const path of ["/pd/api/v1/version", "/pd/api/v1/region/id/x", "/nothing", "/dashboard", "/dashboard/"]) {
        expect(await sendAsIs(fixture, "HEAD", path)).toEqual({ ...(await sendAsIs(fixture, "GET", path)), body: "" })
      }
      for (const path of ["/events", "/dashboard/api/live"]) {
        const stream = { status: 200, headers: { "content-type": "text/event-stream" }, body: "" }
        expect(await sendAsIs(fixture, "HEAD", path)).toMatchObject(stream)
      }
      for (const [path, allow] of Object.entries({
        "/metrics": "GET, HEAD, OPTIONS",
        "/pd/api/v1/operators/records": "GET, DELETE, HEAD, OPTIONS",
        "/dashboard/": "GET, HEAD, OPTIONS",
        "/dashboard/api/keys": "POST, OPTIONS"
      })) {
        expect(await sendAsIs(fixture, "OPTIONS", path)).toMatchObject({ status: 204, headers: { allow }, body: "" })
        expect(await sendAsIs(fixture, "PUT", path)).toMatchObject({ status: 405, headers: { allow } })
      }
    }))

  test("etcd's /version, and its /health with the alarm of a full server", () =>
    withPd(async (fixture) => {
      const asked = (path: string) => sendAsIs(fixture, "GET", path)
      expect((await asked("/version")).body).toBe('{"etcdserver":"3.5.15","etcdcluster":"3.5.0"}')
      const healthy = { status: 200, body: '{"health":"true","reason":""}' }
      expect(await asked("/health")).toMatchObject(healthy)
      spyOn(fixture.memory.service.etcd, "liveBytes").mockReturnValue(etcdBytesMax)
      expect(await asked("/health")).toMatchObject({ status: 503, body: '{"health":"false","reason":"ALARM NOSPACE"}' })
      expect(await asked("/health?exclude=NOSPACE")).toMatchObject(healthy)
    }))

  test("stores: count, store and status in PD's names and units", () =>
    withPd(async (fixture) => {
      const stats = pdpb.StoreStats.create({
        storeId: 1,
        capacity: 1536 * 1024 * 1024,
        available: 1024 ** 3,
        startTime: 1_700_000_000
      })
      await fixture.client.unary(
        services.PD.methods.StoreHeartbeat,
        pdpb.StoreHeartbeatRequest.create({ header, stats })
      )
      const { body } = await get(fixture, "/pd/api/v1/stores")
      expect(body).toMatchObject({
        count: 1,
        stores: [
          {
            store: { id: 1, address: store(1).address, version: "8.5.0", state_name: "Up" },
            status: {
              capacity: "1.5GiB",
              available: "1GiB",
              // Until the last heartbeat, so that it does not rise while the store is dead.
              uptime: "1s",
              leader_count: 1,
              region_count: 1,
              start_ts: "2023-11-14T22:13:20.000Z"
            }
          }
        ]
      })
      expect((await get(fixture, "/pd/api/v1/store/1")).body).toMatchObject({ store: { id: 1 } })
      expect(await get(fixture, "/pd/api/v1/store/8")).toEqual({ status: 404, body: "store 8 not found" })
    }))

  test("ids of 64 bits are JSON numbers with all digits, as in PD", () =>
    withPd(async (fixture) => {
      const body = await (await within("members", fetch(at(fixture, "/pd/api/v1/members")))).text()
      expect(body).toContain(`"cluster_id": ${CLUSTER_ID}`)
      expect(body).toContain(`"member_id": ${MEMBER_ID}`)
    }))

  test("min-resolved-ts: what stores reported, for the cluster or for some stores; 2^64 - 1 for an unknown store", () =>
    withPd(async (fixture) => {
      const textOf = async (query: string) =>
        (await (await fetch(at(fixture, `/pd/api/v1/min-resolved-ts${query}`))).text()).replaceAll(/\s/g, "")
      const report = { header, storeId: 1, minResolvedTs: 449_000_000_000_000_001n }
      await fixture.client.unary(services.PD.methods.ReportMinResolvedTS, report)
      expect(await textOf("")).toContain('"min_resolved_ts":0')
      // As text: JavaScript's numbers cannot hold these timestamps.
      const some = await textOf("?scope=1,4")
      expect(some).toContain('"min_resolved_ts":449000000000000001')
      expect(some).toContain('"stores_min_resolved_ts":{"1":449000000000000001,"4":18446744073709551615}')
      expect(await textOf("?scope=cluster")).toContain('"stores_min_resolved_ts":{"1":449000000000000001}')
      expect((await get(fixture, "/pd/api/v1/min-resolved-ts?scope=one")).status).toBe(400)
    }))

  test("members, leader, version, status, health, config, schedulers", () =>
    withPd(async (fixture) => {
      const url = `http://${fixture.server.address}`
      expect((await get(fixture, "/pd/api/v1/members")).body).toMatchObject({
        members: [{ name: "pd-test", client_urls: [url] }],
        leader: { name: "pd-test" },
        etcd_leader: { name: "pd-test" }
      })
      expect((await get(fixture, "/pd/api/v1/leader")).body).toMatchObject({ client_urls: [url] })
      expect((await get(fixture, "/pd/api/v1/version")).body).toEqual({ version: "v8.5.0" })
      expect((await get(fixture, "/pd/api/v1/status")).body).toMatchObject({ version: "v8.5.0", is_bootstrapped: true })
      expect((await get(fixture, "/pd/api/v1/health")).body).toMatchObject([{ name: "pd-test", health: true }])
      expect((await get(fixture, "/pd/api/v1/config")).body).toMatchObject({
        replication: { "max-replicas": 3 },
        schedule: { "leader-schedule-limit": 4, "max-store-down-time": "30m0s" }
      })
      expect((await get(fixture, "/pd/api/v1/schedulers")).body).toEqual([
        "balance-leader-scheduler",
        "balance-region-scheduler"
      ])
      expect((await fetch(at(fixture, "/pd/api/v1/ping"))).status).toBe(200)
    }))

  test("the scheduler is ready as long as it allocates timestamps", () =>
    withPd(async (fixture) => {
      expect(await get(fixture, "/ready")).toEqual({ status: 200, body: { ready: true } })
      fixture.memory.failure = schedulerError("unavailable", "the disk is gone")
      const reasons = ["no timestamp can be allocated: the disk is gone"]
      expect(await get(fixture, "/ready")).toEqual({ status: 503, body: { ready: false, reasons } })
    }))

  test("metrics: Prometheus text under PD's names", () =>
    withPd(async (fixture) => {
      const reply = await fetch(at(fixture, "/metrics"))
      expect(reply.headers.get("content-type")).toContain("text/plain")
      const text = await reply.text()
      expect(text).toContain('pd_cluster_status{type="store_up_count",engine="tikv",store="1"} 1\n')
      expect(text).toContain('pd_cluster_status{type="region_count",engine="tikv",store="1"} 1\n')
      expect(text).toContain(
        `pd_scheduler_store_status{address="${store(1).address}",store="1",type="leader_count"} 1\n`
      )
      expect(text).toContain('pd_regions_status{type="miss-peer-region-count"} 1\n')
      expect(text).toContain("reefkv_regions_without_quorum 0\n")
      expect(text).toContain('reefkv_cluster_problems{kind="too-few-stores",severity="warning"} 0\n')
      expect(text).toMatch(/reefkv_port_connections_total\{kind="http"\} [1-9]/)
      for (const line of text.trim().split("\n")) {
        expect(line).toMatch(/^(#.*|[a-z_]+(\{[^}]*\})? -?[0-9.e+-]+)$/)
      }
    }))

  test("before the bootstrap stores and regions fail with a clear error; members work", () =>
    withPd(
      async (fixture) => {
        expect(await get(fixture, "/pd/api/v1/stores")).toEqual({
          status: 500,
          body: "TiKV cluster not bootstrapped, please start TiKV first"
        })
        expect((await get(fixture, "/pd/api/v1/regions")).status).toBe(500)
        expect((await get(fixture, "/pd/api/v1/members")).status).toBe(200)
      },
      { bootstrap: false }
    ))
})

describe("changing", () => {
  test("operators are created, listed, read and cancelled", () =>
    withPd(async (fixture) => {
      const made = await send(fixture, "POST", "/pd/api/v1/operators", {
        name: "transfer-leader",
        region_id: 2,
        to_store_id: 3
      })
      expect(made).toEqual({ status: 200, body: "The operator is created." })
      const shown = (await get(fixture, "/pd/api/v1/operators")).body
      expect(shown).toEqual([expect.stringContaining("admin-transfer-leader (kind:admin,region, region:2")])
      expect((await get(fixture, "/pd/api/v1/operators/2")).body).toContain("status: RUNNING, operator: ")
      expect((await get(fixture, "/pd/api/v1/operators?object=1")).body).toMatchObject([
        { region_id: 2, status: "RUNNING" }
      ])
      expect((await send(fixture, "DELETE", "/pd/api/v1/operators/2")).status).toBe(200)
      expect((await send(fixture, "DELETE", "/pd/api/v1/operators/2")).status).toBe(404)
      expect((await get(fixture, "/pd/api/v1/operators/2")).status).toBe(404)
      expect(await get(fixture, "/pd/api/v1/operators/records")).toEqual({ status: 200, body: [] })
    }))

  test("a store is removed, restored, and removed by force; a tombstone is not listed", () =>
    withPd(async (fixture) => {
      expect((await send(fixture, "DELETE", "/pd/api/v1/store/1")).body).toBe("The store is set as Offline.")
      expect((await get(fixture, "/pd/api/v1/store/1")).body).toMatchObject({ store: { state_name: "Offline" } })
      expect((await send(fixture, "POST", "/pd/api/v1/store/1/state?state=Up")).status).toBe(200)
      expect((await get(fixture, "/pd/api/v1/store/1")).body).toMatchObject({ store: { state_name: "Up" } })
      expect((await send(fixture, "DELETE", "/pd/api/v1/store/1?force")).body).toBe("The store is set as Tombstone.")
      expect((await send(fixture, "DELETE", "/pd/api/v1/store/1")).status).toBe(410)
      expect((await send(fixture, "DELETE", "/pd/api/v1/store/9")).status).toBe(404)
      expect((await get(fixture, "/pd/api/v1/stores")).body).toMatchObject({ count: 0 })
      expect((await get(fixture, "/pd/api/v1/stores?state=2")).body).toMatchObject({ count: 1 })
    }))

  test("the configuration changes with pd-ctl's names; one invalid value rejects all changes", () =>
    withPd(async (fixture) => {
      const config = "/pd/api/v1/config"
      expect(
        (await send(fixture, "POST", config, { "max-replicas": 5, "schedule.max-store-down-time": "1h" })).status
      ).toBe(200)
      expect((await get(fixture, config)).body).toMatchObject({
        replication: { "max-replicas": 5 },
        schedule: { "max-store-down-time": "1h0m0s" }
      })
      const unknown = await send(fixture, "POST", config, { "max-replicas": 1, "no-such": 1 })
      expect(unknown).toEqual({ status: 400, body: 'unknown configuration item "no-such"' })
      expect((await send(fixture, "POST", config, { "max-replicas": "three" })).status).toBe(400)
      expect((await send(fixture, "POST", config, { "max-replicas": 0 })).status).toBe(400)
      expect((await get(fixture, config)).body).toMatchObject({ replication: { "max-replicas": 5 } })
    }))

  test("sizes are in MiB and location labels are one text, as in PD", () =>
    withPd(async (fixture) => {
      const config = "/pd/api/v1/config"
      await send(fixture, "POST", `${config}/schedule`, { "max-merge-region-size": 5, "split-merge-interval": "1h" })
      await send(fixture, "POST", `${config}/replicate`, { "location-labels": "zone, host", "isolation-level": "zone" })
      expect((await get(fixture, config)).body).toMatchObject({
        schedule: { "max-merge-region-size": 5, "split-merge-interval": "1h0m0s" },
        replication: { "location-labels": "zone,host", "isolation-level": "zone" }
      })
      expect(await (await fetch(at(fixture, "/metrics"))).text()).toContain(
        'pd_config_status{type="max-merge-region-size"} 5'
      )
    }))

  test("schedulers are disabled and enabled", () =>
    withPd(async (fixture) => {
      expect((await send(fixture, "DELETE", "/pd/api/v1/schedulers/balance-region-scheduler")).status).toBe(200)
      expect((await get(fixture, "/pd/api/v1/schedulers")).body).toEqual(["balance-leader-scheduler"])
      expect((await send(fixture, "DELETE", "/pd/api/v1/schedulers/balance-region-scheduler")).status).toBe(404)
      expect((await send(fixture, "POST", "/pd/api/v1/schedulers", { name: "balance-region-scheduler" })).status).toBe(
        200
      )
      expect((await send(fixture, "POST", "/pd/api/v1/schedulers", { nom: 1 })).status).toBe(400)
    }))
})

describe("errors", () => {
  test("bad JSON, unknown paths, wrong methods, unknown operators, oversized bodies: each a clear 4xx", () =>
    withPd(async (fixture) => {
      const operators = "/pd/api/v1/operators"
      const cases: ReadonlyArray<readonly [number, RegExp, Promise<{ status: number; body: unknown }>]> = [
        [400, /not JSON/, send(fixture, "POST", operators, "{name:")],
        [400, /missing operator name/, send(fixture, "POST", operators, [])],
        [
          400,
          /unknown operator "explode"; expected one of transfer-leader/,
          send(fixture, "POST", operators, { name: "explode" })
        ],
        [400, /bad add-peer operator/, send(fixture, "POST", operators, { name: "add-peer", region_id: 2 })],
        [
          404,
          /region 77 not found/,
          send(fixture, "POST", operators, { name: "add-peer", region_id: 77, store_id: 1 })
        ],
        [404, /unknown path \/pd\/api\/v1\/nope/, get(fixture, "/pd/api/v1/nope")],
        [405, /supported: GET, POST/, send(fixture, "PUT", operators, {})],
        [413, /larger than/, send(fixture, "POST", operators, "x".repeat(HTTP_BODY_BYTES_MAX + 1))]
      ]
      for (const [status, words, reply] of cases) {
        const { status: found, body } = await reply
        expect(String(body)).toMatch(words)
        expect(found).toBe(status)
      }
    }))

  test("an invalid request line gets status 400, and the port keeps working", () =>
    withPd(async (fixture) => {
      const said = await within(
        "a close",
        new Promise<string>((resolve) => {
          const socket = connect(fixture.server.port, "127.0.0.1", () => socket.write("GET nonsense\r\n\r\n"))
          let all = ""
          socket.on("data", (chunk) => {
            all += chunk.toString("latin1")
          })
          socket.on("close", () => resolve(all))
        })
      )
      expect(said).toStartWith("HTTP/1.1 400")
      expect((await get(fixture, "/pd/api/v1/version")).status).toBe(200)
    }))

  test("two requests on one kept-alive connection are both answered", () =>
    withPd(async (fixture) => {
      const said = await within(
        "two replies",
        new Promise<string>((resolve) => {
          const request = "GET /pd/api/v1/version HTTP/1.1\r\nHost: x\r\n"
          const socket = connect(fixture.server.port, "127.0.0.1", () => socket.write(`${request}\r\n`))
          let all = ""
          let asked = false
          socket.on("data", (chunk) => {
            all += chunk.toString("latin1")
            if (!asked && all.includes("v8.5.0")) {
              asked = true
              socket.write(`${request}Connection: close\r\n\r\n`)
            }
          })
          socket.on("close", () => resolve(all))
        })
      )
      expect(said.match(/HTTP\/1\.1 200/g)).toHaveLength(2)
    }))
})

describe("forms", () => {
  test("split-region: keys are hex and belong to policy usekey", () => {
    const split = (body: object) => operatorRequestOf({ name: "split-region", region_id: 2, ...body })
    expect(split({ policy: "usekey", keys: ["6162"] })).toMatchObject({
      success: { kind: "split-region", regionId: 2, policy: "usekey", keys: [new Uint8Array([0x61, 0x62])] }
    })
    expect(split({})).toMatchObject({ success: { policy: "approximate", keys: [] } })
    expect(split({ policy: "usekey", keys: ["zz"] })).toMatchObject({ failure: 'split key "zz" is not hex' })
    expect(split({ policy: "usekey" })).toMatchObject({ failure: expect.stringContaining("policy is usekey") })
    expect(split({ policy: "scan", keys: ["61"] })).toMatchObject({
      failure: expect.stringContaining("policy is usekey")
    })
  })

  test("sizes and durations have PD's format", () => {
    expect([0, 1023, 1536, 100 * 1024 ** 3].map(shortSizeText)).toEqual(["0B", "1023B", "1.5KiB", "100GiB"])
    expect([0, 1_500, 61_000, 1_800_000, 3_661_000].map(durationText)).toEqual([
      "0s",
      "1.5s",
      "1m1s",
      "30m0s",
      "1h1m1s"
    ])
  })

  test("configuration bodies that are not an object or have a wrong type are rejected with the reason", () => {
    expect(configChangeOf([1])).toMatchObject({ failure: expect.stringContaining("JSON object") })
    expect(configChangeOf({ "halt-scheduling": 1 })).toMatchObject({
      failure: expect.stringContaining("halt-scheduling")
    })
    expect(configChangeOf({ "max-store-down-time": "soon" })).toMatchObject({
      failure: expect.stringContaining("duration")
    })
    expect(configChangeOf({ "operator-resend-ms": 100 })).toMatchObject({ success: { operatorResendMs: 100 } })
  })
})

test("closing the server ends HTTP connections that are kept alive", async () => {
  let closed: Promise<void> | undefined
  await withPd(async (fixture) => {
    const socket = connect(fixture.server.port, "127.0.0.1")
    closed = new Promise((resolve) => socket.on("close", () => resolve()))
    socket.on("error", () => {})
    await new Promise<void>((resolve) =>
      socket.once("data", () => resolve()).write("GET /pd/api/v1/ping HTTP/1.1\r\nHost: x\r\n\r\n")
    )
    await Effect.runPromise(Effect.void)
  })
  await within("the connection's end", closed ?? Promise.reject(new Error("no connection")))
})
