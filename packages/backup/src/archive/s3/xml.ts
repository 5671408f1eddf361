/** The XML of S3's answers. */
import { parseXml, XmlElement, XmlError } from "@rgrove/parse-xml"

export type { XmlElement }

/**
 * Parses a response, and returns its root element. Returns undefined if the body is not well-formed XML, for example
 * because it was truncated.
 */
export const rootOf = (body: Uint8Array): XmlElement | undefined => {
  try {
    // S3 sends white space before the XML declaration, to keep a slow request alive.
    return parseXml(new TextDecoder().decode(body).trimStart()).root ?? undefined
  } catch (cause) {
    if (cause instanceof XmlError) return undefined
    throw cause
  }
}

export const childrenOf = (parent: XmlElement | undefined, name: string): Array<XmlElement> =>
  parent?.children.filter((child): child is XmlElement => child instanceof XmlElement && child.name === name) ?? []

export const childText = (parent: XmlElement | undefined, name: string): string | undefined =>
  childrenOf(parent, name)[0]?.text

export const escapeXml = (text: string): string => text.replace(/[<>&]/g, (letter) => `&#${letter.charCodeAt(0)};`)
