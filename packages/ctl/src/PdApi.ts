/**
 * A client for the part of the scheduler's HTTP API that this tool uses: PD's API and `/status`. Responses are
 * validated against schemas, so that an unexpected format gives a clear error. Error messages from the server are shown
 * unchanged.
 */
import { connectionProblem, Security, tokenFlagNeedsTls } from "@reefkv/rpc"
import type { ApiVersion } from "@reefkv/wire"
import { hasTiflashLabel, isUnknownPath } from "@reefkv/wire"
import { Effect, Inspectable, Option, Predicate, Schema } from "effect"
import { HttpBody, HttpClient, HttpClientRequest } from "effect/http"
import { CtlError } from "./CtlError.ts"
import { firstAnswer } from "./firstAnswer.ts"
import * as formats from "./pdFormats.ts"
import { askStore } from "./StoreApi.ts"

/** The timeout of a request to PD. */
const ANSWER_MS = 10_000
/** The timeout of a request to a store's status port, which may be unreachable from here. */
const STATUS_ANSWER_MS = 1_000
/**
 * Stores are asked one after another at this interval until one answers. After STAGGERED_STORES_MAX stores, all
 * remaining stores are asked at once.
 */
const NEXT_STORE_MS = 25
const STAGGERED_STORES_MAX = 8

/** A request to add an operator. The field names are the same as in pd-ctl. */
export type OperatorRequest =
  | { readonly name: "transfer-leader"; readonly region_id: number; readonly to_store_id: number }
  | { readonly name: "add-peer" | "remove-peer"; readonly region_id: number; readonly store_id: number }
  | { readonly name: "merge-region"; readonly source_region_id: number; readonly target_region_id: number }
  | { readonly name: "scatter-region"; readonly region_id: number }

/** Recognizes the response that Go's HTTP server, and therefore TiKV's PD, sends for an unknown path. */
const isPdsUnknownPath = (status: number, text: string): boolean =>
  status === 404 && text.trim() === "404 page not found"
const underPd = new CtlError({
  message: "this command needs ReefKV's servers, and the scheduler is TiKV's PD: use pd-ctl or tikv-ctl"
})

export const holdsKeys = ({ store }: formats.PdStore): boolean => !hasTiflashLabel(store.labels ?? [])

const schedulerHint = "is a scheduler running there? (--pd host:port, or REEFKV_PD)"

type Send = (endpoint: string) => HttpClientRequest.HttpClientRequest

export const addressesIn = (endpoints: string): ReadonlyArray<string> =>
  endpoints
    .split(",")
    .map((one) => one.trim().replace(/\/+$/, ""))
    .filter((one) => one !== "")

/**
 * Creates the client. `endpoints` is a comma-separated list of scheduler addresses, and the first scheduler that
 * answers is used. If none answers, `hint` is appended to the error message.
 */
