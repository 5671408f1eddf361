/**
 * Parses the file of `security.rights-path`. It has a TOML table for each client, named after the common name of the
 * client's certificate.
 */
import { readFileSync } from "node:fs"
import { CertificateGrant, Client, decodeStrictly, parseTomlFile } from "@reefkv/server"
import { rangeTextWarning, shownPath, TextError, textOfFile } from "@reefkv/wire"

const isTable = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Date)

/**
 * Reconstructs a client's name that has dots but no quotes, which TOML reads as nested tables: `[shop.example.com]`
 * becomes three tables.
 */
const dottedName = (name: string, table: Readonly<Record<string, unknown>>): string => {
  const inner = Object.entries(table).find(([, value]) => isTable(value))
  return inner !== undefined && isTable(inner[1]) ? dottedName(`${name}.${inner[0]}`, inner[1]) : name
}

const grantOf = (name: string, written: unknown): CertificateGrant => {
  if (Array.isArray(written) && written.some(isTable)) throw new Error("write the name in single brackets")
  if (!isTable(written)) throw new Error("expected the name of a client in brackets, and its rights in the lines below")
  const whole = dottedName(name, written)
  if (whole !== name) throw new Error(`a name with dots needs quotes: write [${JSON.stringify(whole)}]`)
  return decodeStrictly(CertificateGrant, written)
}

const textIn = (path: string): string => {
  try {
    return textOfFile(readFileSync(path))
  } catch (error) {
    throw new Error(error instanceof TextError ? `${path}: ${error.message}` : `${shownPath(path)} cannot be read`)
  }
}

/**
 * Reads the clients and their access rights. Throws an Error that names the file if it is invalid. `warn` is called for
 * entries that are valid, but probably not intended.
 */
export const readRightsFile = (path: string, warn: (text: string) => void): Map<string, Client> => {
  const clients = new Map<string, Client>()
  for (const [name, written] of Object.entries(parseTomlFile({ path, text: textIn(path) }))) {
    const place = `${path}: [${name}]`
    try {
      const grant = grantOf(name, written)
      clients.set(name, Client.ofCertificate(name, grant))
      for (const range of [...(grant.read ?? []), ...(grant.write ?? [])]) {
        const warning = rangeTextWarning(range)
        if (warning !== undefined) warn(`${place}: ${warning}`)
      }
    } catch (error) {
      throw new Error(`${place}: ${(error as Error).message}`)
    }
  }
  return clients
}
