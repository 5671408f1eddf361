/** Requests to the server that sent the page. A refusal becomes an Error with the server's sentence. */
import type {
  Action,
  CollectionRow,
  Heat,
  KeyReply,
  KeyRequest,
  MessageDetail,
  MessagesPage,
  Refusal,
  RegionDetail,
  RowDetail,
  RowsPage
} from "@reefkv/server/dashboard"

const request = async <A>(path: string, body?: unknown): Promise<A> => {
  const init =
    body === undefined
      ? {}
      : { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) }
  const response = await fetch(`./api/${path}`, init)
  if (response.ok) return (await response.json()) as A
  const refusal = (await response.json().catch(() => undefined)) as Refusal | undefined
  throw new Error(refusal?.error ?? `the server answered with status ${response.status}`)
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
  act: (body: Action) => request<{ readonly text: string }>("actions", body)
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))
