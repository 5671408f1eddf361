// The few names of TiDB that client-go's integration tests use, so that they build in a minute instead of half an hour. None
// of this runs in a test with a real cluster, except BatchGet, which is client-go's own. See suites.ts.
module github.com/pingcap/tidb

go 1.27
