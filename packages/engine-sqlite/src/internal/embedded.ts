/** What an embedded store needs. The main entry also exports the schema, and so loads drizzle. */
export { peekSqlite } from "../peek.ts"
export { engineFactory, SqliteEngine } from "../store.ts"
