/**
 * What the page of collections shows is kept in the address, with the parameters of the API:
 *
 *    #collections/orders?find=ada&after=…          #collections/orders/row?id=["ada", 7]
 *    #collections/orders?index=state&value=paid    #collections/emails/message?id=…
 *    #collections/emails?state=dead
 */

import { type Changes, partsOf, queryWith, withQuery } from "../state/route.ts"

export interface CollectionsRoute {
  /** A collection or a queue. Undefined if the address names none. */
  readonly name: string | undefined
  /** `row` or `message`. Empty for a list. */
  readonly noun: string
  readonly query: URLSearchParams
}

/** An address that was typed or cut off can have a `%` that starts no escape. */
const decoded = (text: string): string => {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

export const routeOf = (hash: string): CollectionsRoute => {
  const { path, query } = partsOf(hash)
  const [, name, noun = ""] = path.split("/")
  return { name: name ? decoded(name) : undefined, noun, query }
}

const link = (path: string, query: string): string => withQuery(`#collections/${path}`, query)

export const listLink = (name: string, changes: Changes = {}, base?: URLSearchParams): string =>
  link(encodeURIComponent(name), queryWith(changes, base))

export const rowLink = (name: string, id: string): string => link(`${encodeURIComponent(name)}/row`, queryWith({ id }))

export const messageLink = (name: string, id: string, position?: string): string =>
  link(`${encodeURIComponent(name)}/message`, queryWith({ id, position }))
