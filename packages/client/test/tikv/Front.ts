/** Passes calls through the layers to the cluster, and keeps what a test asks afterwards. It has no sockets. */
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import {
  type Backend,
  type Behaviour,
  type Call,
  type Layer,
  type Listener,
  methods,
  type Requests,
  type ServerId,
  type Tikv,
  type TikvVersion
} from "./Behaviour.ts"
import { behaviours, type Hooks } from "./behaviours.ts"

/** Above it the older half is dropped. */
const requestsMax = 100_000

export interface FrontOptions {
  /** Default `V1`, which has no TTLs. The cluster must have the same version. */
  readonly apiVersion?: TikvVersion
  /** Replaces the behaviours of TiKV. */
  readonly behaviours?: ReadonlyArray<Behaviour>
}

export type Front = ReturnType<typeof makeFront>

export const makeFront = (backend: Backend, options: FrontOptions, innermost: ReadonlyArray<Layer> = []) => {
  const requests: Array<{ readonly name: string; readonly message: object; readonly storeId: ServerId }> = []
  const forbidden = new Set<string>()
  const tikv: Tikv = {
    apiVersion: options.apiVersion ?? "V1",
    gcSafePoint: 0n,
    timestamp: backend.timestamp,
    setTimer: backend.setTimer,
    forbid: (why) => {
      forbidden.add(why)
      return new GrpcError({ code: GrpcCode.invalidArgument, message: `forbidden on TiKV: ${why}` })
    },
    direct: (name, request, storeId) => backend.call(request, { method: methods[name], storeId }) as never
  }
  let layers = [...(options.behaviours ?? behaviours).map((make): Layer => make(tikv)), ...innermost]
  const hooks: Hooks = Object.assign({}, ...layers.map((layer) => layer.hooks))

  /** A shallow copy, because the layers change requests. */
  const record = (message: object, { method, storeId }: Call): void => {
    if (requests.length >= requestsMax) requests.splice(0, requestsMax / 2)
    requests.push({ name: method.name, message: { ...message }, storeId })
  }
  const callFrom = async (all: ReadonlyArray<Layer>, at: number, request: object, call: Call): Promise<object> => {
    for (let i = at; i < all.length; i++) {
      const onCall = all[i].calls?.[call.method.name] ?? all[i].calls?.every
      if (onCall) return onCall(request, (passed) => callFrom(all, i + 1, passed, call), call)
    }
    return backend.call(request, call)
  }
  const openFrom = (all: ReadonlyArray<Layer>, at: number, client: Listener<object>, call: Call): Requests<object> => {
    for (let i = at; i < all.length; i++) {
      const onStream = all[i].streams?.[call.method.name] ?? all[i].streams?.every
      if (onStream) return onStream(client, (listener) => openFrom(all, i + 1, listener, call), call)
    }
    return backend.open(client, call)
  }
  /** An error that is no status is a fault of the front. */
  const statusOf = (error: unknown): GrpcError =>
    error instanceof GrpcError ? error : tikv.forbid(`the front has failed: ${(error as Error).stack}`)
  const takeForbidden = (): Array<string> => {
    const taken = [...forbidden]
    forbidden.clear()
    return taken
  }

  return {
    tikv,
    hooks,
    isStrict: options.behaviours === undefined,
    /** As the client has sent them, by the name of their unary or streaming method. */
    requests,
    sent: (name: RegExp) => requests.filter((one) => name.test(one.name)).map(({ message }) => message),
    /** Puts a layer before all others, until the returned function is called. */
    intercept: (layer: Layer): (() => void) => {
      layers = [layer, ...layers]
      return () => {
        layers = layers.filter((one) => one !== layer)
      }
    },
    /** For a test that sends forbidden requests on purpose. */
    takeForbidden,
    assertNothingForbidden: (): void => {
      const found = takeForbidden()
      if (found.length > 0) throw new Error(`TiKV or PD got what it must not get:\n${found.join("\n")}`)
    },

    call: (request: object, call: Call): Promise<object> => {
      record(request, call)
      return callFrom(layers, 0, request, call).catch((error) => Promise.reject(statusOf(error)))
    },
    open: (client: Listener<object>, call: Call): Requests<object> => {
      let isOpen = true
      const ended = (error: GrpcError | undefined): void => {
        if (!isOpen) return
        isOpen = false
        client.ended(error)
      }
      const next = openFrom(layers, 0, { message: (reply) => isOpen && client.message(reply), ended }, call)
      const write = (request: object): void => {
        if (!isOpen) return
        record(request, call)
        try {
          next.write(request)
        } catch (error) {
          ended(statusOf(error))
          next.cancel()
        }
      }
      return { write, end: () => next.end(), cancel: () => next.cancel() }
    },
    fetch: (request: Request, storeId: ServerId): Promise<Response> => {
      const handlers = layers.flatMap(({ http }) => http ?? [])
      const from = async (at: number): Promise<Response> =>
        at < handlers.length ? handlers[at](request, () => from(at + 1), storeId) : backend.fetch(request, storeId)
      return from(0).catch((error) => new Response(statusOf(error).message, { status: 500 }))
    }
  }
}
