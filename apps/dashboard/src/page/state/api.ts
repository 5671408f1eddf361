/** Requests to the server that sent the page. A refusal becomes an Error with the server's sentence. */
import type {
  Action,
  Backlog,
  CollectionRow,
  GroupBacklog,
  Heat,
  KeyReply,
  KeyRequest,
  MessageDetail,
  MessagesPage,
  QueueChange,
  QueueChanged,
  QueueRow,
  Refusal,
  RegionDetail,
  RowDetail,
  RowsPage
} from "@reefkv/server"

/** Longer than any wait of the server. A browser has few connections to one host, and silent requests would take them all. */
const answerMsMax = 30_000

/** The dashboard of a directory answers only requests with the key that its command has printed. */
const keyHeader = (): Record<string, string> => {
  const key = new URLSearchParams(location.search).get("key")
  return key === null ? {} : { authorization: `Bearer ${encodeURIComponent(key)}` }
}

/** The server has rejected the request itself (status 4xx), so repeating the request would not help. */
export class BadRequest extends Error {
  /** The collection or queue to which the refusal points. */
  readonly collection: string | undefined

  constructor(message: string, collection: string | undefined) {
    super(message)
    this.collection = collection
  }
}

const request = async <A>(path: string, body?: unknown): Promise<A> => {
  const init =
    body === undefined
      ? { headers: keyHeader() }
      : { method: "POST", headers: { "content-type": "application/json", ...keyHeader() }, body: JSON.stringify(body) }
  const response = await fetch(`./api/${path}`, { ...init, signal: AbortSignal.timeout(answerMsMax) }).catch(
    (error: unknown) => {
      const isLate = error instanceof DOMException && error.name === "TimeoutError"
      const what = isLate ? `did not answer within ${answerMsMax / 1000} s` : "cannot be reached"
      throw new Error(`${location.host} ${what}`, { cause: error })
    }
  )
  if (response.ok) return (await response.json()) as A
  const refusal = (await response.json().catch(() => undefined)) as Refusal | undefined
  const message = refusal?.error ?? `the server answered with status ${response.status}`
  throw response.status < 500 ? new BadRequest(message, refusal?.collection) : new Error(message)
}

export const api = {
  region: (id: number) => request<RegionDetail>(`region/${id}`),
  heat: (of: "reads" | "writes", minutes: number) => request<Heat>(`heat?of=${of}&minutes=${minutes}`),
  keys: (body: KeyRequest) => request<KeyReply>("keys", body),
  collections: () => request<ReadonlyArray<CollectionRow>>("collections"),
  rows: (query: string) => request<RowsPage>(`rows?${query}`),
  row: (query: string) => request<RowDetail>(`row?${query}`),
  messages: (query: string) => request<MessagesPage>(`messages?${query}`),
  message: (query: string) => request<MessageDetail>(`message?${query}`),
  queues: () => request<ReadonlyArray<QueueRow>>("queues"),
  backlog: (query: string) => request<Backlog>(`backlog?${query}`),
  groupBacklog: (query: string) => request<GroupBacklog>(`group-backlog?${query}`),
  changeQueue: (body: QueueChange) => request<QueueChanged>("queues", body),
  act: (body: Action) => request<{ readonly text: string }>("actions", body)
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))
