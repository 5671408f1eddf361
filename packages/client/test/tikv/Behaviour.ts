/** One way in which TiKV and PD differ from ReefKV, as a layer between the client and the cluster. README.md has an example. */
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { type Method, services } from "@reefkv/wire"

export type AnyMethod = Method<object, object>
/** The id of a store, or undefined for PD. */
export type ServerId = number | undefined
export type TikvVersion = "V1" | "V1TTL" | "V2"

/** The methods that a behaviour can name. */
export const methods = {
  ...services.KV.methods,
  ...services.Keyspace.methods,
  ...services.PD.methods,
  ...services.ChangeData.methods,
  ...services.Tikv.methods
}
export type MethodName = keyof typeof methods
export type RequestOf<Name extends MethodName> = ReturnType<(typeof methods)[Name]["request"]["create"]>
export type ReplyOf<Name extends MethodName> = ReturnType<(typeof methods)[Name]["response"]["create"]>

export interface Call {
  readonly method: AnyMethod
  readonly storeId: ServerId
  /** The metadata of this name, of a stream. */
  readonly features?: string | undefined
}

export interface Listener<Reply> {
  message(reply: Reply): void
  /** Undefined: the status OK. */
  ended(error: GrpcError | undefined): void
}
export interface Requests<Request> {
  write(request: Request): void
  end(): void
  cancel(): void
}

/** May change the request and the reply in place. A thrown GrpcError becomes the status of the call. */
export type OnCall<Request, Reply> = (
  request: Request,
  next: (request: Request) => Promise<Reply>,
  call: Call
) => Reply | Promise<Reply>

/** `open` opens the stream of the next layer. */
export type OnStream<Request, Reply> = (
  client: Listener<Reply>,
  open: (listener: Listener<Reply>) => Requests<Request>,
  call: Call
) => Requests<Request>

/** With a `storeId` it is a request to the status port of that store. `next` asks the process of ReefKV. */
export type OnHttp = (
  request: Request,
  next: () => Promise<Response>,
  storeId: ServerId
) => Response | Promise<Response>

/** A command in BatchCommands arrives as a call of its unary method. `every` is for the methods without an entry. */
export interface Layer<Hooks extends object = object> {
  readonly calls?: { readonly [Name in MethodName]?: OnCall<RequestOf<Name>, ReplyOf<Name>> } & {
    readonly every?: OnCall<object, object>
  }
  readonly streams?: { readonly [Name in MethodName]?: OnStream<RequestOf<Name>, ReplyOf<Name>> } & {
    readonly every?: OnStream<object, object>
  }
  readonly http?: OnHttp
  /** For tests, as `front.hooks`. */
  readonly hooks?: Hooks
}

/** ReefKV's cluster behind the front. */
export interface Backend {
  call(request: object, call: Call): Promise<object>
  open(listener: Listener<object>, call: Call): Requests<object>
  fetch(request: Request, storeId: ServerId): Promise<Response>
  /** A new timestamp. */
  timestamp(): Promise<bigint>
  /** Returns a function that cancels the timer. The time can be virtual, so behaviours use no other timers. */
  setTimer(ms: number, ring: () => void): () => void
}

export interface Tikv extends Pick<Backend, "timestamp" | "setTimer"> {
  readonly apiVersion: TikvVersion
  /** Only safePoints.ts sets it. */
  gcSafePoint: bigint
  /** Makes the test fail. Throw the result to end the call too. */
  forbid(why: string): GrpcError
  /** Asks ReefKV, past all layers. */
  direct<Name extends MethodName>(name: Name, request: RequestOf<Name>, storeId?: ServerId): Promise<ReplyOf<Name>>
}

export type Behaviour<Hooks extends object = object> = (tikv: Tikv) => Layer<Hooks>

/** What a client gets when a handler of PD returns an error of Go. */
export const goError = (message: string): GrpcError => new GrpcError({ code: GrpcCode.unknown, message })
