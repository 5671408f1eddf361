/** Three members with TLS in this process, on real ports: what followers answer, forward and refuse. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { connect } from "node:http2"
import { request } from "node:https"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { engineFactory } from "@reefkv/engine-memory"
import { GrpcCode, type GrpcError, loadIssuer, makeGrpcChannel, makeTls, Security, type Tls } from "@reefkv/rpc"
import { etcdserverpb, grouppb, pdpb, services } from "@reefkv/wire"
import { Deferred, Effect, Exit, Layer, Logger, Schedule, Scope } from "effect"
import { Client } from "../../src/access/Client.ts"
import { Clients } from "../../src/access/Clients.ts"
import { PortAccess } from "../../src/access/PortAccess.ts"
import { layerInDirectory } from "../../src/memberServer.ts"
import { listen } from "../../src/port/OnePort.ts"

const { Cluster, Group, KV, Maintenance, PD, Tikv, Watch } = services
const host = "127.0.0.1"
const key = Buffer.from("key")

/** Elections take their time. */
const eventually = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.retry(effect, { schedule: Schedule.spaced(50), times: 600 })

const http = (tls: Tls, address: string, method: string, path: string, headers = {}) =>
  Effect.callback<{ status: number | undefined; body: string }, Error>((resume) => {
    const { ca, cert, key } = tls.current()
    request(`https://${address}${path}`, { method, headers, ca, cert, key, agent: false }, async (response) => {
      const body = Buffer.concat(await response.toArray()).toString()
      resume(Effect.succeed({ status: response.statusCode, body }))
    })
      .on("error", (error) => resume(Effect.fail(error)))
      .end()
  })

/** Returns the gRPC status of GetMembers. A GrpcChannel cannot set its user agent. */
const statusForPython = (tls: Tls, address: string) =>
  Effect.callback<number, Error>((resume) => {
    const { ca, cert, key } = tls.current()
    const session = connect(`https://${address}`, { ca, cert, key })
    const headers = { "content-type": "application/grpc", te: "trailers", "user-agent": "tonic/0.9.2" }
    const onHeaders = ({ "grpc-status": status }) => {
      if (status === undefined) return
      session.close()
      resume(Effect.succeed(Number(status)))
    }
    session
      .request({ ":method": "POST", ":path": PD.methods.GetMembers.path, ...headers })
      .on("response", onHeaders)
      .on("trailers", onHeaders)
      .on("error", (error) => resume(Effect.fail(error)))
      .resume()
      .end(Buffer.alloc(5))
  })

const certificates = Effect.fnUntraced(function* (folder: string) {
  const { issue, makeAuthority } = yield* Effect.promise(loadIssuer)
  const authority = yield* Effect.promise(() => makeAuthority("ours", 1))
  const written = (name: string, text: string) => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const tlsOf = Effect.fnUntraced(function* (name: string) {
    const { cert, key } = yield* Effect.promise(() => issue(authority, { name, hosts: [host], days: 1 }))
    const ca = written("ca.pem", authority.cert)
    return yield* makeTls({ ca, cert: written(`${name}.pem`, cert), key: written(`${name}-key.pem`, key) })
  })
  return yield* Effect.all({ server: tlsOf("server"), admin: tlsOf("admin"), app: tlsOf("app") })
})

const rules = {
  allowedNames: undefined,
  tokenKeys: undefined,
  certificates: new Map([
    ["server", Client.ofCertificate("server", { server: true })],
    ["admin", Client.ofCertificate("admin", { admin: true })],
    ["app", Client.ofCertificate("app", {})]
  ])
}

const startGroup = Effect.gen(function* () {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-group-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  const tls = yield* certificates(folder)
  const free = () => listen({ host, port: 0, onGrpc: () => {}, onHttp: () => {} })
  const ports = yield* Effect.scoped(Effect.forEach(["a", "b", "c"], free))
  const seats = ports.map(({ port }, i) => ({ name: "abc"[i]!, address: `${host}:${port}`, port }))
  const members = yield* Effect.forEach(
    seats,
    Effect.fnUntraced(function* (seat) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const options = { host, port: seat.port, seat, initialMembers: seats }
      yield* Layer.buildWithScope(
        layerInDirectory(options, engineFactory, { directory: join(folder, seat.name) }),
        scope
      ).pipe(
        Effect.provideService(Security, { tls: tls.server }),
        Effect.provideService(PortAccess, { clients: new Clients(() => rules, Date.now) })
      )
      const as = (own: Tls) => Effect.provideService(makeGrpcChannel(seat.address), Security, { tls: own })
      return { ...seat, scope, admin: yield* as(tls.admin), app: yield* as(tls.app) }
    }),
    { concurrency: "unbounded" }
  )
  return { members, seats, tls }
})

