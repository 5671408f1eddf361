import * as reefkv from "reefkv"
import * as sql from "reefkv/sql"
import * as testing from "reefkv/testing"
import { afterEach, beforeEach, expect, test, vi } from "vitest"
import addTests from "./runners.cjs"

addTests({ reefkv, sql, testing, timers: vi, test, expect, beforeEach, afterEach })
