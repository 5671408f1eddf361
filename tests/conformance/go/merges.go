// Splits regions and has the scheduler merge them again, while another group of checks uses their keys.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"
)

type regionBounds struct {
	ID    uint64 `json:"id"`
	Start string `json:"start_key"`
	End   string `json:"end_key"`
}

// The scheduler's regions by their start keys; none if it does not answer.
func (s *suite) regionsByStart() map[string]regionBounds {
	response, err := http.Get(s.scheme + "://" + s.pd + "/pd/api/v1/regions")
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	var list struct{ Regions []regionBounds }
	if json.NewDecoder(response.Body).Decode(&list) != nil {
		return nil
	}
	byStart := map[string]regionBounds{}
	for _, region := range list.Regions {
		byStart[region.Start] = region
	}
	return byStart
}

// The scheduler refuses the order while one of the regions has another operator. The caller repeats it.
func (s *suite) orderMerge(source, target uint64) {
	body, _ := json.Marshal(map[string]any{"name": "merge-region", "source_region_id": source, "target_region_id": target})
	if response, err := http.Post(s.scheme+"://"+s.pd+"/pd/api/v1/operators", "application/json", bytes.NewReader(body)); err == nil {
		response.Body.Close()
	}
}

// Splits at `keys` and merges each new region into its right neighbour, again and again while `isRunning`.
func (s *txnSuite) splitAndMerge(ctx context.Context, keys [][]byte, merged *atomic.Int64, isRunning func() bool) {
	for isRunning() {
		created, err := s.txns.SplitRegions(ctx, keys, false, nil)
		if !s.noError(err, "split") {
			return
		}
		// True once the scheduler has known the region.
		open := map[uint64]bool{}
		for _, id := range created {
			// txnkv knows a region that begins at a raw key by its id plus 2^48.
			open[id%(1<<48)] = false
		}
		for len(open) > 0 && isRunning() {
			time.Sleep(20 * time.Millisecond)
			regions := s.regionsByStart()
			known := map[uint64]bool{}
			for _, region := range regions {
				known[region.ID] = true
				if _, isOpen := open[region.ID]; isOpen {
					open[region.ID] = true
					s.orderMerge(region.ID, regions[region.End].ID)
				}
			}
			for id, wasKnown := range open {
				if wasKnown && regions != nil && !known[id] {
					delete(open, id)
					merged.Add(1)
				}
			}
		}
	}
}