const program = Effect.gen(function* () {
  const { members, seats, tls } = yield* startGroup
  type Member = (typeof members)[number]
  const listOf = ({ app }: Member) => app.unary(PD.methods.GetMembers, pdpb.GetMembersRequest.create())
  const ledAt = (member: Member) =>
    eventually(Effect.filterOrFail(listOf(member), ({ leader }) => leader !== undefined))

  // A follower lists the members, and refuses PD's other calls.
  const { header: known, leader: named } = yield* ledAt(members[0]!)
  const leader = members.find(({ name }) => name === named?.name)!
  const [follower, third] = members.filter((one) => one !== leader) as [Member, Member]
  const list = yield* ledAt(follower)
  expect(list.members.map(({ clientUrls }) => clientUrls)).toEqual(seats.map(({ address }) => [`https://${address}`]))
  const header = pdpb.RequestHeader.create({ clusterId: known!.clusterId })
  const minTs = ({ app }: Member) => app.unary(PD.methods.GetMinTS, pdpb.GetMinTSRequest.create({ header }))
  expect(yield* Effect.flip(minTs(follower))).toMatchObject({ code: GrpcCode.unavailable, message: "not leader" })
  const before = (yield* eventually(minTs(leader))).timestamp!
  const through = (address: string) =>
    follower.app.unary(PD.methods.GetMinTS, pdpb.GetMinTSRequest.create({ header }), {
      headers: { "pd-forwarded-host": `https://${address}` }
    })
  expect((yield* eventually(through(leader.address))).timestamp!.physical).toBeGreaterThanOrEqual(before.physical)
  expect((yield* Effect.flip(through(third.address))).message).toBe("not leader")

  // Only a server may speak Raft, greet or join. Forwarding does not raise a client's rights.
  const put = etcdserverpb.PutRequest.create({ key, value: key })
  const raftEnded = yield* Deferred.make<GrpcError | undefined>()
  const ended = (to: typeof raftEnded) => (error?: GrpcError) => void Deferred.doneUnsafe(to, Effect.succeed(error))
  leader.admin.bidi(Tikv.methods.BatchRaft, { message: () => {}, ended: ended(raftEnded) }).end()
  const denials = [
    yield* Deferred.await(raftEnded),
    yield* Effect.flip(leader.admin.unary(Group.methods.Hello, grouppb.HelloRequest.create())),
    yield* Effect.flip(leader.admin.unary(Group.methods.Join, grouppb.JoinRequest.create())),
    yield* Effect.flip(follower.app.unary(KV.methods.Put, put))
  ]
  expect(denials.map((error) => error?.code)).toEqual(denials.map(() => GrpcCode.permissionDenied))
  const resign = "/pd/api/v1/leader/resign"
  expect((yield* http(tls.app, follower.address, "POST", resign)).status).toBe(403)
  expect((yield* http(tls.admin, follower.address, "POST", resign, { origin: "https://example.org" })).status).toBe(403)

  // A follower forwards etcd's calls and HTTP. A watch ends with the term, and resumes by revision.
  const watch = Effect.fnUntraced(function* ({ admin }: Member, startRevision: number) {
    const event = yield* Deferred.make<number | undefined>()
    const end = yield* Deferred.make<GrpcError | undefined>()
    const stream = admin.bidi(Watch.methods.Watch, {
      message: ({ events: [first] }) => first && Deferred.doneUnsafe(event, Effect.succeed(first.kv?.modRevision)),
      ended: ended(end)
    })
    const value = etcdserverpb.WatchCreateRequest.create({ key, startRevision })
    stream.write({ requestUnion: { case: "createRequest", value } })
    return { first: Deferred.await(event), end: Deferred.await(end) }
  })
  const { revision } = (yield* follower.admin.unary(KV.methods.Put, put)).header!
  const watching = yield* watch(follower, revision)
  expect(yield* watching.first).toBe(revision)
  const succeeds = (...args: Parameters<typeof http>) =>
    eventually(Effect.filterOrFail(http(...args), ({ status }) => status === 200))
  yield* succeeds(tls.app, follower.address, "GET", "/ready")
  expect((yield* http(tls.app, follower.address, "GET", "/metrics")).body).toContain("etcd_server_is_leader 0")
  yield* succeeds(tls.admin, follower.address, "POST", `/pd/api/v1/leader/transfer/${third.name}`)
  expect((yield* watching.end)?.code).toBe(GrpcCode.unavailable)
  expect((yield* succeeds(tls.admin, leader.address, "GET", "/pd/api/v1/leader")).body).toContain(third.address)
  const second = (yield* eventually(leader.admin.unary(KV.methods.Put, put))).header!.revision
  expect(yield* (yield* watch(follower, revision + 1)).first).toBe(second)

  // etcd's tools change the group through any member.
  const { MemberAdd, MemberRemove } = Cluster.methods
  const { MoveLeader, Status } = Maintenance.methods
  const idOf = (one: Member) => list.members.find(({ name }) => name === one.name)!.memberId
  const refusals = yield* Effect.all(
    [
      follower.app.unary(MemberRemove, { id: idOf(leader) }),
      follower.admin.unary(MemberRemove, { id: 1n }),
      follower.admin.unary(MoveLeader, { targetID: 1n }),
      follower.admin.unary(MemberAdd, { peerURLs: [`https://${leader.address}`], isLearner: false }),
      follower.admin.unary(MemberAdd, { peerURLs: ["nonsense"], isLearner: false })
    ].map(Effect.flip)
  )
  expect(refusals.map(({ code, message }) => (code === GrpcCode.permissionDenied ? "denied" : message))).toEqual([
    "denied",
    "etcdserver: member not found",
    "etcdserver: bad leader transferee",
    "etcdserver: Peer URLs already exists",
    "etcdserver: given member URLs are invalid"
  ])
  for (const to of [leader, third]) {
    yield* eventually(follower.admin.unary(MoveLeader, { targetID: idOf(to) }))
    const status = yield* eventually(follower.admin.unary(Status, {}))
    expect([status.header?.memberId, status.leader]).toEqual([idOf(follower), idOf(to)])
  }

  // The leader stops, and is removed.
  yield* Scope.close(third.scope, Exit.void)
  const after = (yield* eventually(Effect.firstSuccessOf([minTs(leader), minTs(follower)]))).timestamp!
  expect(after.physical).toBeGreaterThan(before.physical)
  yield* succeeds(tls.admin, follower.address, "DELETE", `/pd/api/v1/members/name/${third.name}`)
  const left = JSON.parse((yield* succeeds(tls.app, follower.address, "GET", "/pd/api/v1/members")).body)
  expect(left.members.map(({ name }: Member) => name)).toEqual([leader.name, follower.name].sort())
})