export const makePdApi = Effect.fnUntraced(function* (endpoints: string, hint: string = schedulerHint) {
  const http = yield* HttpClient.HttpClient
  const addresses = addressesIn(endpoints)
  const { tls, token } = yield* Security
  const usesTls = tls !== undefined
  const scheme = usesTls ? "https" : "http"
  const unanswered = (why: string) => new CtlError({ message: why, reason: "unavailable" })

  const exchange = Effect.fnUntraced(function* (address: string, send: Send) {
    const request = send(/^https?:\/\//.test(address) ? address : `${scheme}://${address}`)
    const response = yield* http.execute(request).pipe(
      Effect.mapError((error) => {
        const problem = connectionProblem(Inspectable.toStringUnknown(error), usesTls)
        return problem === undefined ? undefined : unanswered(`${address}: ${problem}`)
      }),
      Effect.timeoutOrElse({ duration: ANSWER_MS, orElse: () => Effect.fail(undefined) })
    )
    const text = yield* response.text.pipe(
      Effect.mapError(() => unanswered(`${address} closed the connection before its response was complete`)),
      Effect.timeoutOrElse({
        duration: ANSWER_MS,
        orElse: () => unanswered(`${address} did not complete its response within ${ANSWER_MS / 1000} s`)
      })
    )
    return { status: response.status, text }
  })

  const execute = Effect.fnUntraced(function* (send: Send) {
    if (addresses.length === 0) {
      return yield* new CtlError({ message: `--pd: expected host:port, got ${JSON.stringify(endpoints)}` })
    }
    if (token !== undefined && (!usesTls || addresses.some((address) => address.startsWith("http://")))) {
      return yield* new CtlError({ message: tokenFlagNeedsTls })
    }
    const noAnswer = (asked: ReadonlyArray<string>) => (problem: CtlError | undefined) =>
      problem ?? unanswered(`no answer from ${asked.join(" or ")}: ${hint}`)
    const read = (one: Send) =>
      Effect.mapError(
        firstAnswer(addresses, (address) => exchange(address, one)),
        noAnswer(addresses)
      )
    if (send("").method === "GET") return (yield* read(send)).answer
    // A change must not be sent twice. So first find a reachable scheduler with a read, then send the change only to
    // that scheduler.
    const [only = ""] = addresses
    const address =
      addresses.length === 1 ? only : (yield* read((base) => HttpClientRequest.get(`${base}${v1}/members`))).address
    return yield* Effect.mapError(exchange(address, send), noAnswer([address]))
  })

  const answer = Effect.fnUntraced(function* (send: Send) {
    const { status, text } = yield* execute(send)
    if (isPdsUnknownPath(status, text)) return yield* underPd
    // A server other than ReefKV may send an error as plain text instead of JSON.
    const parsed = yield* Effect.orElseSucceed(
      Effect.try((): unknown => JSON.parse(text)),
      () => text
    )
    return { status, body: parsed }
  })

  const bodyOf = Effect.fnUntraced(function* ({ body, status }: { readonly body: unknown; readonly status: number }) {
    if (status >= 200 && status < 300) return body
    const said = typeof body === "string" && body.trim() !== "" ? body.trim() : `status ${status}`
    return yield* new CtlError({ message: said })
  })
  const successful = (send: Send) => Effect.flatMap(answer(send), bodyOf)

  const decode = <S extends Schema.ConstraintDecoder<unknown, never>>(
    path: string,
    schema: S,
    body: unknown
  ): Effect.Effect<S["Type"], CtlError> =>
    Schema.decodeUnknownEffect(schema)(body).pipe(
      Effect.mapError(
        ({ message }) =>
          new CtlError({ message: `${endpoints}${path} returned a response that does not match PD's API: ${message}` })
      )
    )

  const get = Effect.fnUntraced(function* <S extends Schema.ConstraintDecoder<unknown, never>>(
    path: string,
    schema: S
  ): Effect.fn.Return<S["Type"], CtlError> {
    const found = yield* successful((base) => HttpClientRequest.get(`${base}${path}`))
    return yield* decode(path, schema, found)
  })

  const v1 = "/pd/api/v1"
  /** Sends a request that changes something, and returns the server's message. */
  const change = (method: "DELETE" | "POST", path: string, json?: unknown): Effect.Effect<string, CtlError> => {
    const options = json === undefined ? {} : { body: HttpBody.jsonUnsafe(json) }
    const send: Send = (base) => HttpClientRequest.make(method)(`${base}${v1}${path}`, options)
    return Effect.map(successful(send), (answer) => (typeof answer === "string" && answer !== "" ? answer : "done"))
  }

  const changeGroup = (method: "DELETE" | "POST", path: string) =>
    Effect.mapError(change(method, path), (error) =>
      isUnknownPath(error.message)
        ? new CtlError({ message: "this scheduler runs alone: it was started without server.initial-cluster" })
        : error
    )

  const askForNode = Effect.fnUntraced(function* (method: "DELETE" | "GET", address: string) {
    const path = `${v1}/members/node/${encodeURIComponent(address)}`
    const { body, status } = yield* answer((base) => HttpClientRequest.make(method)(`${base}${path}`))
    if (status === 200) return yield* decode(path, formats.NodeRemoval, body)
    const said = typeof body === "string" ? body : `status ${status}`
    if (status === 503) return yield* unanswered(said)
    return yield* new CtlError({
      message: isUnknownPath(said) ? "the scheduler leader runs alone: use `ctl remove-store`" : said
    })
  })

  /**
   * Returns null for an unknown region. In that case ReefKV sends null, PD 8.5 sends a region with the id 0, and later
   * PD versions send status 404 (pd `server/api/region.go`).
   */
  const findRegion = Effect.fnUntraced(function* (path: string) {
    const { body, status } = yield* answer((base) => HttpClientRequest.get(`${base}${v1}${path}`))
    if (status === 404 || body === null || (Predicate.hasProperty(body, "id") && body.id === 0)) return null
    return yield* decode(v1 + path, formats.PdRegion, yield* bodyOf({ body, status }))
  })

  const stores = Effect.map(get(`${v1}/stores`, formats.Stores), ({ stores }) => stores ?? [])
  /** True if the scheduler is TiKV's PD. False if it is ReefKV's scheduler or does not answer. */
  const isPd = Effect.map(Effect.option(execute((base) => HttpClientRequest.get(`${base}/ready`))), (found) =>
    Option.exists(found, ({ status, text }) => isPdsUnknownPath(status, text))
  )
  /**
   * Fails if the scheduler is TiKV's PD. Run it before a request that TiKV or PD would interpret differently. If the
   * scheduler is unreachable, this succeeds and the request itself reports the error.
   */
  const needsReefKv = Effect.flatMap(isPd, (isUnderPd) => (isUnderPd ? underPd : Effect.void))
  return {
    get,
    isPd,
    needsReefKv,
    /**
     * The scheduler's health report: problems, suggested actions and cluster statistics. Undefined if the scheduler is
     * TiKV's PD, which has no such page: see `clusterHealth`.
     */
    ownHealth: Effect.catchIf(
      get("/status", formats.ClusterHealth),
      (error) => error === underPd,
      () => Effect.undefined
    ),
    /** The readiness of the process at this address, which can also be the status address of a store. */
    readiness: Effect.flatMap(
      answer((base) => HttpClientRequest.get(`${base}/ready`)),
      ({ body }) => decode("/ready", formats.Readiness, body)
    ),
    /** All stores except removed ones. */
    stores,
    store: (id: number) => get(`${v1}/store/${id}`, formats.PdStore),
    /** True if the scheduler has never seen this store. A removed store counts as known. */
    isUnknownStore: (id: number) =>
      Effect.map(
        answer((base) => HttpClientRequest.get(`${base}${v1}/store/${id}`)),
        ({ status }) => status === 404
      ),
    /** Starts moving all replicas to other stores. The store leaves the cluster when it has none left. */
    removeStore: (id: number) => change("DELETE", `/store/${id}`),
    /** Removes a lost store from the cluster at once, even if it still has replicas. */
    buryStore: (id: number) => change("DELETE", `/store/${id}?force=true`),
    /** Also makes a tombstone for a store of which the scheduler knows nothing, so that the store can never join. */
    buryEvenUnknownStore: (id: number) => change("DELETE", `/store/${id}?force=true&unknown=true`),
    /** Sets labels of a store. A label with an empty value is removed. */
    setLabels: (id: number, labels: Readonly<Record<string, string>>) => change("POST", `/store/${id}/label`, labels),
    keepStore: (id: number) => change("POST", `/store/${id}/state?state=Up`),
    regions: Effect.map(get(`${v1}/regions`, formats.Regions), ({ regions }) => regions ?? []),
    region: Effect.fnUntraced(function* (id: number) {
      const region = yield* findRegion(`/region/id/${id}`)
      return region ?? (yield* new CtlError({ message: `there is no region ${id}` }))
    }),
    hasRegion: (id: number) => Effect.map(findRegion(`/region/id/${id}`), (region) => region !== null),
    /**
     * Returns the region that contains `key`, or null if the key is in a gap between known regions. `key` must be
     * encoded like region boundaries.
     */
    regionOf: (key: Uint8Array) => findRegion(`/region/key/${key.toHex()}?format=hex`),
    /**
     * The API version of the stores. PD does not know it, so this asks the stores' status ports. Undefined if
     * none of them responds.
     */
    apiVersion: Effect.gen(function* () {
      const asked = (yield* stores)
        .filter(holdsKeys)
        .map((store, position) =>
          Effect.delay(
            askStore(store, "/config", formats.StoreSettings, STATUS_ANSWER_MS),
            Math.min(position, STAGGERED_STORES_MAX) * NEXT_STORE_MS
          )
        )
      const settings = asked.length === 0 ? Option.none() : yield* Effect.option(Effect.raceAll(asked))
      if (Option.isNone(settings)) return undefined
      const { "api-version": version, dual, "enable-ttl": hasTtl } = settings.value.storage
      if (dual === true) return "DUAL" satisfies ApiVersion
      return (version === 2 ? "V2" : hasTtl === true ? "V1TTL" : "V1") satisfies ApiVersion
    }).pipe(Effect.provideService(HttpClient.HttpClient, http)),
    keyspace: (name: string) =>
      Effect.map(get(`/pd/api/v2/keyspaces/${encodeURIComponent(name)}`, formats.Keyspace), ({ id }) => id),
    operators: Effect.map(get(`${v1}/operators`, formats.Operators), (operators) => operators ?? []),
    /** Returns the server's message, once the scheduler has accepted the operator. */
    addOperator: (request: OperatorRequest) => change("POST", "/operators", request),
    /**
     * Returns the region's running operator, or else its most recent operator. Undefined if there is none, or if the
     * scheduler is TiKV's PD.
     */
    operatorOf: (regionId: number) =>
      Effect.map(
        answer((base) => HttpClientRequest.get(`${base}${v1}/operators/${regionId}?object`)),
        ({ body }) => (Schema.is(formats.Operator)(body) ? body : undefined)
      ),
    cancelOperator: (regionId: number) => change("DELETE", `/operators/${regionId}`),
    schedulers: Effect.andThen(needsReefKv, get(`${v1}/schedulers?object`, formats.Schedulers)),
    enableScheduler: (name: string) => change("POST", "/schedulers", { name }),
    disableScheduler: (name: string) => change("DELETE", `/schedulers/${encodeURIComponent(name)}`),
    members: Effect.map(
      Effect.all([get(`${v1}/members`, formats.Members), get(`${v1}/health`, formats.MemberHealth)]),
      ([{ leader, members }, health]) =>
        members.map(({ client_urls, is_learner, name }) => ({
          name,
          url: client_urls[0] ?? "",
          role: name === leader?.name ? "leader" : is_learner === true ? "learner" : "follower",
          health: health.some((one) => one.name === name && one.health)
        }))
    ),
    /**
     * Returns the expected effects of removing the node, or the progress of a running removal. Fails with the reason
     * `unavailable` if the schedulers have no leader.
     */
    nodeRemoval: (address: string) => askForNode("GET", address),
    removeNode: (address: string) => askForNode("DELETE", address),
    removeMember: (name: string) => changeGroup("DELETE", `/members/name/${encodeURIComponent(name)}`),
    /** Transfers the scheduler leadership to the named member, or to any other member if `name` is undefined. */
    transferLeadership: (name: string | undefined) =>
      changeGroup("POST", name === undefined ? "/leader/resign" : `/leader/transfer/${encodeURIComponent(name)}`),
    keepMemberAlone: changeGroup("POST", "/members/keep-alone"),
    settings: get(`${v1}/config`, formats.Settings),
    gcMode: get(`${v1}/gc/safepoint`, formats.GcMode),
    forgetGcProgram: change("DELETE", "/gc/program"),
    changeSetting: (name: string, value: unknown) => change("POST", "/config", { [name]: value })
  }
})

export type PdApi = Effect.Success<ReturnType<typeof makePdApi>>