test("followers list the members, refuse PD's calls and forward the rest, within each client's rights", () =>
  Effect.runPromise(program.pipe(Effect.scoped, Effect.provide(Logger.layer([])))))

test("without a leader, GetMembers fails for client-py, which cannot reconnect after a list without one", () =>
  Effect.gen(function* () {
    const { members, tls } = yield* startGroup
    const [last, ...others] = members
    const list = last.app.unary(PD.methods.GetMembers, pdpb.GetMembersRequest.create())
    yield* eventually(Effect.filterOrFail(statusForPython(tls.app, last.address), (status) => status === 0))
    for (const { scope } of others) yield* Scope.close(scope, Exit.void)
    yield* eventually(Effect.filterOrFail(list, ({ leader }) => leader === undefined))
    expect(yield* statusForPython(tls.app, last.address)).toBe(GrpcCode.unavailable)
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise))

test("a leader does not stop within the second in which client-rust cannot reconnect", () =>
  Effect.gen(function* () {
    const { members, tls } = yield* startGroup
    const list = members[0].app.unary(PD.methods.GetMembers, pdpb.GetMembersRequest.create())
    const named = yield* eventually(Effect.filterOrFail(list, ({ leader }) => leader !== undefined))
    const leader = members.find(({ name }) => name === named.leader.name)
    const connect = ({ address }) =>
      eventually(Effect.filterOrFail(statusForPython(tls.app, address), (status) => status === 0))
    const beforeMs = performance.now()
    yield* connect(leader)
    yield* Scope.close(leader.scope, Exit.void)
    expect(performance.now() - beforeMs).toBeGreaterThan(1_000)
    for (const member of members) if (member !== leader) yield* connect(member)
  }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise))
